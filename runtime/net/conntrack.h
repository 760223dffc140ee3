// SPDX-License-Identifier: Apache-2.0
/* Counts and deletes conntrack entries by reply source, which is the serving task's address with or without DNAT.
 * Runs on the event loop.
 * A dump takes 9 ms with 262,144 buckets (18 ms with 40,000 entries) and blocks packets on its CPU. When no count is
 * needed, the cheaper delete-by-filter is used if the kernel has it. */
#ifndef ORLOP_NET_CONNTRACK_H
#define ORLOP_NET_CONNTRACK_H

#include "net.h"
#include "netlink.h"
#include "proto/model/ipv6_map.h"

struct fastpath;

struct conntrack {
    struct netlink dump, change;
    struct fastpath *fastpath;   /* its flows are included; NULL = none */
    bool dual_stack;             /* IPv6 entries are included */
    const struct ipv6_map *ipv6; /* borrowed */
};

must_use int conntrack_open(struct conntrack *c, struct err *err);
void conntrack_close(struct conntrack *c);

/* The table's entry count and capacity; 0 if unknown. */
uint32_t conntrack_count(void);
uint32_t conntrack_size(void);

/* See net_connections() and net_forget(). */
must_use int conntrack_scan(struct conntrack *c, struct net_connections *v, size_t n,
                            struct err *err);
must_use int conntrack_drop(struct conntrack *c, struct net_connections *v, size_t n,
                            struct err *err);

/* Callbacks get an IPv6 entry with the IPv4 addresses of the same tasks, and class E addresses for other hosts. */
struct conntrack_entry {
    uint32_t source, destination, reply_source;       /* host byte order */
    struct cidr source6, destination6, reply_source6; /* zeros: an IPv4 entry */
    uint16_t port; /* original destination port; 0 if the protocol has none */
    uint8_t protocol;
    int tcp_state;       /* -1 = no TCP */
    bool asker_finished; /* the client closed first; the server may still respond */
    uint32_t status;
    bool has_id;
    uint32_t id;                          /* in the kernel's byte order */
    const struct nlattr *original, *zone; /* inside the message; NULL: it is the fast path's */
};
/* Accepts arbitrary input (fuzzed). -EBADMSG: not an IP entry. */
must_use int conntrack__parse(const struct nlmsghdr *h, struct conntrack_entry *ret);

/* Scans the table and deletes the entries that WRONG selects. Returns their number. */
typedef bool (*conntrack_wrong_cb)(const void *arg, const struct conntrack_entry *e);
must_use int conntrack_forget(struct conntrack *c, conntrack_wrong_cb wrong, const void *arg,
                              struct err *err);
/* Deletes the entries from or to SUBNET. */
must_use int conntrack_forget_subnet(struct conntrack *c, uint32_t subnet, uint32_t prefix_len,
                                     struct err *err);

#endif
