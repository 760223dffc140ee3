// SPDX-License-Identifier: Apache-2.0
/* Executes the reconciler's actions: actions.c starts and controls containers, actions_remove.c removes them.
 * Runs on the event loop. Each pool job owns its input and produces exactly one event. */
#ifndef ORLOP_AGENT_TASK_ACTIONS_H
#define ORLOP_AGENT_TASK_ACTIONS_H

#include "agent/agent.h"

void actions_perform(struct agent *a, const struct rec_action *action);
/* Releases T's resources except its log forwarder, on task deletion or agent shutdown. */
void actions_release(struct task *t);
void actions_sweep(struct agent *a); /* removes orphans; call after the keeper's first list */
void actions_remove_volumes(struct agent *a); /* removes the unused ones among volumes_gone */
void actions_delete_files(struct agent *a, const char *task); /* call once its log is forwarded */
/* Moves the anonymous volumes and root that T continues with to its directory. Idempotent. */
must_use int actions_inherit(const struct agent *a, const struct task *t, struct err *err);
/* Returns prepare_input.borrowed for T. The entry of a volume that does not exist yet is NULL. */
const char **actions_find_borrowed(const struct agent *a, const struct task *t,
                                   struct arena *arena);
/* Returns one of T's volumes that is being removed, or NULL. */
const char *actions_volume_going(const struct agent *a, const struct task *t);
/* Scans all tasks. For many names, use rec_volume_holders. */
bool actions_volume_in_use(const struct agent *a, const char *name);
/* Blocks starts that use volume NAME until it is released. Returns false if it is already claimed. */
bool actions_claim_volume(struct agent *a, const char *name);
void actions_release_volume(struct agent *a, const char *name);
void actions_forget_volumes(struct agent *a); /* at shutdown */
/* Call when T appears or changes state: starts log forwarding if needed. */
void actions_forward_log(struct agent *a, struct task *t);

/* Call while T runs. Holds its network namespace, so that cleanup can read the final counters of its interfaces and tell
 * whether it still has open sockets. */
void actions__watch_sockets(struct task *t);
void actions__clean(struct agent *a, struct task *t, uint32_t attempt);
void actions__delete(struct agent *a, struct task *t);

/* Calls actions_delete_files once the cluster's syslog server, if there is one, has the task's log. */
void actions_flush_syslog_and_delete_files(struct agent *a, const char *task);

#endif
