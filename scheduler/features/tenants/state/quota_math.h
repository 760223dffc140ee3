// SPDX-License-Identifier: Apache-2.0
/* Arithmetic shared by the quota modules. Sizes are untrusted, so sums saturate. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_MATH_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_MATH_H

#include <stdckdint.h>

#include "scheduler/state/state.h"

static inline uint64_t quota_mul(uint64_t a, uint64_t b) {
    uint64_t product;
    return ckd_mul(&product, a, b) ? UINT64_MAX : product;
}

static inline void quota_add(uint64_t *to, uint64_t each, uint64_t times) {
    if (ckd_add(to, *to, quota_mul(each, times))) *to = UINT64_MAX;
}

static inline bool quota_is_global(const Orlop__Service *d) {
    return d->mode == ORLOP__SERVICE__MODE__GLOBAL || d->mode == ORLOP__SERVICE__MODE__GLOBAL_JOB;
}

static inline uint64_t quota_replicas(const Orlop__Service *d, size_t nodes) {
    return quota_is_global(d) && d->replicas ? nodes : d->replicas;
}

/* Picks the same example for a message on every scheduler. A may be NULL. */
static inline const char *quota_first_of(const char *a, const char *b) {
    return a && strcmp(a, b) < 0 ? a : b;
}

#endif
