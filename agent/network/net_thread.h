// SPDX-License-Identifier: Apache-2.0
/* The network thread. nftables, netlink and BPF calls can block for seconds, so it runs them in sequence, away from
 * DNS, heartbeats and leases. It owns struct net from the first job on, and polls its descriptors.
 * Call on the event loop; [net] marks code that runs on the network thread. */
#ifndef ORLOP_AGENT_NETWORK_NET_THREAD_H
#define ORLOP_AGENT_NETWORK_NET_THREAD_H

#include "agent/core/core.h"
#include "runtime/net/net.h"

struct akernel;

struct akernel_job {
    void (*run)(struct akernel_job *j, struct net *n); /* [net] */
    void (*after)(struct akernel_job *j);              /* never inside akernel_do */
    struct list node;
};

enum akernel_news {
    AKERNEL_LINKS = 1 << 0,  /* container interfaces were deleted */
    AKERNEL_OTHERS = 1 << 1, /* another program changed its own rules */
    AKERNEL_ROUTES = 1 << 2, /* host addresses or IP routes changed */
};

/* HEARD (optional) receives the events since the last job. */
must_use int akernel_new(struct core *core, struct net *net,
                         void (*heard)(void *ctx, unsigned news), void *ctx, struct akernel **ret);
/* Counts in core.jobs. While that is 0, the loop may use NET directly. */
void akernel_do(struct akernel *k, struct akernel_job *j);
void akernel_tell(struct akernel *k, enum akernel_news what); /* [net] */
void akernel_close(struct akernel *k);                        /* K must be idle, or NULL */

#endif
