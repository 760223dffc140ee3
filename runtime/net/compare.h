// SPDX-License-Identifier: Apache-2.0
/* Comparison functions for qsort and bsearch, by an integer or by a struct's first member. */
#ifndef ORLOP_RUNTIME_NET_COMPARE_H
#define ORLOP_RUNTIME_NET_COMPARE_H

#include <stdint.h>

static inline int compare_u32(const void *a, const void *b) {
    const uint32_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

static inline int compare_u64(const void *a, const void *b) {
    const uint64_t *x = a, *y = b;
    return (*x > *y) - (*x < *y);
}

#endif
