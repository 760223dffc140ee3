// SPDX-License-Identifier: Apache-2.0
/* Computes autoscaling targets from Service.autoscale.
 * `replicas` of an autoscaled service holds its maximum, so limits and quotas are checked once and no scaling step
 * can exceed them. The scheduler tracks the current count (scheduler/state/release/scale.h). */
#ifndef ORLOP_PROTO_MODEL_AUTOSCALE_H
#define ORLOP_PROTO_MODEL_AUTOSCALE_H

#include "manifest.pb-c.h"

enum {
    AUTOSCALE_UP_AFTER_MS = 30000,
    AUTOSCALE_DOWN_AFTER_MS = 300000,
    AUTOSCALE_PERCENT_MAX = 10000, /* a replica may take many times its reservation */
};

/* Clamps N to the replica range of S. */
static inline uint32_t autoscale_within(const Orlop__Service *s, uint32_t n) {
    if (n < s->autoscale->min) n = s->autoscale->min;
    return n < s->autoscale->max ? n : s->autoscale->max;
}

/* The amount that corresponds to 100%. For memory, 0 means undefined. */
static inline uint64_t autoscale_whole_cpu_millis(const Orlop__Resources *r) {
    if (r && r->cpu_reservation_millis) return r->cpu_reservation_millis;
    return r && r->cpu_limit_millis ? r->cpu_limit_millis : 1000;
}

static inline uint64_t autoscale_whole_memory_bytes(const Orlop__Resources *r) {
    if (!r) return 0;
    return r->memory_reservation_bytes ? r->memory_reservation_bytes : r->memory_limit_bytes;
}

/* Target usage per replica; 0: no target. */
static inline double autoscale_cpu_millis(const Orlop__Service *s) {
    return (double) autoscale_whole_cpu_millis(s->resources) * s->autoscale->cpu_percent / 100;
}

static inline double autoscale_memory_bytes(const Orlop__Service *s) {
    if (s->autoscale->memory_bytes) return (double) s->autoscale->memory_bytes;
    return (double) autoscale_whole_memory_bytes(s->resources) * s->autoscale->memory_percent / 100;
}

/* A metric within 10% of its target causes no scaling. */
constexpr double AUTOSCALE_TOLERANCE = 0.1;

#endif
