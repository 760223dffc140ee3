// SPDX-License-Identifier: Apache-2.0
/* The UDP and TCP DNS listener of one gateway, and the server state that listeners share. Event loop only. */
#ifndef ORLOP_AGENT_DNS_LISTENER_H
#define ORLOP_AGENT_DNS_LISTENER_H

#include "agent/dns/dns.h"
#include "agent/dns/handover.h"
#include "agent/dns/message.h"
#include "proto/base/list.h"
#include "proto/base/ratelimit.h"
#include "proto/base/timer.h"
#include "proto/model/tenant_index.h"

enum { DNS_BACKLOG = 64 };

struct agent_dns {
    uv_loop_t *loop;
    struct dns_table *table; /* NULL before the first apply */
    struct dns_upstream *upstream;
    struct list listeners;
    struct dns_handover kept; /* keeps the listeners' sockets across restarts */
    uint64_t asked;           /* counts TCP activity, to find the longest-idle client */
    struct ratelimit cpu_limits[TENANT_INDEXES]; /* per tenant, in ns */
    unsigned open_handles;                       /* listeners' and clients' */
    void (*handle_closed)(struct agent_dns *d);  /* called as each one closes; may free D */
    bool closing;
    agent_dns_task_cb task_at; /* NULL: the host's servers for all */
    void *tasks_arg;
    void (*closed)(void *arg);
    void *closed_arg;
    uint8_t receive[DNS_UDP_MAX]; /* of whichever listener is being read */
};

struct dns_listener {
    struct list node;
    struct agent_dns *dns;
    uint32_t network, gateway;
    uv_udp_t udp;
    uv_tcp_t tcp;
    uv_timer_t again;  /* deferred accept; embedded, so that it can retry without memory */
    struct timer rest; /* resumes reading datagrams */
    struct ratelimit *cpu_limit; /* NULL: not a tenant's network */
    unsigned open_handles;       /* the listener is freed when this reaches 0 */
    bool started, closing;
    struct list jobs; /* forwarded UDP queries */
    struct list clients;
    unsigned n_clients;
};

/* Takes ownership of the sockets that it sets to -1. Sets *ret only on success. */
int dns_listener_new(struct agent_dns *d, uint32_t gateway, int *udp, int *tcp,
                     struct dns_listener **ret);
/* Call once a view is applied; earlier queries wait in the sockets. */
must_use int dns_listener_start(struct dns_listener *l);
/* Unlinks L immediately and frees it asynchronously. */
void dns_listener_close(struct dns_listener *l);

#endif
