// SPDX-License-Identifier: Apache-2.0
/* The inventory of data: what exists on each node, and which replica it pins there. Pure; event loop only.
 * This header has the data of tasks, and placement. data_list.h lists all entries, from task statuses, the locations of
 * volumes (locality.h), bind mounts (bind_mounts.h) and the records that outlive their app (data_records.h).
 *
 * Anonymous volumes belong to a task, and count as data unless its node reports them as unchanged. The task releases
 * them when a successor inherits them, a swap takes them, or the node loses its disk. If the replica runs on another
 * node before that, they have *diverged*: they pin nothing, but their task is kept until a user removes them.
 *
 * A task that is replaced while its node is down may still be writing. It is marked as *superseded*, and stays
 * assigned to that node, which therefore keeps its files and reports whether they are data.
 *
 * A service can make its anonymous volumes pin less (data_policy.h): disposable ones are never data, and a cache does
 * not pin its replica to a node that is down (data_left_behind.h). */
#ifndef ORLOP_SCHEDULER_STATE_DATA_DATA_INVENTORY_H
#define ORLOP_SCHEDULER_STATE_DATA_DATA_INVENTORY_H

#include "locality.h"

/* Whether N can save the files of one task as a snapshot. An older agent cannot tell them from those of its successor. */
bool data_node_can_save(const struct node *n);
/* Whether T's replica has continued without T's node, which saves T's data when it returns: data_left_behind.h. */
bool data_is_left_behind(const struct task *t);
/* Whether T's node is down, and could do so. */
bool data_can_be_left_behind(const struct task *t);
/* T is in the state only until its data is saved (data_unsaved.h). For clients and for its replica, it is deleted. */
bool data_outlives_task(const struct task *t);
/* Whether T has anonymous volumes with data that no user has asked to delete. */
bool data_in_anonymous_volumes(const struct task *t);
/* Whether T has the current or a diverged root disk of a micro-VM with `suspend_after`. */
bool data_in_vm_disk(const struct task *t);
/* Whether the newest definition of T's service replaces T, and the root disk of its micro-VM with `suspend_after`. */
bool data_update_replaces_vm_disk(const struct task *t);
/* Whether deleting T would delete such data, or a micro-VM's disk. */
bool data_in_task(const struct task *t);
/* Whether T has data, and its replica has continued without it. */
bool data_has_diverged(const struct task *t);
/* False if no task of SVC can have data that a container of DEF uses. Reads no task, since few are in the CPU cache. */
bool data_may_be_in_tasks(const struct service *svc, const struct spec_service *def);
/* Whether T's replica is pinned to T's node. WHAT (LOCALITY_TEXT_MAX bytes, or NULL) gets the cause. */
bool data_pins_task(const struct task *t, char *what);
/* The only node on which a new task in SLOT finds its data, or NULL. WHAT is as for locality_required_node(). */
const struct node *data_required_node(const struct state *s, const struct service *svc,
                                      const struct spec *spec, const struct spec_service *def,
                                      uint32_t slot, char what[static LOCALITY_TEXT_MAX]);
/* The task whose anonymous volumes are all that pins the replica in SLOT to a node, or NULL. */
const struct task *data_pinned_only_by_anonymous_volumes(const struct service *svc, uint32_t slot);
/* -EBUSY if the planned swap W would overwrite a diverged copy. */
must_use int data_check_swap(const struct state *s, const Orlop__Swap *w, struct err *why);

/* For apply: T's node has reported ST; T is replaced on a node that is down; the files of W are swapped; N has a new disk. */
void data__on_task_status(struct task *t, const Orlop__TaskStatus *st);
void data__on_task_orphaned(struct task *t);
must_use int data__on_swap_applied(struct state *s, const Orlop__Swap *w);
void data__disk_lost(struct node *n);
/* Migrates the tasks to state version 9. */
void data__init_on_version_upgrade(struct state *s, const Orlop__EntryRules *e);

#endif
