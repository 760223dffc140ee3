// SPDX-License-Identifier: Apache-2.0
/* Obtains and renews the certificates of routes, on the leader. Every second it checks what is due
 * (state/ingress_config.h, renewal_info.h), runs `orlop-fetch acme` (proto/ipc/acme.h) and proposes the result. The token of
 * an HTTP challenge reaches the proxies through the log. One order runs at a time, and is killed if leadership is lost.
 * Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_CERTIFICATES_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_CERTIFICATES_H

#include "proto/model/tenant.h"
#include "renewal_info.h"
#include "scheduler/core/sched.h"

struct certificate_order;

struct certificates {
    struct sched *sched;
    struct certificate_order *order; /* NULL: none in progress */
    struct renewal_info renewal;
    char turn[TENANT_NAME_MAX]; /* tenant whose certificate was ordered last */
};

void certificates_tick(struct certificates *c, struct sched *s);
void certificates_close(struct certificates *c);

#endif
