// SPDX-License-Identifier: Apache-2.0
/* The request log on disk: one directory with files named APP.TIME, where no line is newer than TIME (Unix ms). An app
 * appends to the file named after the end of the day, and a full file is renamed to the current time. A line is
 * "SERVICE REVISION " and a request_line.h. Files are not synced. All calls block; searches may run beside one writer. */
#ifndef ORLOP_AGENT_TRAFFIC_REQUEST_LOG_H
#define ORLOP_AGENT_TRAFFIC_REQUEST_LOG_H

#include "proto/base/buf.h"
#include "proto/codec/arena.h"
#include "traffic.pb-c.h"

enum {
    REQUEST_LOG_FILE_BYTES = 4 << 20,
    REQUEST_LOG_DAYS = 7,
};

/* Appends whole LINES, or nothing. */
must_use int request_log_append(const char *path, const char *app, const struct buf *lines,
                                int64_t now_ms);
/* Deletes expired files. While more than MAX_BYTES remain, the tenant or other app that uses the most loses its oldest
 * file, so a busy site cannot push out the log of a quiet one. */
must_use int request_log_prune(const char *path, uint64_t max_bytes, int64_t now_ms);
/* Finds the newest Q->tail matches. RET is allocated in A, and borrows from Q. */
must_use int request_log_search(const char *path, const Orlop__RouteLogsRequest *q, struct arena *a,
                                Orlop__RouteLogs *ret);

#endif
