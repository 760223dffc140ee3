// SPDX-License-Identifier: Apache-2.0
/* Detects published or ingress TCP ports that have no listener in the container's network namespace. It polls until
 * each has had one, and reports by REC_EV_PORTS. The interval doubles from LISTEN_CHECK_FIRST_MS to LISTEN_CHECK_PAUSE_MAX_MS.
 * During the first minutes of a container with an IPv6 address, it also looks for ports that accept only IPv4.
 * Call on the event loop. Polls run in the pool, as their cost grows with the node's listeners. */
#ifndef ORLOP_AGENT_NETWORK_LISTEN_CHECK_H
#define ORLOP_AGENT_NETWORK_LISTEN_CHECK_H

#include "agent/core/core.h"

enum {
    LISTEN_CHECK_FIRST_MS = 25,
    LISTEN_CHECK_PAUSE_MAX_MS = 60000,
    /* Traffic and rollouts wait for a closed port, so it is polled more often during startup. */
    LISTEN_CHECK_STARTUP_MS = 120000,
    LISTEN_CHECK_STARTUP_PAUSE_MS = 1000,
};

/* Call when T becomes RUNNING. T must stay allocated until listen_check_unwatch, which is idempotent. */
void listen_check_watch(struct core *core, struct task *t);
void listen_check_unwatch(struct task *t);

struct listen_report {
    Orlop__Ipv4OnlyPort *ports[64];
};
/* Sets H->ipv4_only, which is valid until the next event. */
void listen_check_report_ipv4_only(const struct core *core, struct listen_report *storage,
                                   Orlop__Heartbeat *h);

int64_t listen_check__interval_ms(int64_t waited_ms, bool has_closed_port);
/* Records a listener on PORT. */
void listen_check__record_listener(struct task_ports *p, uint32_t port, bool loopback);

#endif
