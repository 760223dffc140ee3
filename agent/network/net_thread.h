// SPDX-License-Identifier: Apache-2.0
/* The network thread. nftables, netlink and BPF calls can block for seconds, so it runs them in sequence, away from
 * DNS, heartbeats and leases. It owns struct net from the first job on, and polls its descriptors.
 * Call on the event loop; [net] marks code that runs on the network thread. */
#ifndef ORLOP_AGENT_NETWORK_NET_THREAD_H
#define ORLOP_AGENT_NETWORK_NET_THREAD_H

#include "agent/core/core.h"
#include "runtime/net/net.h"

struct net_thread;

struct net_thread_job {
    void (*run)(struct net_thread_job *j, struct net *n); /* [net] */
    void (*after)(struct net_thread_job *j);              /* never inside net_thread_queue */
    struct list node;
};

enum net_thread_event {
    NET_THREAD_LINKS = 1 << 0,  /* container interfaces were deleted */
    NET_THREAD_OTHERS = 1 << 1, /* another program changed its own rules */
    NET_THREAD_ROUTES = 1 << 2, /* host addresses or IP routes changed */
};

struct net_thread_news {
    unsigned events;            /* enum net_thread_event */
    struct net_lost_links lost; /* with NET_THREAD_LINKS */
};
typedef void net_thread_news_cb(void *ctx, const struct net_thread_news *news);

/* HEARD (optional) receives the events since the last job. */
must_use int net_thread_new(struct core *core, struct net *net, net_thread_news_cb *heard,
                            void *ctx, struct net_thread **ret);
/* Counts in core.jobs. While that is 0, the loop may use NET directly. */
void net_thread_queue(struct net_thread *k, struct net_thread_job *j);
void net_thread_add_pending_event(struct net_thread *k, enum net_thread_event what); /* [net] */
void net_thread_report_lost_links(struct net_thread *k,
                                  const struct net_lost_links *lost); /* [net] */
void net_thread_close(struct net_thread *k);                          /* K must be idle, or NULL */

#endif
