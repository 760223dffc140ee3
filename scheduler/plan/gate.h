// SPDX-License-Identifier: Apache-2.0
/* scheduler/plan/gate.h - may a task of this service start? depends_on, judged on (service,
 * revision).
 *
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_SCHEDULER_PLAN_GATE_H
#define ORLOP_SCHEDULER_PLAN_GATE_H

#include "proto/check_bounds.h"
#include "scheduler/state/state.h"

enum gate {
    GATE_OPEN = 1,
    GATE_WAITS, /* WHY says for what */
    GATE_NEVER, /* it cannot open by itself any more; WHY says why */
};

/* What the current tasks of a dependency amount to. */
struct gate_seen {
    bool started, healthy, serving, failed;
    const struct task *newest;
};

/* A thousand services may depend on one with ten thousand tasks. So who asks often of a state that stands still keeps
 * what was seen of the large ones: there is room for all of an app. It begins zeroed. */
enum { GATE_MEMO_TASKS = 512, GATE_MEMO_MAX = 64 };
struct gate_memo {
    size_t n; /* that were noted; the last ones are there */
    const struct service *of[GATE_MEMO_MAX];
    struct gate_seen seen[GATE_MEMO_MAX];
    /* Whether a global service is wanted anywhere, all nodes are asked. By its place in the newest revision of APP. */
    const struct app *app;
    struct {
        bool known : 1, is : 1;
    } active[CHECK_SERVICES_MAX];
};

/* By what DEF says (a revision of SVC), on the state of now. A restart of what ran so already waits
 * only for what restarts with it. WHY (may be NULL) is set unless open. */
enum gate gate_check(const struct state *s, const struct service *svc,
                     const struct spec_service *def, struct err *why);
/* The same with M, which may be NULL. */
enum gate gate_check_with(struct gate_memo *m, const struct state *s, const struct service *svc,
                          const struct spec_service *def, struct err *why);

/* The wanted definition of SVC is its last good one, or has run before. */
bool gate_was_passed(const struct service *svc);

/* "pending", "running", ... */
const char *gate_state_name(Orlop__TaskState state);

#endif
