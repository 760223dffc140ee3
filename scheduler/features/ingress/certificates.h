// SPDX-License-Identifier: Apache-2.0
/* Obtains and renews ACME certificates for routes, on the leader. Every second it checks what is due
 * (state/ingress_config.h), runs `orlop-fetch acme` (proto/ipc/acme.h) and proposes the certificate or error. Challenges are
 * stateless, so any proxy can respond. One order runs at a time, for up to ACME_ORDER_MS, and is killed if
 * leadership is lost. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_CERTIFICATES_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_CERTIFICATES_H

#include "proto/base/timer.h"
#include "proto/model/tenant.h"
#include "scheduler/core/sched.h"

struct certificate_order;

struct certificates {
    struct sched *sched;
    struct timer timer;              /* polls faster than the tick while an order is in progress */
    struct certificate_order *order; /* NULL: none in progress */
    bool proposing;
    char turn[TENANT_NAME_MAX]; /* tenant whose certificate was ordered last */
};

void certificates_tick(struct certificates *c, struct sched *s);
void certificates_close(struct certificates *c);

#endif
