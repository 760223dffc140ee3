// SPDX-License-Identifier: Apache-2.0
/* agent/hooks.h - post_start and pre_stop: commands that run in the sandbox, one after the other.
 *
 * Role     the exec, its output, what follows: a failed post_start is an event that ends the
 *          attempt; the end of pre_stop, whatever became of it, is one too. The time that a
 *          pre_stop takes is of the task's stop_grace_period.
 * Thread   [loop]
 * Owns     at most one hook a task; the last TAIL_MAX bytes of its output.
 */
#ifndef ORLOP_AGENT_HOOKS_H
#define ORLOP_AGENT_HOOKS_H

#include "agent/core/core.h"

struct klink;

enum hooks_kind { HOOKS_POST_START = 1, HOOKS_PRE_STOP };

/* T is described; its row is kept until its hooks are over, or until hooks_end. post_start is not for an adopted
 * task, whose hooks an earlier agent has run. */
void hooks_run(struct core *core, struct klink *k, struct task *t, enum hooks_kind kind);
void hooks_end(struct task *t); /* what runs is killed, and no event comes */

/* One command in T, which is described: a hook, or a probe. OPS are called with X. */
struct hooks_exec {
    const struct klink_exec_ops *ops;
    struct tail *output;
    uint64_t id; /* klink_exec's */
};
must_use int hooks_exec(struct klink *k, struct task *t, const Orlop__Hook *hook,
                        struct hooks_exec *x, struct err *err);

#endif
