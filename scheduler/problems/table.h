// SPDX-License-Identifier: Apache-2.0
/* Tracks problems over time. A finding opens once it has lasted for its delay, and resolves after PROBLEM_RESOLVE_MS
 * of absence. Problems are grouped by scope: an app's full name for those of its services, or "" for all others. One pass replaces
 * the findings of one scope.
 * The caller supplies the monotonic time. Not thread-safe. A pointer to a problem is valid until the table changes. */
#ifndef ORLOP_SCHEDULER_PROBLEMS_TABLE_H
#define ORLOP_SCHEDULER_PROBLEMS_TABLE_H

#include "problems.pb-c.h"
#include "proto/base/map.h"

enum { PROBLEM_RESOLVE_MS = 5000, PROBLEM_KEY_MAX = 320 };

struct problem {
    Orlop__Problem m;
    bool open;
    bool present; /* the last pass found it */
    bool found;   /* the current pass has found it */
    int64_t first_ms, resolve_ms;
    char strings[];
};

/* Starts zeroed. */
struct problem_table {
    struct map scopes; /* scope -> struct map: key -> struct problem */
    void (*notify)(void *ctx, const Orlop__Problem *m, bool open); /* may be NULL */
    void *ctx;
};

struct problem_cursor {
    const char *only; /* a scope; NULL: all */
    size_t scope, item;
};

void problem_table_clear(struct problem_table *t);
/* NULL after the last one. */
struct problem *problem_table_next(const struct problem_table *t, struct problem_cursor *at);
struct problem *problem_table_find(const struct problem_table *t, const Orlop__Problem *m);
struct problem *problem_table_get(const struct problem_table *t, const char *scope,
                                  const char *key);
const char *problem_key(const Orlop__Problem *m,
                        char buf[static PROBLEM_KEY_MAX]); /* unique within a tenant */

/* A pass adds each finding, then ends. Of findings with the same key, the first counts. -ENOMEM. */
must_use int problem_table_add(struct problem_table *t, const Orlop__Problem *m, int64_t delay_ms,
                               int64_t now_ms);
void problem_table_end_pass(struct problem_table *t, const char *scope, int64_t now_ms);

/* These two do not notify. The first stores M as open; NULL: out of memory. */
must_use struct problem *problem_table_put(struct problem_table *t, const Orlop__Problem *m);
void problem_table_remove(struct problem_table *t, const Orlop__Problem *m);

#endif
