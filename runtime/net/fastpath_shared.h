// SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only
/* Map layouts shared by the BPF fast path and the agent. Addresses and ports are in network byte order. A connection
 * has one flow entry per direction; the client's holds the shared state. */
#ifndef ORLOP_NET_FASTPATH_SHARED_H
#define ORLOP_NET_FASTPATH_SHARED_H

#include <linux/types.h>

enum {
    FASTPATH_FLOWS_MAX = 65536, /* two for a connection; further ones go by nftables */
    FASTPATH_VIPS_MAX = 16384,
    FASTPATH_SLOTS_MAX = 65536,
    FASTPATH_NETWORKS_MAX = 4096,
    FASTPATH_MACHINES_MAX = 4096,
    FASTPATH_LINKS_MAX = 32768,
    FASTPATH_WAYS_MAX = 4096, /* cached IP route lookups */
};

/* VXLAN parameters; must match the overlay's. */
#define FASTPATH_PORT 7671
#define FASTPATH_VNI 0x4f52

#define FASTPATH_TICKS(ns) ((__u32) ((ns) >> 30)) /* about seconds, of CLOCK_MONOTONIC_COARSE */

struct fastpath_ethernet {
    __u8 to[6], from[6];
};

/* A cached IP route lookup, valid for one tick and one settings generation. */
struct fastpath_way {
    __u32 seen, generation;
    __u32 network; /* that the address is in */
    __u32 device;
    struct fastpath_ethernet ethernet;
    __u16 peer;          /* DEVICE is a veth: straight to its other end */
    __u16 mss;           /* 0 = that of a task's link */
    __be32 machine, own; /* VXLAN endpoints; 0 = the overlay device encapsulates */
    __u32 uplink;        /* outgoing device for VXLAN packets */
    struct fastpath_ethernet outer;
};

struct fastpath_tuple {
    __be32 source, destination;
    __be16 source_port, destination_port;
};

enum fastpath_bits {
    FASTPATH_ASKER = 1, /* client-to-server direction */
    FASTPATH_ANSWERED = 2,
    FASTPATH_ASKER_FINISHED = 4,
    FASTPATH_ANSWERER_FINISHED = 8,
    FASTPATH_ASKER_FIRST = 16, /* the client closed first */
    FASTPATH_WELCOMED = 32,    /* the server's first packet was seen */
    FASTPATH_IPV6 = 64,        /* the tuple has the low 32 bits of automatic IPv6 addresses */
};

/* This table survives upgrades. If you change the layout, rename the map in fastpath.bpf.c and migrate its entries. */
struct fastpath_flow {
    struct fastpath_tuple to; /* the translated tuple */
    __u32 from;               /* the device that it comes from */
    __u32 bits;
    __u32 seen;          /* last activity, in FASTPATH_TICKS */
    __be16 port, unused; /* port: random UDP source port for VXLAN */
    struct fastpath_way way;
};

struct fastpath_slot {
    __be32 vip;
    __u32 number;
};

struct fastpath_subnet { /* of a network: the value is its id */
    __u32 prefix_len;
    __be32 address;
};

struct fastpath_prefixes { /* the upper 96 bits of a network's IPv6 addresses */
    __be32 tasks[3], vips[3];
};

struct fastpath_settings {
    __u32 overlay;    /* the device */
    __u32 generation; /* changed to invalidate cached routes */
};

/* A device whose packets the program sees. */
enum fastpath_link { FASTPATH_VETH = 1, FASTPATH_TAP, FASTPATH_OVERLAY };

#endif
