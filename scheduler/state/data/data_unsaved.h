// SPDX-License-Identifier: Apache-2.0
/* Container data that nothing uses any more, and that no user has asked to delete: the anonymous volumes of a removed
 * container, and the disk of a micro-VM with `suspend_after` that was removed or replaced. Pure; event loop only.
 *
 * Its task is *unsaved*. That keeps it in the state, and its files on the node, until the leader has saved them as a
 * snapshot (features/snapshots/removed.h). No other task inherits them meanwhile. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_DATA_UNSAVED_H
#define ORLOP_SCHEDULER_STATE_DATA_DATA_UNSAVED_H

#include "scheduler/state/state.h"

enum {
    UNSAVED_ANONYMOUS = 1,
    UNSAVED_DISK = 2,
    UNSAVED_ALL = UNSAVED_ANONYMOUS | UNSAVED_DISK,
};

/* The UNSAVED_* parts of T. REMOVED: as if its container had been removed. */
unsigned unsaved_data_kinds_of_task(const struct task *t, bool removed);
/* Whether T has such data, but its removal would delete it: T is a one-off, or its node or a scheduler is older. */
bool unsaved_would_be_lost(const struct task *t);

/* For apply. Updates `unsaved` of T, which has ended. REMOVED: nothing else keeps T. */
must_use int unsaved__update(struct state *s, struct task *t, bool removed);
/* For apply: T is replaced while its node is down. If T was removed, that node must still keep its files. */
void unsaved__on_task_orphaned(struct task *t);
/* For apply: PARTS of T are saved, or a user has asked to delete them. */
void unsaved__release(struct task *t, unsigned parts);
/* For apply: a deployment has cancelled the removal of SVC with its volumes. */
void unsaved__cancel_data_removal(struct service *svc);
/* Sets the flag, and maintains state.unsaved_tasks. */
must_use int unsaved__set(struct state *s, struct task *t, bool unsaved);

#endif
