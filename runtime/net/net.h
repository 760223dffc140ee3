// SPDX-License-Identifier: Apache-2.0
/* Reconciles the node's devices, IP routes, nftables and conntrack with a desired view, and repairs external
 * changes. Updates are incremental; stale load balancer slots are removed a second later. Use from one thread.
 * Owns link groups 0x4f52xxxx, marks with top byte 0x4e or 0x4f, the tables orlop and orlop_hold, the devices olg*
 * and olv*, the networks' unreachable routes, and the resources in overlay.h. See README.md. */
#ifndef ORLOP_NET_H
#define ORLOP_NET_H

#include <stdint.h>

#include "agent.pb-c.h"
#include "proto/base/cidr.h"
#include "proto/base/err.h"
#include "proto/base/host.h"
#include "proto/model/node_path.h"
#include "proto/model/pools.h"

struct net;

/* Parts of the task pool that the host's own IP routes cover, such as its LAN. */
enum { NET_REACHED_MAX = 64 };
struct net_part {
    uint32_t subnet, prefix_len;
};
struct net_reached {
    struct net_part parts[NET_REACHED_MAX]; /* by subnet; none holds another */
    size_t n;
    bool more; /* the list was truncated */
};

enum { NET_IFNAME_MAX = 16, NET_LOST_LINKS_MAX = 64 };

/* Task links that were deleted. */
struct net_lost_links {
    struct {
        uint32_t network;
        char name[NET_IFNAME_MAX];
    } v[NET_LOST_LINKS_MAX];
    size_t n;
    bool incomplete; /* any other may be gone too; net_link_exists tells */
};

struct net_config {
    uint32_t task_pool, task_pool_prefix; /* of networks without a subnet; host byte order */
    uint32_t vip_pool, vip_pool_prefix;
    bool
        pool_is_chosen; /* the pool was chosen to avoid host routes, so conflicting networks are rejected; older
                         * pools allow them */
    const char
        *record; /* file that names the uplinks which forward because of us (RUN/net-uplinks), so
                  * that a later agent can put them back; NULL = forgotten at the end. Copied. */
    const char *ipv6_record; /* the same for IPv6 (ipv6_forwarding.h). Copied. */
    const char *wireguard;   /* file with this node's private key for WireGuard; NULL = without.
                            * Copied. */
    /* The on_* callbacks are optional and run in net_dispatch. This one reports a repair or its failure. */
    void (*on_repair)(void *arg, const char *text);
    void (*on_links)(void *arg, const struct net_lost_links *lost);
    /* Another program changed its nftables rules (see firewall.h). */
    void (*on_others)(void *arg);
    /* The host's addresses, or its IP routes into Orlop's subnets, changed. */
    void (*on_routes)(void *arg);
    /* Called for each published port: return false if a host program listens on it. NULL = always forward. */
    bool (*forwards)(void *arg, const Orlop__Port *port);
    void *arg;
    /* Found out by net itself: */
    bool no_timeouts;     /* the kernel lacks custom conntrack timeouts */
    bool ipv6;            /* a view has had a dual-stack network; stays set until teardown */
    bool no_ipv6_transit; /* IPv6 forwarding is enabled only for Orlop */
    struct net_reached
        reached; /* the only parts of the pool for which task traffic may leave the node */
};

/* One address of a task of this node. A task of several networks has several. */
struct net_local {
    const char *task;
    uint32_t address, network, gateway;
    bool asks; /* the task's source address for external traffic */
};

/* Restrictions on what one address of a local task sends. */
struct net_egress {
    const char *task;
    uint32_t address;
    const char *tenant, *service; /* policies (proto/model/egress.h) */
    uint64_t send_bytes;          /* per second; 0: unlimited */
    struct cidr address6;         /* on the same link; zeros: none */
};

/* This node's overlay identity. Number 0 means a single node, without an overlay. */
struct net_own {
    uint32_t number;        /* from 1 */
    struct host_ip address; /* by which the others reach it */
};

/* What the kernel should hold: borrowed pointers, valid during the call. */
struct net_view {
    Orlop__ViewNetwork *const *networks;
    size_t n_networks;
    Orlop__ViewService *const *services; /* endpoints with serving=false get no traffic */
    size_t n_services;
    const struct net_local *local;
    size_t n_local;
    struct net_own own;
    struct node_nat nat;           /* of this node */
    Orlop__ViewPeer *const *peers; /* excludes nodes that are down */
    size_t n_peers;
    const struct net_egress *egress; /* other addresses are unrestricted */
    size_t n_egress;
};

/* What is different since the view that was applied last. */
struct net_change {
    Orlop__ViewService *const *services; /* new ones, and others as they are now */
    size_t n_services;
    const uint64_t *services_gone; /* ids; unknown ones are ignored */
    size_t n_services_gone;
    const uint32_t *addresses; /* every address of each local task that came or went */
    size_t n_addresses;
    const struct net_local *local; /* those of them that are there now */
    size_t n_local;
    const struct net_egress *egress; /* those of LOCAL that are restricted */
    size_t n_egress;
    /* The networks in which only the IP routes to other nodes have changed, with `own`, `nat` and all peers; or NULL. */
    const struct net_view *rerouted;
};

