// SPDX-License-Identifier: Apache-2.0
/* The reconciler: a deterministic state machine that turns assigned tasks and events into actions.
 * It has no clock, I/O or randomness. actions.c and keeper_client.c execute each action and report the result as an
 * event. A crash can lose any result; the keeper's next list repairs the state.
 * Event loop only. It owns the tasks and only reads the store. task.c has the state diagram, and
 * tests/unit/agent/test_reconcile.c is the specification. */
#ifndef ORLOP_AGENT_RECONCILE_RECONCILE_H
#define ORLOP_AGENT_RECONCILE_RECONCILE_H

#include "agent/reconcile/task.h"
#include "agent/store/task_journal.h"
#include "proto/base/map.h"
#include "proto/base/ratelimit.h"
#include "proto/base/vec.h"
#include "proto/model/defaults.h"
#include "proto/model/tenant_index.h"

enum {
    REC_BACKOFF_MIN_MS = 100,
    REC_BACKOFF_MAX_MS = 60000,
    REC_WINDOW_MS = 10000, /* uptime that resets the failure count */
    REC_DEPENDS_MS = 30000,
    REC_PREPARE_MS = 600000,
    REC_START_MS = 30000,
    /* Interfaces created concurrently per app or tenant. More would contend in the kernel and delay all apps. */
    REC_STARTS = 32,
    /* Tasks of a tenant that are prepared at a time. Each holds a descriptor for each mount until it starts. */
    REC_PREPARES = 64,
    REC_APP_BUCKETS = 256,
    /* Rate limit on conflict checks for a tenant's waiting tasks: about a tenth of the loop's time. */
    REC_CHECKS_PER_MS = 10000,
    REC_CHECKS_BURST_MS = 100,
    REC_BOOT_MS = 900000, /* micro-VM start; orlop-vm has shorter, more specific timeouts */
    REC_KILL_MS = 10000,  /* from CLOSE until "cannot be killed" is reported */
    /* Time for tenants to stop gracefully at node shutdown; then they get REC_KILL_MS more. */
    REC_HALT_MS = 50000,
    REC_DRAIN_CHECK_MS = 50,
    REC_RETRY_MS = 1000,
    REC_BLOCKED_RETRY_MS = 3000, /* well below the time that a blocked command waits */
    REC_FREEZE_CHECK_MS = 10,    /* or half of what it has taken so far, up to REC_RETRY_MS */
};

enum rec_event_kind {
    REC_EV_SET = 1, /* the store's tables changed */
    REC_EV_VIEW,    /* idx: maps, peers, names of that version are in the kernel */
    REC_EV_LISTED,  /* list: everything that the keeper has; it is connected */
    REC_EV_KEEPER_LOST,
    REC_EV_PREPARED, /* health: HEALTH_STARTING if there is a check, else HEALTH_NONE; text: the command, if
                            * the image contributes to it */
    REC_EV_PREPARE_FAILED, /* retry: the error is transient */
    REC_EV_DEFERRED,  /* PREPARE has to wait for orphan cleanup, the network or the port proxy */
    REC_EV_RESUME,    /* one of those is ready */
    REC_EV_NO_CLIENT, /* START was not sent: its client is not attached */
    REC_EV_CLIENT,    /* now it is */
    REC_EV_STARTED,
    REC_EV_START_FAILED, /* error, phase, text */
    REC_EV_DESCRIBED,    /* error: set on failure */
    REC_EV_PRE_STOP_OVER,
    REC_EV_EXITED,
    REC_EV_CLOSED,
    REC_EV_CLEANED,
    REC_EV_CLEAN_FAILED,
    REC_EV_SAVED,
    REC_EV_DRAINED,
    REC_EV_HEALTH,
    REC_EV_OOM,         /* idx: processes killed; the container keeps running */
    REC_EV_PORTS,       /* ports: which have listeners */
    REC_EV_LOG_TROUBLE, /* text: log forwarding error; "" on recovery */
    REC_EV_HOOK_FAILED, /* text: post_start error; ends the attempt */
    REC_EV_FROZEN,      /* text: the error, or "" if frozen */
    REC_EV_SUSPENDED,   /* idx: 1 if the micro-VM is suspended; text: why it cannot be, or "" */
    REC_EV_COMMITTED,
    REC_EV_DELETED,
    REC_EV_DELETE_FAILED,
    REC_EV_LEASE, /* idx: 1 if the lease is valid, 0 if not */
    REC_EV_HALT,  /* the node is being stopped: end all sandboxes, keep the tasks */
    REC_EV_TICK,
};

