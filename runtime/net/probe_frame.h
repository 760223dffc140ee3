// SPDX-License-Identifier: Apache-2.0 OR GPL-2.0-only
/* The wire format of path probes, shared with the BPF fast path: an Ethernet frame on the overlay device, whose payload
 * is a probe_header and zeros. Probes are not IP packets, so a host firewall sees only their encapsulation, and
 * containers cannot send them. */
#ifndef ORLOP_NET_PROBE_FRAME_H
#define ORLOP_NET_PROBE_FRAME_H

enum {
    PROBE_ETHERTYPE = 0x88b5, /* IEEE 802 local experimental */
    PROBE_SMALL_BYTES = 46,   /* of payload */
    PROBE_FULL_BYTES = 1500,  /* or the path's MTU, if that is less */
};

enum probe_type {
    PROBE_REQUEST = 1,
    PROBE_RESPONSE = 2, /* has the size of the request */
    PROBE_NOTICE = 3,   /* the sender is waiting for a response; reveals a one-way path */
    PROBE_ACK = 4,      /* a small response to a request that has PROBE_ACCEPTS_ACK */
};

/* The receiver may ignore this flag and send a PROBE_RESPONSE. */
enum { PROBE_ACCEPTS_ACK = 1 };

struct probe_header {
    unsigned char type, flags;
};

#endif
