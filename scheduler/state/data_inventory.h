// SPDX-License-Identifier: Apache-2.0
/* The inventory of data: what exists on each node, and which replica it pins there. Pure; event loop only.
 * Placement, drains, `node rm`, swaps and the garbage collection of tasks all read it. It is derived from the
 * recorded locations of volumes (locality.h) and from task statuses.
 *
 * Anonymous volumes belong to a task, and count as data unless its node reports them as unchanged. The task releases
 * them when a successor inherits them, a swap takes them, or the node loses its disk. If the replica runs on another
 * node before that, they are *stranded*: they pin nothing, but their task is kept.
 *
 * Not recorded: bind mounts of apps that are down or of global services, and the volumes of an administrator's
 * global service once its app is down. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_INVENTORY_H
#define ORLOP_SCHEDULER_STATE_DATA_INVENTORY_H

#include "locality.h"

enum { DATA_TEXT_MAX = 1024 };

enum data_kind {
    DATA_VOLUME,
    DATA_BINDS,     /* the bind mounts of one service */
    DATA_ANONYMOUS, /* the anonymous volumes of one replica */
    DATA_VM_DISK,   /* the root disk of a micro-VM with `suspend_after` */
};

struct data_entry {
    enum data_kind kind;
    char name[LOCALITY_COPY_MAX]; /* of the volume, "APP/SERVICE" or container, with its tenant */
};

/* Calls FN for each entry on N, until it returns nonzero. The order differs between schedulers, and an entry that
 * several containers share can repeat. */
typedef int data_entry_fn(const struct data_entry *e, void *ctx);
must_use int data_each_on(const struct node *n, data_entry_fn *fn, void *ctx);
/* The entry for a KEY of state.homes. */
struct data_entry data_entry_of_key(const char *key);
const char *data_describe(const struct data_entry *e, char buf[static DATA_TEXT_MAX]);

/* Whether T has anonymous volumes with data that no user has asked to delete. */
bool data_in_anonymous(const struct task *t);
/* Whether deleting T would delete such data, or a micro-VM's disk. */
bool data_in_task(const struct task *t);
/* Whether T's replica is pinned to T's node. WHAT (LOCALITY_TEXT_MAX bytes, or NULL) gets the cause. */
bool data_pins_task(const struct task *t, char *what);
/* The only node on which a new task in SLOT finds its data, or NULL. WHAT is as for locality_home(). */
const struct node *data_home(const struct state *s, const struct service *svc,
                             const struct spec *spec, const struct spec_service *def, uint32_t slot,
                             char what[static LOCALITY_TEXT_MAX]);
/* -EBUSY if the planned swap W would overwrite stranded anonymous volumes. */
must_use int data_check_swap(const struct state *s, const Orlop__Swap *w, struct err *why);

/* For apply: T's node has reported ST; the files of W are swapped; N has a new disk. */
void data__reported(struct task *t, const Orlop__TaskStatus *st);
void data__swapped(struct state *s, const Orlop__Swap *w);
void data__disk_lost(struct node *n);
/* Migrates the tasks to RULES_TASK_DATA. */
void data__upgrade(struct state *s, const Orlop__EntryRules *e);

#endif
