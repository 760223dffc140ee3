// SPDX-License-Identifier: Apache-2.0
/* agent/actions.h - what the reconciler asks for: actions.c is the way into a sandbox, actions_remove.c the
 * way out.
 *
 * Thread   [loop]; jobs run in the pool, each owns its input and ends in exactly one event.
 */
#ifndef ORLOP_AGENT_ACTIONS_H
#define ORLOP_AGENT_ACTIONS_H

#include "agent/agent.h"

void actions_perform(struct agent *a, const struct rec_action *action);
/* Ends what the parts have of T, but for the sending of its log: it is deleted, or the agent ends. */
void actions_release(struct task *t);
void actions_sweep(struct agent *a);          /* after the first list */
void actions_remove_volumes(struct agent *a); /* volumes_gone that nobody uses any more */
void actions_delete_files(struct agent *a, const char *task); /* its last lines are sent */
/* Looks at all tasks: for many names there is rec_volume_holders. */
bool actions_volume_in_use(const struct agent *a, const char *name);
/* Nothing is started with volume NAME until it is let go; false: it is claimed already. */
bool actions_claim_volume(struct agent *a, const char *name);
void actions_release_volume(struct agent *a, const char *name);
void actions_forget_volumes(struct agent *a); /* the agent ends */
/* T is there or has another state: its log may have to be sent on. */
void actions_forward_log(struct agent *a, struct task *t);

/* Before T is stopped: so its cleaning can tell whether anything of it still sends. */
void actions__watch_sockets(struct task *t);
void actions__clean(struct agent *a, struct task *t, uint32_t attempt);
void actions__delete(struct agent *a, struct task *t);

#endif
