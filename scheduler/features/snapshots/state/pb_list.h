// SPDX-License-Identifier: Apache-2.0
/* Builds protobuf messages and repeated fields in an arena. Allocation failures leave them incomplete; check the
 * arena's `exhausted` flag once at the end. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_PB_LIST_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_PB_LIST_H

#include <string.h>

#include "proto/base/str.h"
#include "proto/codec/arena.h"

enum { PB_LIST_BUDGET_BYTES = 256 << 20 };

/* Appends ITEM, unless NULL, to V, an array of *N pointers that only this function has grown. */
static inline void *pb_list_with(struct arena *a, void *v, size_t *n, const void *item) {
    const void **to = *n & (*n - 1) ? v : arena_alloc(a, (*n ? 2 * *n : 1) * sizeof *to);
    if (!to || !item) return v;
    if (v && to != v) memcpy(to, v, *n * sizeof *to);
    to[(*n)++] = item;
    return to;
}
#define PB_LIST_ADD(a, m, field, item)                                                             \
    ((m)->field = pb_list_with((a), (m)->field, &(m)->n_##field, (item)))

static inline bool pb_list_has(const char *const *v, size_t n, const char *word) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(v[i], word)) return true;
    return false;
}
/* Appends a copy of WORD unless it is already present. */
#define PB_LIST_ADD_WORD(a, m, field, word)                                                        \
    (pb_list_has((m)->field, (m)->n_##field, (word))                                               \
         ? (void) 0                                                                                \
         : (void) PB_LIST_ADD(a, m, field, arena_strdup((a), (word))))

#endif
