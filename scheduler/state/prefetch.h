// SPDX-License-Identifier: Apache-2.0
/* Memory prefetch, for tables that exceed the CPU cache. */
#ifndef ORLOP_SCHEDULER_STATE_PREFETCH_H
#define ORLOP_SCHEDULER_STATE_PREFETCH_H

/* The asm keeps gcc from dropping calls to a function that only prefetches. */
static inline void expect(const void *p) {
    __builtin_prefetch(p);
    __asm__ volatile("");
}

#endif
