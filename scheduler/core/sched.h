// SPDX-License-Identifier: Apache-2.0
/* scheduler/core/sched.h - the struct that ties the scheduler's parts together, and what each may call.
 *
 * Role     one loop thread owns all of it. Entries go to the log by sched_propose; what comes back
 *          changes the state; changes wake the planner, the agents' sessions and those who wait.
 * Thread   [loop].
 * See      README.md: the way of a write
 */
#ifndef ORLOP_SCHEDULER_CORE_SCHED_H
#define ORLOP_SCHEDULER_CORE_SCHED_H

#include <uv.h>

#include "proto/bus/bus.h"
#include "proto/tenant.h"
#include "runtime/base/paths.h"
#include "scheduler/raft/store.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/state.h"

struct agents;
struct cluster;
struct couriers;
struct events;
struct figures;
struct http_port;
struct methods;
struct problems;
struct seal;

/* The processor time of the plans that this process has made. */
enum { SCHED_PLAN_BUCKETS = 6, SCHED_PLAN_FIRST_US = 100 }; /* each ten times the one before */
struct sched_plans {
    uint64_t n, cpu_us, within[SCHED_PLAN_BUCKETS];
};

/* Of tenants: api/dry_run.c. */
struct sched_dry_runs {
    struct shares_turns turns;
    char last[TENANT_FULL_MAX]; /* "<tenant>@", who had the last turn */
    int64_t again_ns;           /* when that one may have the next */
};

struct sched {
    uv_loop_t *loop;
    struct paths paths;
    struct state state;
    struct store *store;
    struct bus *bus;
    struct bus_listener *listener;
    const struct methods *methods; /* of the API: api/method.h */
    struct agents *agents;
    struct cluster *cluster;
    /* Whether a scheduler has joined under NAME in an entry that is not applied yet. May be NULL. */
    bool (*joined_later)(const struct sched *s, const char *name);
    struct events *events;
    struct problems *problems;     /* problems/problems.h */
    struct couriers *couriers;     /* of webhooks; NULL: nothing is sent */
    struct http_port *http;        /* api/http_port.h; NULL: none */
    const struct figures *figures; /* periodic.c has them; NULL: nothing is measured */
    struct snapshots *snapshots;   /* periodic.c has them, too */
    struct seal *seal;             /* NULL: what goes into the log stays plain */

    uint64_t term;
    uint64_t started_idx; /* of our LeaderStart: no other process ever had it */
    bool ready;           /* our own LeaderStart is applied: plans, answers, reads */
    bool closing;
    int64_t clock_offset_ms; /* cluster time = CLOCK_MONOTONIC + this */
    bool setting_clock;      /* an EntryClockSet is in the log and not applied yet */

    uv_timer_t plan_timer; /* the earliest wake of the plans */
    uv_idle_t soon;   /* no timer of 0: libuv 1.44 runs one that a timer has set without polling */
    uv_idle_cb turn;  /* loop.c: what is done then */
    bool planning;    /* a plan's entries are in the log and not applied yet */
    struct map apps;  /* name -> struct app_work */
    size_t plan_from; /* the place in APPS of the one that filled the last plan; 0: none did */
    uint64_t acked_idx; /* as of the last look */
    unsigned restores;  /* 1 and those that this process has seen */
    unsigned restoring; /* those that are in the log, and not applied yet */
    struct sched_plans plans;

    struct map deleted; /* app -> struct sched_deleted, the last ones */

    struct list waiting; /* struct sched_waiter */
    int64_t look_ms; /* when those of them can have a turn that were put off; INT64_MAX: none was */
    struct list held; /* requests that wait for news: api/held.h */
    bool turning;     /* they are looked at, one after the other */
    struct map marks; /* app -> how it is now, while that lasts: api/status.c */

    struct list log_readers; /* requests for logs, api/logs.c */
    size_t n_log_readers;
    bool for_another;  /* the request at hand is of none of a tenant's own people: sched_payer */
    bool for_onlooker; /* it only reads, for a viewer or a container of no tenant: api/route.h */
    struct sched_dry_runs dry_runs;
    struct map tenants_requests;     /* tenant -> what it has asked lately: api/requests.h */
    struct map tenants_times;        /* tenant -> what it has had of the loop's time: times.h */
    struct shares_time tenants_time; /* all of them together */
    int64_t
        applying_ns; /* times_cpu_ns at the last change of the entry that is being applied; 0: not measured */
    int64_t applied_ns;        /* what the last entry took behind its last change, or without any */
    struct map tenants_images; /* tenant -> what registries have given it: api/image_given.h */
    struct list event_readers; /* api/events.c */
    struct list gatherings;    /* struct share: api/gather.h */
    struct list rounds;        /* struct share: what tenants and onlookers ask all nodes */
    struct map rounds_bytes;   /* "<whose>/<node>" -> what rounds keep of a plain node's answers */
    struct map boards;         /* tenant -> its overview, while somebody reads it: api/overview.c */
    unsigned listings;         /* api/listing.c */
    size_t log_bytes;          /* read from nodes, and not taken by the clients yet */
};

/* For a handler: whose places and time its request about APP takes, as an app's name. Who looks at what a tenant has is not
 * held to that one's rates, and would use up its shares. */
static inline const char *sched_payer(const struct sched *s, const char *app) {
    return s->for_another ? "" : app;
}

/* Told after entries were applied, once a turn. */
struct sched_waiter {
    struct list link;
    void (*turn)(struct sched_waiter *w);
    const char
        *app; /* borrowed: its turns count for the tenant of this one (turns.h); may be NULL */
};

int64_t sched_now_ms(struct sched *s); /* for entries: never before the last one's */

typedef void (*sched_cb)(void *ctx, int status, uint64_t idx);
/* One entry, all or nothing applied in one batch. Borrowed until return. CB (may be NULL) as
 * store.h. */
must_use int sched_propose(struct sched *s, Orlop__Entry *const *entries, size_t n, sched_cb cb,
                           void *ctx);
must_use int sched_propose_one(struct sched *s, Orlop__Entry__WhatCase what, void *body,
                               sched_cb cb, void *ctx);

/* Nodes have applied more, or came, or went: look at the plans that wait for that. */
void sched_acks_changed(struct sched *s);
void sched_plan_all(struct sched *s);

/* The deletion of an app that is not there any more; NULL = not known. */
struct sched_deleted {
    uint64_t idx;
    bool volumes;        /* with them */
    char volumes_kept[]; /* a sentence, or "" */
};
const struct sched_deleted *sched_deleted(const struct sched *s, const char *app);

void sched_add_waiter(struct sched *s, struct sched_waiter *w);
void sched_drop_waiter(struct sched_waiter *w);

/* Our memory is not what the log says any more: end, the next start reads the log again. */
_Noreturn void sched_die(const char *why);

/* For loop.c. */
struct app_work {
    bool dirty;
    bool planned;    /* has entries in the plan that is in the log */
    int64_t wake_ms; /* INT64_MAX = only when something changes */
};
struct app_work *sched__work_of(struct sched *s, const char *app); /* made if new */
void sched__soon(struct sched *s);                                 /* a turn follows */
must_use int sched__seal(struct sched *s, uint8_t **data, size_t *len);

#endif
