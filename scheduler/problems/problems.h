// SPDX-License-Identifier: Apache-2.0
/* This scheduler's list of current problems. Connects the derivation, the table and the journal to the running
 * scheduler. The leader derives the list. Another scheduler has the list from the log, and derives only what it
 * knows about its peers. Loop thread only. See README.md */
#ifndef ORLOP_SCHEDULER_PROBLEMS_PROBLEMS_H
#define ORLOP_SCHEDULER_PROBLEMS_PROBLEMS_H

#include "derive.h"
#include "journal.h"
#include "scheduler/core/sched.h"

/* The background scan of the apps: api/problem_list.c. Times are monotonic. */
struct problem_scan {
    size_t next_app;    /* position in state.apps; 0: no scan is in progress */
    bool is_full;       /* otherwise it skips the apps that have neither changed nor a problem */
    struct map changed; /* names of the apps that the log has changed since their last refresh */
    uint64_t full_idx;  /* applied when the last full scan started */
    int64_t full_started_ms, full_cost_ns, paused_until_ms;
};

struct problems {
    struct problem_table live;       /* while this scheduler leads */
    struct problem_table leaderless; /* while none does */
    struct problem_table previews;   /* those of previews, which only `why` reads */
    struct journal journal;
    struct problem_scan scan;
    uint64_t started_idx; /* of the leadership that LIVE belongs to */
    bool proposing;
    int64_t retry_ms; /* monotonic */
};

must_use int problems_new(struct sched *s, struct problems **ret);
void problems_free(struct problems *p);

/* For each change that the log causes. */
void problems_observe(struct sched *s, const struct change *c);

void problems_scheduler_facts(struct sched *s, struct scheduler_facts *ret);
/* Derives the problems of schedulers and nodes again. */
void problems_refresh_cluster(struct sched *s, bool has_leader);
/* These two are for the leader. */
void problems_refresh_app(struct sched *s, const struct app *a, const struct app_facts *facts);
void problems_replicate(struct sched *s);

/* The leader's table. It also has the problems that are gone, but not resolved yet. */
const struct problem_table *problems_table(struct sched *s);

/* Iterates over the current problems; NULL after the last. Those of a preview need AT->only.
 * Valid until the next refresh or log entry. */
const Orlop__Problem *problems_next(struct sched *s, struct problem_cursor *at);

#endif
