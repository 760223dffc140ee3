// SPDX-License-Identifier: Apache-2.0
/* Runs a container's post_start and pre_stop hooks in sequence. Event loop only.
 * A failed post_start ends the attempt. pre_stop raises an event when done, whatever its result, and counts towards
 * stop_grace_period. The last TAIL_MAX bytes of output are kept. */
#ifndef ORLOP_AGENT_HEALTH_HOOKS_H
#define ORLOP_AGENT_HEALTH_HOOKS_H

#include "agent/core/core.h"

struct klink;

enum hooks_kind { HOOKS_POST_START = 1, HOOKS_PRE_STOP };

/* T must be described, and stay allocated until the hooks finish or hooks_end. Do not run post_start for a task
 * adopted from an earlier agent. */
void hooks_run(struct core *core, struct klink *k, struct task *t, enum hooks_kind kind);
void hooks_end(struct task *t); /* kills a running hook without raising an event */

/* Executes one hook or probe in T, which must be described. OPS receive X as their context. */
struct hooks_exec {
    const struct klink_exec_ops *ops;
    struct tail *output;
    uint64_t id;     /* klink_exec's */
    bool background; /* KeeperExec.background */
};
must_use int hooks_exec(struct klink *k, struct task *t, const Orlop__Hook *hook,
                        struct hooks_exec *x, struct err *err);

#endif
