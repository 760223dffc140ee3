// SPDX-License-Identifier: Apache-2.0
/* Thirty days of metrics in a directory, with one file for each series. A file is a sparse ring of five-minute sums, of at
 * most 204 KiB. Each record names its step, so a step that was never written is a gap, and a restart needs no repair.
 * Blocking; the caller serializes access to a directory. */
#ifndef ORLOP_AGENT_METRICS_METRIC_FILES_H
#define ORLOP_AGENT_METRICS_METRIC_FILES_H

#include "proto/base/err.h"
#include "proto/model/series.h"

enum { METRIC_VALUES = 4, METRIC_FILES_MAX = 8192 };

/* The node's own series has an empty app. */
struct metric_key {
    const char *app /* its full name */, *service, *route;
};

struct metric_sums {
    uint32_t samples;
    unsigned known; /* a bit for each value that any sample had */
    double values[METRIC_VALUES];
};

void metric_sums_add(struct metric_sums *to, const struct metric_sums *more);

/* Adds SUMS to STEP, which is the time in units of SERIES_LONG_STEP_MS. Returns 1 if it has created the file. */
must_use int metric_files_add(int directory, struct metric_key key, int64_t step,
                              const struct metric_sums *sums);

/* POINTS has one element for each point of the window. */
typedef void metric_visit(void *ctx, struct metric_key key, const struct metric_sums *points);
/* Visits the node's series first, if it has one. Then visits those of APP that have data in W: APP is a full name, or
 * "TENANT@" or "" for all apps of that owner, or NULL for none. Damaged files are skipped. */
must_use int metric_files_read(int directory, const char *app, const struct series_window *w,
                               metric_visit *visit, void *ctx);

/* Deletes the series that ended more than 30 days before NOW_MS. Above METRIC_FILES_MAX, also deletes the stalest ones of
 * the owners that have most. Returns how many series are left, without the node's own. */
must_use int metric_files_prune(int directory, int64_t now_ms);

#endif
