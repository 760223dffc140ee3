// SPDX-License-Identifier: Apache-2.0
/* Records of data that was lost with a node or its disk (data_is_loss). A loss keeps the last complete backup from expiring,
 * and its service from starting empty, until a restore or `data rm` resolves it. Named volumes with one current copy are
 * marked as lost in locality.h instead. Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_DATA_DATA_LOSSES_H
#define ORLOP_SCHEDULER_STATE_DATA_DATA_LOSSES_H

#include "data_list.h"

/* In Snap.left_out: some parts may be newer than the snapshot's time, so restoring it resolves no loss. */
#define DATA_MIXED_AGE_NOTE "recent changes to some data: the backup is incomplete"

/* A loss that the user has neither restored nor given up, and that no standby has replaced; or NULL. */
const Orlop__DataEntry *data_losses_find(const struct state *s);
/* -ENODATA, with a remedy, if T would start without a host path, anonymous volumes or a disk that was lost. */
must_use int data_losses_check_task(const struct task *t, struct err *why);

/* Whether PATH, which T mounts, may have been lost with the state of T's node. Only the node can tell. */
bool data_losses_may_include_path(const struct task *t, const char *path);

/* For apply. Only -ENOMEM is returned. */
/* A restore resolves a loss if SOURCE (may be NULL) is older, and only when it can no longer be undone. SOURCE may have
 * been deleted by then, so the first call stores W's ID in the loss's `swap`. */
void data_losses_swap_begun(struct state *s, const Orlop__Swap *w, const Orlop__Snap *source);
void data_losses_swap_done(struct state *s, const Orlop__Swap *w);
/* A node has returned with an empty state directory. BEFORE lists what it had, with project files and losses. */
must_use int data_losses_on_node_disk_lost(struct state *s, const struct data_list *before);

/* Call before N loses its tasks. */
must_use int data_losses_on_node_removed(struct state *s, const struct node *n);
void data_losses_swap_undone(struct state *s, const Orlop__Swap *w);

#endif
