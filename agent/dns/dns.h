// SPDX-License-Identifier: Apache-2.0
/* The containers' DNS server, on UDP and TCP port 53 of each network's gateway. Event loop only.
 * It resolves service and container names (table.h) with a TTL of 5 s, and forwards other names (upstream.h) unless
 * the client has only internal networks. Sockets use IP_FREEBIND, because gateway devices come and go. The keeper
 * holds them during an agent restart, so queries wait instead of failing.
 * Above a TCP connection limit, the longest-idle connection of the client or tenant with the most is closed. Each
 * tenant gets an eighth of the loop's time, in bursts of DNS_TENANT_WORK_MS. */
#ifndef ORLOP_AGENT_DNS_DNS_H
#define ORLOP_AGENT_DNS_DNS_H

#include <uv.h>

#include "agent.pb-c.h"
#include "proto/base/err.h"

enum { DNS_CLIENTS_MAX = 256, DNS_CLIENTS_PER_NETWORK_MAX = 32, DNS_TENANT_WORK_MS = 5 };

struct agent_dns;

/* RESOLV_CONF and KEEPER (RUN/names.sock) are paths, and are copied. Blocks up to 2 s if the keeper is being
 * replaced. */
must_use int agent_dns_new(uv_loop_t *loop, const char *resolv_conf, const char *keeper,
                           struct agent_dns **ret, struct err *err);

/* The task at an address, borrowed until the next event. */
struct agent_dns_task {
    const char *app;            /* "<tenant>@<app>" */
    const char *const *servers; /* its `dns:` servers; empty: the host's */
    size_t n_servers;
    struct dns_filter *filter; /* filter.h; must outlive the server. NULL: forward every query */
};
/* *RET starts zeroed; set at most its filter if no task has ADDRESS. */
typedef void (*agent_dns_task_cb)(void *arg, uint32_t address, struct agent_dns_task *ret);
void agent_dns_set_tasks(struct agent_dns *d, agent_dns_task_cb cb, void *arg);

/* Replaces the records with a copy of this view. Include non-serving endpoints, which identify clients. -EADDRINUSE:
 * port 53 of one gateway is taken, and the others work. Retry soon: the keeper may still hold the socket of a
 * removed network. */
must_use int agent_dns_apply(struct agent_dns *d, Orlop__ViewNetwork *const *networks,
                             size_t n_networks, Orlop__ViewService *const *services,
                             size_t n_services, struct err *err);

/* Incremental update: SERVICES are new or changed, GONE are removed IDs. -EAGAIN: no view was applied yet; -ENOMEM:
 * nothing changed. */
must_use int agent_dns_change(struct agent_dns *d, Orlop__ViewService *const *services,
                              size_t n_services, const uint64_t *gone, size_t n_gone);

/* Close everything, then free D and call CB (NULL allowed): in a later turn of the loop, or at once
 * when nothing was open. */
void agent_dns_close(struct agent_dns *d, void (*cb)(void *arg), void *arg);

#endif