/* Loads or adopts the tables and sets sysctls on Orlop's devices. -EBUSY if another Orlop uses this network
 * namespace. */
must_use int net_open(const struct net_config *cfg, struct net **ret, struct err *err);
void net_free(struct net *n); /* leaves the kernel as it is: tasks go on */

/* For the views that follow: while there are networks, the task pool can only grow. */
void net_set_pools(struct net *n, const struct pools *p);

/* Invalid or excess items are skipped individually: see net_refuses, net_check_service and net_has_task. */
must_use int net_apply(struct net *n, const struct net_view *want, struct err *err);
/* Applies a delta; peers must be unchanged, and so must networks except for their routes. Returns -EAGAIN, with no effect, if net_apply is needed: on
 * first use, for address or port conflicts, and for host-mode ports. */
must_use int net_apply_change(struct net *n, const struct net_change *c, struct err *err);

/* True if the network is invalid or conflicts with a host subnet, so no task may attach. Each net_apply checks
 * again. */
bool net_refuses(const struct net *n, uint32_t network);
/* Returns -EADDRINUSE with the conflicting device, or 0 if the conflict is gone. */
must_use int net_check_refused(struct net *n, uint32_t network, struct err *err);
/* Returns -EADDRINUSE for a rejected service, with a message that starts with "its". */
must_use int net_check_service(const struct net *n, uint64_t service, struct err *err);
/* False: the node had no room for its address, or has not heard of it. */
bool net_has_task(const struct net *n, uint32_t address);

/* This node's public key, for its peers' views. Made at the first call, and from then on frames to
 * peers that have one, too, are encrypted. -EOPNOTSUPP: the kernel has no WireGuard. */
enum { NET_KEY_BYTES = 32 };
must_use int net_public_key(struct net *n, uint8_t ret[static NET_KEY_BYTES], struct err *err);

/* Programs the link to node NUMBER again, after probes have failed. A link across NAT also starts a new handshake:
 * with the peer's preferred endpoint, or with its ALTERNATE one. */
void net_reconnect_peer(struct net *n, uint32_t number, bool alternate);

/* Descriptors to poll for reading and what to do then (repairs; step two of a change). */
enum { NET_FDS_MAX = 4 };
int net_fds(const struct net *n, int fds[static NET_FDS_MAX]); /* how many */
void net_dispatch(struct net *n);
/* Milliseconds until net_dispatch is wanted anyway; -1 = never. */
int net_timeout_ms(const struct net *n, int64_t now_mono_ms);

/* Lists the net_tenant_conn_limit_key() IDs of tenants that recently hit their connection quota, and returns the count. Runs an nft
 * command if any quota exists. */
enum { NET_CROWDED_MAX = 64 };
uint32_t net_tenant_conn_limit_key(
    const Orlop__ViewNetwork *n); /* tenant ID of a network with a connection quota */
size_t net_over_quota(struct net *n, uint32_t ret[static NET_CROWDED_MAX]);

/* Changes made through the filter (egress_filter.h) take effect with net_commit_egress. If that fails, net_dispatch
 * reloads the rules. */
struct egress_filter *net_egress_filter(struct net *n);
must_use int net_commit_egress(struct net *n, struct err *err);

/* Name of the host side of a task's link: "olv" + 12 characters made of sandbox and network. */
void net_link_name(const char *sandbox, uint32_t network, char ret[static NET_IFNAME_MAX]);

/* [any] The counters of one link, as the host sees them: bytes, packets, errors and drops. -ENODEV. */
enum { NET_LINK_COUNTERS = 4 };
struct net_link_counters {
    uint64_t received[NET_LINK_COUNTERS], sent[NET_LINK_COUNTERS];
};
must_use int net_link_read_counters(const char *name, struct net_link_counters *ret);

/* Does the link still exist? A veth goes with its namespace; its name and address are free only
 * then. */
bool net_link_exists(const char *name);
/* [any]. Of a namespace that outlives its task; 20 to 30 ms, as the kernel waits for RCU. */
must_use int net_link_delete(const char *name, struct err *err);

/* Counts or deletes conntrack entries by task address. Each call scans the whole table (9 ms with 262,144 buckets),
 * so batch addresses. They must be unique; V is sorted on return. */
enum net_forget {
    NET_FORGET_NOTHING,
    NET_FORGET_DATAGRAMS, /* UDP flows, which would stick to a draining task */
    NET_FORGET_ALL,       /* dead, or released */
};
struct net_connections {
    uint32_t address;
    enum net_forget forget;
    int open; /* out: TCP connections that it may still have to answer, for the drain */
};
must_use int net_connections(struct net *n, struct net_connections *v, size_t n_v, struct err *err);
/* Like net_connections without `open`; cheaper since Linux 6.12. */
must_use int net_forget(struct net *n, struct net_connections *v, size_t n_v, struct err *err);

/* Remove everything of ours from this network namespace. */
must_use int net_teardown(struct net *n, struct err *err);

#endif
