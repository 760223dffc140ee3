// SPDX-License-Identifier: Apache-2.0
/* scheduler/certificates.h - the leader gets certificates for routes from the ACME server, and renews them.
 *
 * Role     each second it asks state/routing.h what is due, has an `orlop-fetch acme` order that (proto/acme.h), and proposes
 *          certificate or refusal. Nobody is told of a challenge: each proxy can answer any.
 * Thread   [loop].
 * Owns     that process, which is ended when this scheduler leads no more.
 * Limits   one order at a time, ACME_ORDER_MS each.
 */
#ifndef ORLOP_SCHEDULER_CERTIFICATES_H
#define ORLOP_SCHEDULER_CERTIFICATES_H

#include "proto/tenant.h"
#include "scheduler/core/sched.h"

struct certificate_order;

struct certificates {
    struct sched *sched;
    uv_timer_t timer;
    struct certificate_order *order; /* NULL: none is under way */
    bool proposing;
    char turn[TENANT_NAME_MAX]; /* of routing_next_due */
};

void certificates_start(struct certificates *c, struct sched *s);
void certificates_close(struct certificates *c);

#endif
