// SPDX-License-Identifier: Apache-2.0
/* Evaluates depends_on for one revision of a service. Its gate is open when its tasks may start. Pure. */
#ifndef ORLOP_SCHEDULER_PLAN_GATE_H
#define ORLOP_SCHEDULER_PLAN_GATE_H

#include "proto/model/check_bounds.h"
#include "scheduler/state/state.h"

enum gate {
    GATE_OPEN = 1,
    GATE_WAITS, /* WHY says for what */
    GATE_NEVER, /* cannot open without user action; see WHY */
};

/* Summary of a dependency's current tasks. */
struct gate_seen {
    bool started, healthy, serving, failed;
    const struct task *newest;
};

/* Caches the summaries of an app's large dependencies, since a thousand services may depend on one with ten thousand
 * tasks. Starts zeroed, and is valid while the state is unchanged. */
enum { GATE_MEMO_TASKS = 512, GATE_MEMO_MAX = 64 };
struct gate_memo {
    size_t n; /* total added; only the latest are kept */
    const struct service *of[GATE_MEMO_MAX];
    struct gate_seen seen[GATE_MEMO_MAX];
    /* Whether a global service has replicas, which costs a scan of all nodes. Indexed by position in APP's spec. */
    const struct app *app;
    struct {
        bool known : 1, is : 1;
    } active[CHECK_SERVICES_MAX];
};

/* Checks the dependencies of DEF, a revision of SVC. A restart of a definition that has already run waits only for
 * services that start with it. Sets WHY (may be NULL) unless the gate is open. */
enum gate gate_check(const struct state *s, const struct service *svc,
                     const struct spec_service *def, struct err *why);
/* The same with M, which may be NULL. */
enum gate gate_check_with(struct gate_memo *m, const struct state *s, const struct service *svc,
                          const struct spec_service *def, struct err *why);

/* A required dependency of DEF that cannot meet its condition without user action, or NULL. */
const struct service *gate_failed_dependency(struct gate_memo *m, const struct service *svc,
                                             const struct spec_service *def);

/* The same, also through migrations that have not completed. */
const struct service *gate_find_failure(struct gate_memo *m, const struct service *svc,
                                        const struct spec_service *def);
/* The wanted definition of SVC is its last good one, or has run before. */
bool gate_was_passed(const struct service *svc);

/* "pending", "running", ... */
const char *gate_state_name(Orlop__TaskState state);

#endif
