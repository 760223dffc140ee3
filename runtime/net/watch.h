// SPDX-License-Identifier: Apache-2.0
/* Watches nftables and rtnetlink notifications on the event loop, so that net.c can repair external changes. A
 * socket overflow counts as a change to everything, unless the generation number shows that only Orlop's commits
 * were missed. */
#ifndef ORLOP_NET_WATCH_H
#define ORLOP_NET_WATCH_H

#include "fastpath.h"
#include "net.h"
#include "netlink.h"

struct watch {
    struct mnl_socket *nft, *rt;
    struct netlink ask;  /* for the generation number */
    uint32_t own_port;   /* netlink port of our nft context; 0 = not known yet */
    uint32_t route_port; /* that of the socket which changes our routes */
    uint32_t generation; /* last one seen */
    uint32_t own_unseen; /* commits of ours whose NEWGEN has not been read */
    bool touched;        /* the current transaction changes the table `orlop` */
    bool others;         /* it changes another program's chains or rules */
    /* Are addresses of ours in this subnet? Asked for each change of a route. NULL = nowhere. */
    bool (*concerns)(const void *arg, uint32_t subnet, uint32_t prefix_len);
    /* Should this network have a gateway device? NULL = every change of one needs a repair. */
    bool (*has_gateway)(const void *arg, uint32_t network);
    const void *arg;
    bool dual_stack; /* IPv6 needs repairs too */
};

enum { WATCH_LINKS = 64 };

struct watch_events {
    bool tables;     /* another program changed the table `orlop` */
    bool others;     /* the rules of another program are different */
    bool links;      /* a task's link has gone: see `lost` */
    bool devices;    /* a link, address, route or switch that matters to us changed */
    bool routes;     /* a host IP route into Orlop's subnets changed */
    bool overlay;    /* the overlay changed */
    bool host_links; /* an interface of the host changed, perhaps its MTU */
    char who[64];    /* "nft (pid 4711)"; "" = not known */
    struct net_lost_links lost;
    struct {
        uint32_t index;
        enum fastpath_link kind; /* 0 = gone */
    } new_links[WATCH_LINKS];    /* of tasks */
    size_t n_new_links;          /* above WATCH_LINKS: rescan all links */
};

must_use int watch_open(struct watch *w, struct err *err);
void watch_close(struct watch *w);

/* To be called after each commit of our own context that succeeded. */
void watch_own_commit(struct watch *w);

/* Read all that has come; adds to *ret. */
void watch_drain(struct watch *w, struct watch_events *ret);

/* One message of each kind: arbitrary input is safe (fuzzed). */
void watch__nft_message(struct watch *w, const struct nlmsghdr *h, struct watch_events *ev);
void watch__rt_message(const struct watch *w, const struct nlmsghdr *h, struct watch_events *ev);

#endif
