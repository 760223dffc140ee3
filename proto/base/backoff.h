// SPDX-License-Identifier: Apache-2.0
/* Exponential back-off: delays that start at MIN (positive) and double up to MAX, in any unit. */
#ifndef ORLOP_PROTO_BASE_BACKOFF_H
#define ORLOP_PROTO_BASE_BACKOFF_H

#include <stdint.h>

/* The delay that follows PREVIOUS, which is 0 before the first one. */
static inline int64_t backoff_next(int64_t previous, int64_t min, int64_t max) {
    return previous < min ? min : previous > max / 2 ? max : 2 * previous;
}

/* The delay that follows N earlier delays. */
static inline int64_t backoff_nth(uint64_t n, int64_t min, int64_t max) {
    return n > 62 || min > max >> n ? max : min << n;
}

#endif
