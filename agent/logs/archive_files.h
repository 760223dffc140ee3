// SPDX-License-Identifier: Apache-2.0
/* The files of retained logs. STATE/logs/TASK is the task's former log directory, plus `info`, a RetainedLog message.
 * A marker has only that file. Like the logs, it is not synced. All functions block, and are thread-safe. */
#ifndef ORLOP_AGENT_LOGS_ARCHIVE_FILES_H
#define ORLOP_AGENT_LOGS_ARCHIVE_FILES_H

#include "agent/logs/retention.h"
#include "proto/base/map.h"

/* Copies INFO. NULL: out of memory. */
struct retained_log *retained_log_new(const char *task, const Orlop__RetainedLog *info);
void retained_log_free(struct retained_log *log); /* NULL allowed */

/* Moves the log out of its task's directory, and fills in its times and size. -ENOENT: it has no lines.
 * After a failure, LOG is a marker that exists only in memory. */
must_use int archive_files_store(const char *state, struct retained_log *log);
/* Adds every log to RET by task ID, and deletes those whose `info` is lost. */
must_use int archive_files_load(const char *state, struct map *ret);
must_use int archive_files_remove(const char *state, const char *task, bool keep_marker);

#endif
