// SPDX-License-Identifier: Apache-2.0
/* Computes the HAProxy server weights that give a canary release its share of requests. Pure. */
#ifndef ORLOP_AGENT_TRAFFIC_WEIGHTS_H
#define ORLOP_AGENT_TRAFFIC_WEIGHTS_H

#include "agent.pb-c.h"

enum { WEIGHT_MAX = 256 };

struct weights {
    const Orlop__ViewTraffic *traffic;
    uint32_t old, canary; /* of each such replica */
};

/* The result borrows from S. */
struct weights weights_compute_canary_split(const Orlop__ViewService *s);
/* 1 to WEIGHT_MAX; 0: E gets no requests. */
uint32_t weights_of_endpoint(const struct weights *w, const Orlop__Endpoint *e);
/* M may be NULL. */
bool weights_is_canary(const Orlop__ViewTraffic *m, const Orlop__Endpoint *e);

#endif
