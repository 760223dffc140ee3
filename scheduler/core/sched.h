// SPDX-License-Identifier: Apache-2.0
/* The scheduler's shared context, owned by the loop thread. sched_propose appends entries to the Raft log. Committed
 * entries change the state, which wakes the planner, the agent sessions and the waiters. */
#ifndef ORLOP_SCHEDULER_CORE_SCHED_H
#define ORLOP_SCHEDULER_CORE_SCHED_H

#include <uv.h>

#include "proto/base/paths.h"
#include "proto/base/ratelimit.h"
#include "proto/base/timer.h"
#include "proto/bus/bus.h"
#include "proto/model/tenant.h"
#include "scheduler/raft/store.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/state.h"

struct agents;
struct cluster;
struct events;
struct samples;
struct http_port;
struct method_binding;
struct problems;
struct seal;

/* Histogram of the planner's CPU time. */
enum { SCHED_PLAN_BUCKETS = 6, SCHED_PLAN_FIRST_US = 100 }; /* each ten times the one before */
struct sched_plans {
    uint64_t n, cpu_us, within[SCHED_PLAN_BUCKETS];
};

/* Rate limit of tenants' dry runs: api/dry_run.c. */
struct sched_dry_runs {
    struct ratelimit all;
    struct tenant_id last; /* of the last dry run */
    int64_t again_ns;      /* earliest time of that tenant's next one */
};

enum { SCHED_FEATURES_MAX = 32 };

struct sched {
    uv_loop_t *loop;
    struct paths paths;
    struct state state;
    struct store *store;
    struct bus *bus;
    struct bus_listener *listener;
    const struct method_binding *methods;   /* handlers that belong to no feature */
    void *feature_data[SCHED_FEATURES_MAX]; /* feature.h */
    struct agents *agents;
    struct cluster *cluster;
    /* Whether a scheduler has joined under NAME in an entry that is not applied yet. May be NULL. */
    bool (*joined_later)(const struct sched *s, const char *name);
    struct events *events;
    struct problems *problems;     /* problems/problems.h */
    struct http_port *http;        /* listeners/http_port.h; NULL: none */
    const struct samples *figures; /* autoscaling metrics (periodic.c); may be NULL */
    struct seal *seal;             /* NULL: the log is not encrypted */

    uint64_t term;
    uint64_t started_idx; /* index of our LeaderStart; unique to this leadership */
    bool ready;           /* this is the leader, and its LeaderStart is applied */
    bool closing;
    int64_t clock_offset_ms; /* cluster time = CLOCK_MONOTONIC + this */
    bool setting_clock;      /* an EntryClockSet is in the log and not applied yet */

    struct timer plan_timer; /* fires when the planner must next run */
    uv_idle_t soon;          /* not a 0 ms timer, which libuv 1.44 may run without polling */
    uv_idle_cb turn;         /* SOON's callback, in loop.c */
    bool planning;           /* a plan's entries are in the log and not applied yet */
    struct map apps;         /* name -> struct app_work */
    size_t plan_from;        /* position in APPS at which the last plan filled up, or 0 */
    uint64_t acked_idx;      /* log index that all nodes had applied at the last check */
    unsigned restores;       /* 1 + the restores seen by this process */
    unsigned restoring;      /* restores proposed but not yet applied */
    struct sched_plans plans;

    struct map deleted; /* app -> struct sched_deleted, the last ones */

    struct list operations; /* fanout/operation.h */
    struct list admission;  /* writes that wait for admission: api/write.h */

    struct list waiting; /* struct sched_waiter */
    int64_t look_ms;     /* when throttled waiters can run; INT64_MAX: none */
    struct list held;    /* open watches: api/watch_limit.h */
    bool turning;        /* the waiters are being run */
    struct map marks;    /* app -> cached status mark: api/status.c */

    struct list log_readers; /* requests for logs, api/logs.c */
    size_t n_log_readers;
    const struct scope *scope; /* of the current request: api/scope.h */
    bool for_another;          /* the current caller is not a tenant's user: sched_payer */
    bool for_onlooker;         /* it is a read by a viewer or non-tenant container */
    ProtobufCBinaryData audit; /* record of the current request, until taken: features/audit */
    struct sched_dry_runs dry_runs;
    struct map tenants_times;      /* tenant -> CPU budget: cpu_budget.h */
    struct ratelimit tenants_time; /* budget of all tenants together */
    int64_t
        applying_ns; /* cpu_budget_thread_cpu_ns at the last change of the entry that is being applied; 0: not measured */
    int64_t applied_ns;        /* CPU time of the last entry after its last change */
    struct list event_readers; /* api/events.c */
    struct list gatherings;    /* struct fair_share: running metrics requests */
    struct list rounds;        /* struct fair_share: fan-outs of tenants and viewers */
    struct map rounds_bytes;   /* "<caller>/<node>" -> buffered bytes of a worker node */
    struct map boards;         /* tenant -> overview feed with readers: api/overview.c */
    unsigned listings;         /* container lists being streamed */
    size_t log_bytes;          /* buffered for log readers */
};

/* The app name to charge for the current request about APP. Outside callers get "", so that they cannot use up the
 * tenant's limits. */
static inline const char *sched_payer(const struct sched *s, const char *app) {
    return s->for_another ? "" : app;
}

/* Called once per loop iteration in which entries were applied. */
struct sched_waiter {
    struct list link;
    void (*turn)(struct sched_waiter *w);
    const char *app; /* borrowed; its tenant is charged (fairness.h); may be NULL */
};

int64_t sched_now_ms(struct sched *s); /* cluster time, never before the last entry's */

typedef void (*sched_cb)(void *ctx, int status, uint64_t idx);
/* Proposes ENTRIES as one atomic batch. They are borrowed until return. CB may be NULL; see store.h. */
must_use int sched_propose(struct sched *s, Orlop__Entry *const *entries, size_t n, sched_cb cb,
                           void *ctx);
must_use int sched_propose_one(struct sched *s, Orlop__Entry__WhatCase what, void *body,
                               sched_cb cb, void *ctx);
/* Proposes a restore that keeps the cluster's state version. Refuses a backup that is damaged, or of a newer version. */
must_use int sched_propose_restore(struct sched *s, Orlop__EntryRestore *e, sched_cb cb, void *ctx,
                                   struct err *why);

/* Wakes plans that wait for nodes to acknowledge, connect or disconnect. */
void sched_acks_changed(struct sched *s);
void sched_replan_all_apps(struct sched *s);

/* Record of a recently deleted app. sched_deleted returns NULL if there is none. */
struct sched_deleted {
    uint64_t idx;
    bool volumes;        /* its volumes were deleted too */
    char volumes_kept[]; /* a message, or "" */
};
const struct sched_deleted *sched_deleted(const struct sched *s, const char *app);

void sched_add_waiter(struct sched *s, struct sched_waiter *w);
void sched_drop_waiter(struct sched_waiter *w);

/* Exits because the in-memory state no longer matches the log. The next start replays it. */
[[noreturn]] void sched_die(const char *why);

/* For loop.c. */
struct app_work {
    bool dirty;
    bool planned;    /* has entries in the plan that is in the log */
    int64_t wake_ms; /* INT64_MAX = only when something changes */
};
struct app_work *sched__app_planning_state(struct sched *s,
                                           const char *app); /* created on demand */
void sched__wake_loop(struct sched *s);                      /* schedules a `turn` callback */
must_use int sched__encrypt_log_data(struct sched *s, uint8_t **data, size_t *len);

#endif
