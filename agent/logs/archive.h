// SPDX-License-Identifier: Apache-2.0
/* The node's index of the logs of deleted tasks. Event loop only.
 * A sweep runs a second after a task is deleted, and every minute while there are logs. It applies the limits
 * (retention.h) and asks the leader which apps have been removed, to delete their logs. */
#ifndef ORLOP_AGENT_LOGS_ARCHIVE_H
#define ORLOP_AGENT_LOGS_ARCHIVE_H

#include "agent/core/core.h"
#include "agent/logs/archive_files.h"
#include "proto/bus/bus.h"

struct log_archive;
/* Returns the connection to the leader, or NULL. */
typedef struct bus_conn *log_archive_leader_fn(void *ctx);

/* Blocks while it reads the index. -ENOMEM. */
must_use int log_archive_new(struct core *c, log_archive_leader_fn *leader, void *ctx,
                             struct log_archive **ret);
void log_archive_free(struct log_archive *a); /* NULL allowed */

/* Returns the entry to pass to archive_files_store() before deleting a task. NULL: its log is not retained. */
struct retained_log *log_archive_entry_for_task(const Orlop__TaskSpec *spec);
/* Call after each deletion. TAKES the STORED log. Either argument may be NULL. */
void log_archive_index_deleted_task(struct log_archive *a, struct retained_log *stored);

must_use int log_archive_select(const struct log_archive *a, const Orlop__LogsRequest *q,
                                struct log_selection *ret);

#endif
