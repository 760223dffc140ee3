// SPDX-License-Identifier: Apache-2.0
/* runtime/net/net.h - the node's network: devices, routes, nft tables, conntrack, from one wanted
 * view.
 *
 * Role     net_apply() makes the kernel equal to a NetView: gateway devices per network, the two
 *          nft tables (`orlop`, and `orlop_hold` with flags owner), VIPs, published ports, in
 *          deltas and in two steps (new slots and verdicts now, stale slots a second later).
 *          Watches nfnetlink and rtnetlink and repairs what others removed. All of it removed by
 *          net_teardown().
 * Thread   one, whoever's it is, also for what it calls. One nft context, one owner.
 * Owns     link groups 0x4f52xxxx, marks 0x4e/0x4f in the top byte, tables orlop and orlop_hold,
 *          gateway devices "olg<n>", sandbox veths "olv…", unreachable routes of networks; where there
 *          are other machines also what overlay.h says.
 * See      README.md
 */
#ifndef ORLOP_NET_H
#define ORLOP_NET_H

#include <stdbool.h>
#include <stdint.h>

#include "agent.pb-c.h"
#include "proto/pools.h"
#include "runtime/base/err.h"
#include "runtime/base/host.h"

struct net;

/* Parts of the task pool to which the host has routes of its own, as to a site that it lives in. */
enum { NET_REACHED_MAX = 64 };
struct net_part {
    uint32_t subnet, prefix_len;
};
struct net_reached {
    struct net_part parts[NET_REACHED_MAX]; /* by subnet; none holds another */
    size_t n;
    bool more; /* than there is room for */
};

struct net_config {
    uint32_t task_pool, task_pool_prefix; /* of networks without a subnet; host byte order */
    uint32_t vip_pool, vip_pool_prefix;
    bool
        pool_is_chosen; /* with a look at what machines reach: a network of it that the host reaches
                          * otherwise is refused, as one of the user's is. Before there was a choice it
                          * was made all the same, and is. */
    const char
        *record; /* file that names the uplinks which forward because of us (RUN/net-uplinks), so
                  * that a later agent can put them back; NULL = forgotten at the end. Copied. */
    const char *wireguard; /* file with this machine's private key for WireGuard; NULL = without.
                            * Copied. */
    /* Called from net_dispatch with a sentence about what somebody else removed and was put back,
     * or could not be. NULL = nobody listens. */
    void (*on_repair)(void *arg, const char *text);
    /* Called from net_dispatch: links of tasks have gone, with their tasks or by somebody's hand:
     * net_link_exists tells which. NULL = nobody listens. */
    void (*on_links)(void *arg);
    /* Called from net_dispatch: another program changed its own nftables rules, which may stop our
     * packets: see firewall.h. NULL = nobody listens. */
    void (*on_others)(void *arg);
    /* Called from net_dispatch: the host has other addresses, or other routes to where addresses of ours are.
     * NULL = nobody listens. */
    void (*on_routes)(void *arg);
    /* Does this machine send what comes for a published port to tasks? Not where a program of its own
     * listens on it. Asked for each one that is applied; NULL = always. */
    bool (*forwards)(void *arg, const Orlop__Port *port);
    void *arg;
    /* Found out by net itself: */
    bool no_timeouts; /* the kernel refuses those of one's own for connections */
    struct net_reached
        reached; /* tasks get there, too; else nothing of theirs leaves for the pool */
};

/* One address of a task of this node. A task of several networks has several. */
struct net_local {
    const char *task;
    uint32_t address, network, gateway;
    bool asks; /* of its addresses the one by which it asks whoever is not in one of its networks */
};

/* This machine among others. Number 0: it is alone, and nothing of the overlay is there. */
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
    Orlop__ViewPeer *const *peers; /* who is down is not among them, and nothing leads to him */
    size_t n_peers;
};

/* What is different since the view that was applied last. */
struct net_change {
    Orlop__ViewService *const *services; /* new ones, and others as they are now */
    size_t n_services;
    const uint64_t *services_gone; /* ids; one that never was is no mistake */
    size_t n_services_gone;
    const uint32_t *addresses; /* every address of each local task that came or went */
    size_t n_addresses;
    const struct net_local *local; /* those of them that are there now */
    size_t n_local;
};

