// SPDX-License-Identifier: Apache-2.0
/* agent/hooks.h - post_start and pre_stop: commands that run in the sandbox, one after the other.
 *
 * Role     the exec, its output, what follows: a failed post_start is an event that ends the
 *          attempt; after pre_stop, whatever became of it, the stop signal is sent. The time that a
 *          pre_stop takes is of the task's stop_grace_period.
 * Thread   [loop]
 * Owns     at most one hook a task; the last TAIL_MAX bytes of its output.
 */
#ifndef ORLOP_AGENT_HOOKS_H
#define ORLOP_AGENT_HOOKS_H

#include "agent/core/core.h"

struct hooks;
struct klink;

must_use int hooks_new(struct core *core, struct klink *k, struct hooks **ret);
void hooks_close(struct hooks *h); /* what runs is killed */

/* T has just started: not for an adopted one, whose hooks an earlier agent has run. */
void hooks_post_start(struct hooks *h, const struct task *t, const struct prepared *p);
void hooks_pre_stop(struct hooks *h, const struct task *t, const struct prepared *p);
void hooks_unstart(struct hooks *h, const char *task); /* it does not run any more: no post_start */

#endif
