// SPDX-License-Identifier: Apache-2.0
/* State shared by all agent subsystems: the store, the tasks and the event queue. Event loop only.
 * core_event() is the reconciler's only input and core_ops.perform its only output. The core depends on no
 * subsystem. It owns the reconciler and the queue, and borrows the store and the writer. */
#ifndef ORLOP_AGENT_CORE_CORE_H
#define ORLOP_AGENT_CORE_CORE_H

#include <uv.h>

#include "agent/core/work_queue.h"
#include "agent/core/writer.h"
#include "agent/prepare/prepare_task.h"
#include "agent/reconcile/reconcile.h"
#include "agent/store/store.h"
#include "proto/base/list.h"
#include "proto/base/paths.h"
#include "proto/base/timer.h"
#include "proto/model/node_limits.h"

enum core_stop {
    CORE_RUNS,
    CORE_EXITS, /* SIGTERM: only the agent exits */
    CORE_HALTS, /* SIGUSR1: stop containers and remove all kernel state */
};

/* Thread pool classes; see work_queue.h. */
enum core_work {
    CORE_TASKS,
    CORE_REMOVALS,
    CORE_QUERIES,
    CORE_WALKS,
    CORE_SNAPSHOTS,
    CORE_FROZEN,
    CORE_WORKS
};

struct core_ops {
    void (*perform)(void *ctx, const struct rec_action *action);
    /* Called when the event queue is empty. */
    void (*settled)(void *ctx);
};

struct core {
    uv_loop_t *loop;
    struct paths paths;
    struct astore *store;
    struct writer *writer;
    char node[ASTORE_NODE_MAX + 1];     /* this node's name */
    struct host_ip address;             /* advertised address; empty if standalone or unknown */
    int64_t cert_until_s;               /* certificate expiry; 0: never, or no certificate */
    const char *microvms, *no_microvms; /* "kvm", "emulated" or ""; the reason for "" */
    bool user_namespaces;               /* containers can have them */
    bool limits_disk;                   /* the state directory supports disk quotas */
    uint8_t wireguard_key[32];          /* public key; zeros if standalone or without WireGuard */
    struct map unreachable;             /* the names of nodes to which probes fail */
    struct limit_usage limits[NODE_LIMIT__COUNT];

    struct rec rec; /* the reconciler */
    size_t jobs;    /* background work in progress; shutdown waits for it */
    struct workq threads[CORE_WORKS];
    enum core_stop stop;

    const struct core_ops *ops;
    void *ctx;
    struct rec_actions actions;
    struct list events;
    bool stepping, closed; /* events are being handled; core_close was called */
    struct timer tick;
};

/* Set loop, paths, store and writer first. The node name defaults to the store's. */
void core_init(struct core *c, const struct core_ops *ops, void *ctx);
void core_close(struct core *c); /* later events are dropped */
void core_fini(struct core *c);

/* Queues a deep copy of EV for the reconciler. Exits when out of memory; the next agent recovers from the store and
 * the keeper. */
void core_event(struct core *c, const struct rec_event *ev);
void core_task_event(struct core *c, enum rec_event_kind kind, const char *task);
void core_entry_event(struct core *c, enum rec_event_kind kind, const struct rec_entry *e);

/* Returns task ID's app as "<tenant>@<app>", or "" if unknown. Valid until control returns to the loop. */
const char *core_app_of_task(const struct core *c, const char *id);

/* Calls RUN(CTX) in the pool, then AFTER(CTX) on the loop. The job counts in `jobs` until AFTER is called. OF is the
 * full name of the app or volume to charge, or "". AFTER may be NULL. */
void core_queue_job(struct core *c, enum core_work kind, const char *of, workq_fn *run,
                    workq_fn *after, void *ctx);
void core_init_work_queues(struct core *c);

/* `orlop status` warns while USED is at least 80% of MAX. */
static inline void core_set_limit_usage(struct core *c, enum node_limit limit, uint64_t used,
                                        uint64_t max) {
    c->limits[limit] = (struct limit_usage){used, max};
}

/* Logs the error and exits. All durable state is outside the process. */
[[noreturn]] void core_fatal(const char *what, int code);
/* Returns the allocation P, or exits if it is NULL. */
void *core_require_alloc(void *p);

#endif
