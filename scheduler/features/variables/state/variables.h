// SPDX-License-Identifier: Apache-2.0
/* The table of stored variables, with one row for each app that has any. A row is independent of its app, like an external
 * secret: it may exist before the first deployment, and outlives `down`. The scheduler never interprets it. Clients read
 * it when they load the Compose files, so each revision keeps the values that it was deployed with.
 * Event loop only; rows are valid until the next apply. */
#ifndef ORLOP_SCHEDULER_FEATURES_VARIABLES_STATE_VARIABLES_H
#define ORLOP_SCHEDULER_FEATURES_VARIABLES_STATE_VARIABLES_H

#include "scheduler/state/state.h"

enum {
    VARIABLES_CLUSTER_BYTES = 32 << 20,
    VARIABLES_TENANT_BYTES = 4 << 20,
    VARIABLES_ROW_OVERHEAD = 2 << 10, /* counted for each app, which also bounds their number */
};

/* APP is qualified with its tenant. */
static inline const Orlop__AppVariables *variables_find(const struct state *s, const char *app) {
    return map_get(&s->variables, app);
}

/* Differs after every change of APP's variables. */
static inline uint64_t variables_version(const struct state *s, const char *app) {
    const Orlop__AppVariables *m = variables_find(s, app);
    return m ? m->changed_idx : 0;
}

/* For apply. A rejected change has no effect. */
must_use int variables_change(struct state *s, const Orlop__VariableChangeRequest *request,
                              struct err *why);
void variables_remove_all(struct state *s, const char *app);

/* Bytes, as the limits count them. */
struct variables_usage {
    size_t all, of_tenants, of_tenant;
};
struct variables_usage variables_usage(const struct state *s, const char *tenant);

#endif
