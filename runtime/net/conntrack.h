// SPDX-License-Identifier: Apache-2.0
/* runtime/net/conntrack.h - the kernel's connections that task addresses answer: count, forget.
 *
 * Role     one dump by reply source (an address that a VIP, a published port or nobody has
 *          translated answers by itself), which the kernel filters when one address is meant, then
 *          deletions by original tuple and id. Where nothing is counted, a kernel that can
 *          deletes by filter.
 * Thread   [loop]. A dump is 9 ms in the kernel with 262,144 buckets, 18 ms with 40,000 entries; its
 *          processor takes no packets meanwhile. A delete by filter passes over empty buckets, and yields.
 */
#ifndef ORLOP_NET_CONNTRACK_H
#define ORLOP_NET_CONNTRACK_H

#include "net.h"
#include "netlink.h"

struct fastpath;

struct conntrack {
    struct netlink dump, change;
    struct fastpath
        *fastpath; /* has connections of its own, which are looked at alike; NULL = none */
};

must_use int conntrack_open(struct conntrack *c, struct err *err);
void conntrack_close(struct conntrack *c);

/* Entries in the kernel's table, and how many it takes. 0: it does not say. */
uint32_t conntrack_count(void);
uint32_t conntrack_size(void);

/* See net_connections() and net_forget(). */
must_use int conntrack_look(struct conntrack *c, struct net_connections *v, size_t n,
                            struct err *err);
must_use int conntrack_drop(struct conntrack *c, struct net_connections *v, size_t n,
                            struct err *err);

struct conntrack_entry {
    uint32_t source, destination, reply_source; /* host byte order */
    uint16_t port;                              /* that was asked for; 0 = the protocol has none */
    uint8_t protocol;
    int tcp_state;       /* -1 = no TCP */
    bool asker_finished; /* first: the one who answers may still be at it */
    uint32_t status;
    bool has_id;
    uint32_t id;                          /* as it came */
    const struct nlattr *original, *zone; /* inside the message; NULL: it is the fast path's */
};
/* Any bytes (fuzzed). -EBADMSG: no IPv4 entry. */
must_use int conntrack__parse(const struct nlmsghdr *h, struct conntrack_entry *ret);

/* Forget all entries that are WRONG: walks every one there is. How many. */
typedef bool (*conntrack_wrong_cb)(const void *arg, const struct conntrack_entry *e);
must_use int conntrack_forget(struct conntrack *c, conntrack_wrong_cb wrong, const void *arg,
                              struct err *err);
/* Those that begin or end in SUBNET, at the end of everything. */
must_use int conntrack_forget_subnet(struct conntrack *c, uint32_t subnet, uint32_t prefix_len,
                                     struct err *err);

#endif