/* Load the tables (or take over what an earlier agent left), check that nobody else's Orlop uses
 * this network namespace (-EBUSY), set the sysctls of our own devices only. */
must_use int net_open(const struct net_config *cfg, struct net **ret, struct err *err);
void net_free(struct net *n); /* leaves the kernel as it is: tasks go on */

/* For the views that follow: pools change only while there are no networks. */
void net_set_pools(struct net *n, const struct pools *p);

/* What is wrong, or too much, is left out by itself: net_refuses, net_check_service, net_has_task. */
must_use int net_apply(struct net *n, const struct net_view *want, struct err *err);
/* The same at the price of what changed, not of what there is. -EAGAIN: it takes the whole view,
 * nothing was done (there was none yet, two services want the same address or port, or one has a port of mode
 * host). Networks
 * and peers may not have changed. */
must_use int net_apply_change(struct net *n, const struct net_change *c, struct err *err);

/* A network whose subnet the user chose and the host itself uses is left out, and one that cannot be:
 * nothing of it is in the kernel, and no task may be attached to it. Each net_apply looks again. */
bool net_refuses(const struct net *n, uint32_t network);
/* Why? -EADDRINUSE and a sentence that names the device. 0: not any more, net_apply would do it. */
must_use int net_check_refused(struct net *n, uint32_t network, struct err *err);
/* Nothing leads to a service that is left out: -EADDRINUSE, and a sentence that begins with "its". */
must_use int net_check_service(const struct net *n, uint64_t service, struct err *err);
/* False: the node had no room for its address, or has not heard of it. */
bool net_has_task(const struct net *n, uint32_t address);

/* This machine's public key, for its peers' views. Made at the first call, and from then on frames to
 * peers that have one, too, are encrypted. -EOPNOTSUPP: the kernel has no WireGuard. */
enum { NET_KEY_BYTES = 32 };
must_use int net_public_key(struct net *n, uint8_t ret[static NET_KEY_BYTES], struct err *err);

/* Descriptors to poll for reading and what to do then (repairs; step two of a change). */
enum { NET_FDS_MAX = 4 };
int net_fds(const struct net *n, int fds[static NET_FDS_MAX]); /* how many */
void net_dispatch(struct net *n);
/* Milliseconds until net_dispatch is wanted anyway; -1 = never. */
int net_timeout_ms(const struct net *n, int64_t now_mono_ms);

/* Tenants whose networks have lately been refused a connection, as they hold all that they may: by net_owner().
 * Returns how many. Costs a command of nftables, if there are such shares at all. */
enum { NET_CROWDED_MAX = 64 };
uint32_t net_owner(const Orlop__ViewNetwork *n); /* of one with such a share */
size_t net_crowded(struct net *n, uint32_t ret[static NET_CROWDED_MAX]);

/* Name of the host side of a task's link: "olv" + 12 characters made of sandbox and network. */
enum { NET_IFNAME_MAX = 16 };
void net_link_name(const char *sandbox, uint32_t network, char ret[static NET_IFNAME_MAX]);

/* Does the link still exist? A veth goes with its namespace; its name and address are free only
 * then. */
bool net_link_exists(const char *name);
/* [any]. Of a namespace that outlives its task; 20 to 30 ms, as the kernel waits for RCU. */
must_use int net_link_delete(const char *name, struct err *err);

/* The kernel's connections that task addresses answer. A look costs a walk over the kernel's whole
 * table, 9 ms with 262,144 buckets, however few are found: ask for many at once. V comes back
 * sorted by address; an address may be there once. */
enum net_forget {
    NET_FORGET_NOTHING,
    NET_FORGET_DATAGRAMS, /* UDP: it leaves, and they would stick to it */
    NET_FORGET_ALL,       /* dead, or released */
};
struct net_connections {
    uint32_t address;
    enum net_forget forget;
    int open; /* out: TCP connections that it may still have to answer, for the drain */
};
must_use int net_connections(struct net *n, struct net_connections *v, size_t n_v, struct err *err);
/* The same where nobody needs `open`: cheaper since Linux 6.12. */
must_use int net_forget(struct net *n, struct net_connections *v, size_t n_v, struct err *err);

/* Remove everything of ours from this network namespace. */
must_use int net_teardown(struct net *n, struct err *err);

#endif
