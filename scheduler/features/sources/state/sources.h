// SPDX-License-Identifier: Apache-2.0
/* The table of Git sources, by app. Event loop only; rows are valid until the next apply. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_STATE_SOURCES_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_STATE_SOURCES_H

#include "scheduler/state/state.h"

enum {
    SOURCES_MAX = 2048,
    SOURCES_MAX_BEFORE = 256, /* in state version 9 */
    SOURCE_RUNS_MAX = 10,
    SOURCE_LOGS_BYTES = 40 << 20, /* shared equally by the sources; enough for all runs of 256 */
};

size_t sources_max(const struct state *s);

static inline const Orlop__StoredSource *sources_find(const struct state *s, const char *app) {
    return map_get(&s->sources, app);
}

/* Stores a copy of M, which may borrow from the row that it replaces. */
must_use int sources_put(struct state *s, const Orlop__StoredSource *m, struct err *why);
/* Stores the settings, credentials, user and pause of M. A source that it replaces keeps its runs. */
must_use int sources_replace(struct state *s, Orlop__StoredSource m, struct err *why);
void sources_remove(struct state *s, const char *app);
void sources_remove_all(struct state *s);

/* -EPERM if APP is a preview, whose source users cannot change. */
must_use int sources_refuse_preview(const struct state *s, const char *app, struct err *why);

bool source_run_is_rejected(const Orlop__SourceRun *run);
/* Can APP get a promotion now? */
must_use int sources_check_promotion_target(const struct state *s, const char *app,
                                            struct err *why);

#endif
