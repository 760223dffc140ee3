// SPDX-License-Identifier: Apache-2.0
/* Lists data that an operation would lose because it has no other copy. Pure; event loop only.
 * `node drain` prints the list; `node rm` and `restore` require --force unless it is empty. Lists are sorted, so
 * that every scheduler stores the same error. The data comes from data_list.h. */
#ifndef ORLOP_SCHEDULER_STATE_ADMISSION_ONLY_COPY_H
#define ORLOP_SCHEDULER_STATE_ADMISSION_ONLY_COPY_H

#include "proto/base/str.h"
#include "scheduler/state/state.h"

enum { ONLY_COPY_ITEM_MAX = 1024 };

/* Fills RET, which starts empty, with one line for each item that only N has: "volume shop_data". -ENOMEM. */
must_use int only_copy_list(const struct node *n, struct strv *ret);
/* -EBUSY: removing N would lose data. -ENOMEM. */
must_use int only_copy_check_node(const struct node *n, struct err *why);
/* -EBUSY, with the restore command: N has data that a backup has too. -ENOMEM. */
must_use int only_copy_check_restore_first(const struct node *n, struct err *why);
/* Fills RET, which starts empty, with one line for each item that is lost if BACKUP replaces S. -ENOMEM. */
must_use int only_copy_list_not_in_backup(const struct state *s, const struct state *backup,
                                          struct strv *ret);
/* -EBUSY unless that LIST is empty. */
must_use int only_copy_check_restore_list(const struct strv *list, struct err *why);
/* Both in one call. */
must_use int only_copy_check_restore(const struct state *s, const struct state *backup,
                                     struct err *why);
/* -EBUSY if LIST, the items that only N has, is not empty. */
must_use int only_copy_check_list(const struct node *n, const struct strv *list, struct err *why);

#endif