enum { REC_WHY_MAX = 200 };

/* An entry of the keeper's list, or one exit. */
struct rec_entry {
    const char *task;
    uint64_t boot;
    uint32_t attempt;
    int32_t pid;
    uint64_t start_ticks;
    bool ended, closed, exit_known, never_ran, oom;
    bool shortage; /* the OOM was the node's, not at the container's limit */
    int wait_status;
    int64_t started_unix_ms, ended_unix_ms;
    char why[REC_WHY_MAX]; /* exit reason beyond the exit code, or "" */
};

struct rec_event {
    enum rec_event_kind kind;
    int64_t now_ms; /* monotonic */
    bool more;      /* another event follows; decisions across tasks wait for it */
    const char *task;
    uint64_t boot;
    uint32_t attempt;
    uint64_t idx;
    int64_t expired_ms; /* LEASE: for how long it has been invalid */
    bool retry, moves;  /* moves: progress is being made, so do not time out */
    bool shortage;      /* OOM: as in rec_entry */
    int error;          /* negative errno */
    const char *phase, *text;
    Orlop__Health health;
    Orlop__TaskState state; /* COMMITTED */
    bool gone;              /* COMMITTED: the task's resources are recorded as released */
    struct task_ports ports;
    const struct rec_entry *list;
    size_t n_list;
};

enum rec_action_kind {
    REC_PREPARE = 1, /* set up root, mounts and cgroup -> PREPARED, PREPARE_FAILED, DEFERRED */
    REC_DISCARD,     /* throw away what PREPARE made */
    REC_START,       /* note the attempt, then START -> STARTED, START_FAILED, EXITED, NO_CLIENT */
    REC_DESCRIBE,    /* recover an adopted task's configuration -> DESCRIBED */
    REC_PRE_STOP,    /* its hooks -> PRE_STOP_OVER */
    REC_SIGNAL,      /* arg = signal, 0 = the task's stop signal */
    REC_CLOSE,       /* kill the task and reject later starts -> CLOSED */
    REC_CLEAN,       /* cgroup, links, private files of the attempt ARG -> CLEANED, CLEAN_FAILED */
    REC_DRAIN_CHECK, /* -> DRAINED once it gets no new traffic and (arg 1) has no connections; polled */
    REC_FORGET,      /* flush conntrack entries; arg 0: the task drains, 1: it has exited */
    REC_WATCH,       /* start port checks and, unless adopted, health checks and post_start */
    REC_PROBE,       /* start health checks of an adopted task, once described */
    REC_UNWATCH,
    REC_FREEZE, /* arg 1: pause -> FROZEN, polled; 0: unpause */
    REC_NOTE,   /* record the attempt in the store */
    REC_SAVE,   /* fsync the end (task_status, gone as arg) -> SAVED */
    REC_STATUS, /* tell the scheduler */
    REC_DELETE, /* all records and files of it -> DELETED, DELETE_FAILED */
    REC_RELIST, /* ask the keeper for its list again (task is NULL) */
};

struct rec_action {
    enum rec_action_kind kind;
    struct task *task; /* valid until the next step */
    int arg;
};

struct rec_actions {
    struct rec_action *v;
    size_t n, cap;
};
void rec_actions_fini(struct rec_actions *a);

/* The desired state, from the store's tables. */
struct rec_input {
    const struct map *tasks;         /* struct astore_task */
    const struct map *services;      /* struct astore_object: ViewService */
    const struct map *facts;         /* completed one-shot services, by "app/service" */
    const struct strv *volumes_gone; /* volumes to remove */
    uint64_t boot;
    const struct task_journal *journal; /* of TASKS */
};

typedef void (*rec_trace_cb)(void *ctx, const struct task *t, const char *from, const char *to,
                             const char *why);

/* The tasks of one app; strays have the name "". See apps.c. */
struct rec_app {
    VEC(struct task *) tasks;
    struct map services; /* struct rec_service */
    char name[];
};

struct rec_service {
    size_t n_tasks;
    int live_dependants;               /* see shutdown_order.c */
    struct list waiters, stop_waiters; /* see wakeups.c */
    char name[];
};

struct rec {
    struct map tasks;          /* struct task */
    struct map apps;           /* struct rec_app */
    struct list due;           /* tasks to be advanced */
    struct list unsettled;     /* at least the tasks that are not at rest; see wakeups.c */
    struct list slot_waiters;  /* see wakeups.c */
    VEC(struct task *) timers; /* a heap, with room for all tasks */
    uint64_t tasks_added;
    struct rec_input in;
    uint64_t journal_count;  /* the entries of in.journal that have been read */
    bool has_all_rows;       /* for the tasks that the store had by then */
    unsigned taker_searches; /* since the last assignment */
    bool keeper_up;          /* its list was received on this connection */
    bool halting;            /* the node is shutting down */
    bool knows_takers;       /* has_taker is up to date */
    bool leased;             /* the node's lease is valid */
    int64_t lease_end_ms;    /* if not, when it ended; INT64_MIN: there was none */
    uint64_t view_idx;       /* version of the applied network configuration */
    int64_t now_ms;
    int64_t hurry_ms; /* REC_HALT_MS after the halt began */
    uint32_t
        starting[REC_APP_BUCKETS + TENANT_INDEXES]; /* by a hash of the app, or by its tenant */
    uint8_t preparing[TENANT_INDEXES];
    struct ratelimit check_limits[TENANT_INDEXES]; /* for conflict checks */
    struct rec_actions *out;
    rec_trace_cb trace;
    void *trace_ctx;
};

void rec_init(struct rec *r, const struct rec_input *in, rec_trace_cb trace, void *ctx);
void rec_fini(struct rec *r);

/* Handles one event, replacing the contents of OUT. That of a task, a tick, an assignment and a view visit only the
 * tasks concerned.
 * After -ENOMEM nothing has changed: repeat the event, or exit. */
must_use int rec_step(struct rec *r, const struct rec_event *ev, struct rec_actions *out);

/* Returns when the next REC_EV_TICK is due, or INT64_MAX. */
int64_t rec_next_ms(const struct rec *r);

/* The running task of SERVICE in the slot of T, which shares namespaces with it; NULL = none. */
const struct task *rec_namespace_owner(const struct task *t, const char *service);

/* Returns the latest finished task in T's slot before NEXT (NULL: the latest of all), or NULL. */
const struct task *rec_predecessor(const struct task *t, const struct task *next);

/* The first replica of SERVICE in the app of T, alive or not: the last one before NEXT, as above. */
const struct task *rec_first_replica(const struct task *t, const char *service,
                                     const struct task *next);

/* Maps each volume in use to a struct task that holds it; valid until the next step. Call map_fini on RET even after
 * -ENOMEM. */
must_use int rec_volume_holders(const struct rec *r, struct map *ret);

struct task *rec_task(const struct rec *r, const char *id); /* NULL: unknown, or deleted */
/* Counts the containers that the keeper has but the store does not know, until they are deleted. */
size_t rec_strays(const struct rec *r);
/* True once HALT has stopped and cleaned up every attempt. */
bool rec_halted(const struct rec *r);

#endif
