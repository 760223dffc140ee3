// SPDX-License-Identifier: Apache-2.0
/* The agent's record of a task (one replica on this node): its state, current attempt (one start) and per-subsystem
 * data. task.c has the state diagram.
 * Event loop only. Only the reconciler creates and frees tasks, so pool jobs hold an ID, and may find the task
 * deleted. */
#ifndef ORLOP_AGENT_RECONCILE_TASK_H
#define ORLOP_AGENT_RECONCILE_TASK_H

#include <stdint.h>

#include "agent.pb-c.h"
#include "agent/store/store.h"
#include "proto/base/list.h"
#include "proto/base/sm.h"
#include "proto/model/limits.h"
#include "proto/model/shared_ns.h"

enum task_state {
    TASK_NEW = 0,   /* awaiting the keeper's list */
    TASK_WAITING,   /* for back-off, cleanup, network, conflicting tasks or dependencies */
    TASK_PREPARING, /* a pool job makes root, mounts, cgroup */
    TASK_STARTING,  /* START was sent to the keeper */
    TASK_RUNNING,
    TASK_DRAINING,  /* waiting for connections to close before stopping */
    TASK_STOPPING,  /* stop signal sent; in the grace period */
    TASK_CLOSING,   /* CLOSE was sent to the keeper */
    TASK_SAVING,    /* writing the final status to disk */
    TASK_FINAL,     /* reported; leftovers are removed */
    TASK_RELEASING, /* cleaned up; writing that to disk */
    TASK_GONE,      /* reported so; address and volumes are free */
    TASK_DELETING,  /* committed and unassigned: deleting records and files */
    TASK_HALTED,    /* the node is being stopped; runs again with the next agent */
    TASK__COUNT,
};

extern const struct sm_state task_states[TASK__COUNT];

/* Actions whose result is pending. */
enum task_pending {
    TASK_PENDING_PREPARE = 1 << 0,
    TASK_PENDING_START = 1 << 1,
    TASK_PENDING_CLOSE = 1 << 2,
    TASK_PENDING_CLEAN = 1 << 3,
    TASK_PENDING_SAVE = 1 << 4,
    TASK_PENDING_CLIENT = 1 << 5, /* START is retried when a client attaches */
};

enum { TASK_ID_MAX = 64, TASK_HEALTH_OUTPUT_MAX = 257, TASK_COMMAND_MAX = 257 };

/* The exit of the previous attempt. */
struct task_last {
    uint32_t late_crashes;  /* as in TaskStatus */
    char how[ERR_TEXT_MAX]; /* "": there is none */
    bool exit_known;
    int exit_code;
    int64_t ended_unix_ms;
};

/* Ports without and with a listener, as in TaskStatus. */
struct task_ports {
    uint32_t silent[LIMIT_STATUS_PORTS], heard[LIMIT_STATUS_PORTS];
    uint32_t n_silent, n_heard;
};

/* The state of `parts.prepared`. */
enum attempt_made {
    MADE_NOTHING = 0,
    MADE_DEFERRED,   /* PREPARE is retried on REC_EV_RESUME */
    MADE_PREPARED,   /* all that START needs */
    MADE_DESCRIBING, /* adopted from an earlier agent; a job recovers its configuration */
    MADE_DESCRIBED,  /* its stop signal, and what health checks, hooks and exec need */
};

enum attempt_pre_stop { PRE_STOP_NOT_YET = 0, PRE_STOP_RUNS, PRE_STOP_OVER };

/* The state of one start of a task. Zeroed for each new attempt. */
struct attempt {
    /* Before it runs. */
    bool first;               /* first since assignment: the scheduler checked depends_on */
    struct task_last last;    /* the previous attempt's exit */
    int64_t not_before_ms;    /* back-off, retry of a prepare */
    int64_t turn_ms;          /* a tenant's next rate-limited conflict check; 0: none */
    int64_t clean_after_ms;   /* retry of a cleaning */
    int64_t deps_deadline_ms; /* 0: not waiting for dependencies */
    int64_t prepare_until_ms; /* deadline for PREPARE retries; 0: not set */
    int64_t blocked_after_ms; /* when transient errors start to count as setup_blocked */
    bool setup_blocked;       /* as in TaskStatus */
    bool start_extended;      /* the start deadline was extended after a stall */
    enum attempt_made made;

    /* While it runs. */
    int32_t pid;
    uint64_t start_ticks; /* process start time; later than that of its namespaces' owners */
    int64_t started_unix_ms, running_since_ms;
    int64_t describe_after_ms; /* retry of a description; 0: none has failed */
    Orlop__Health health;
    char health_output[TASK_HEALTH_OUTPUT_MAX];
    struct task_ports ports;     /* zeros: all are listened on, or it is not known */
    uint64_t oom_kills;          /* processes of it that the kernel killed */
    bool freezing, paused;       /* freeze requested; freeze complete */
    bool suspended;              /* an idle micro-VM, saved to disk */
    int64_t freeze_since_ms;     /* time of the first request; 0: none */
    int64_t freeze_check_ms;     /* time of the next poll */
    size_t mates[SHARED_NS_MAX]; /* cached indexes of the tasks whose namespaces it shares */

    /* While it stops. */
    int64_t drain_check_ms;
    enum attempt_pre_stop pre_stop;
    bool fenced;        /* stopped because the lease expired */
    bool halted;        /* stopped for a node shutdown */
    bool hook_failed;   /* being killed because post_start failed */
    bool signalled;     /* by the current keeper; repeated after a keeper restart */
    bool synced;        /* micro-VM: the guest was asked to sync and exit */
    bool sync_over;     /* that request timed out */
    bool grace_expired; /* no exit was reported within the stop grace period */
    bool kill_overdue;  /* nor within REC_KILL_MS after SIGKILL */

    /* How it ended. */
    bool exited, exit_known, oom;
    bool shortage;  /* the OOM was the node's, not at the container's limit */
    bool explained; /* the task's `reason` already explains the exit */
    int exit_code, signal;
    int64_t ended_unix_ms;
};

/* Per-subsystem state, which the reconciler ignores. REC_DELETE releases all of it. */
struct task_parts {
    struct prepared *prepared; /* actions.c: of the attempt that was prepared or described last */
    uint64_t left_idx;         /* actions.c: assignment version at the first drain check */
    int sockets;      /* actions_remove.c: its namespace's socket statistics in /proc, or -1 */
    bool kept_out;    /* actions.c: the last prepare was refused because of SYS_PTRACE */
    bool relinking;   /* network/relink.c, live_update.c: a job is recreating interfaces */
    uint64_t widened; /* network/relink.c: addresses of large networks that it has routes to */
    uint64_t amended; /* live_update.c: the revision applied in place; 0: none */
    char amend_failed[128];      /* the error, if that partly failed */
    struct health_watch *health; /* health.c: while it runs and is not paused */
    struct probe_log *probes;    /* health.c: from the first watch on; freed with mem_free */
    struct listen_check
        *silent;             /* network/listen_check.c: until its published ports are listened on */
    struct hook_run *hooks;  /* hooks.c: its post_start or pre_stop */
    struct machine *booting; /* vm_startup.c: a micro-VM whose workload does not run yet */
    struct log_forward *forward;  /* logs/forward.c: while lines may need forwarding */
    struct docker_socket *docker; /* docker_sockets.c: from its start until it is cleaned */
    bool stilled;                 /* snapshot/quiesce.c: it is frozen for a snapshot */
    struct vm_suspension
        *suspension;         /* vm_suspension.c: while a micro-VM with suspend_after runs */
    bool asleep;             /* vm_suspension.c: it is suspended, or being saved */
    uint32_t ranked_attempt; /* memory_watch.c: the attempt that has `oom_rank`; 0: none */
    int oom_rank;
    struct list untold; /* session/: queue of unreported status changes */
};

/* A task's entry in a wait queue. */
struct task_wait {
    struct list link;
    struct task *task;
};

/* When the reconciler advances a task. See wakeups.c and timers.c. */
struct task_wakeup {
    struct list due;                       /* in rec.due */
    struct list unsettled;                 /* in rec.unsettled */
    struct list waiters;                   /* the queue of the tasks that wait for this one */
    struct task_wait waits[SHARED_NS_MAX]; /* only namespace owners need more than one */
    size_t n_waits;
    int64_t timer_ms;
    size_t timer_position; /* in rec.timers, from 1; 0: no timer */
    uint64_t serial;       /* the order in which tasks were added */
};

struct task {
    char id[TASK_ID_MAX];
    const struct astore_task
        *st;             /* the stored assignment; NULL: unknown to the store, or being deleted */
    struct rec_app *app; /* the reconciler's group of its app's tasks */
    struct rec_service *service;
    struct task_wakeup wakeup;
    int state; /* enum task_state */
    int64_t state_since_ms;
    int64_t deadline_ms; /* of the state; INT64_MAX: it may wait for ever */
    unsigned pending;    /* enum task_pending */
    bool closed;         /* the keeper refuses every later start */
    uint32_t dirty;      /* the attempt that has, or may have, a cgroup, links, mounts; 0: none */
    uint32_t dirty_too;  /* another one, cleaned after that; 0: none */
    bool ran;            /* some attempt of it was RUNNING */
    bool committed;      /* the scheduler has committed its final status and release */
    bool leaving;        /* conntrack was told that it drains */
    bool has_taker;      /* another replica takes new connections; valid by rec.knows_takers */
    bool was_healthy;    /* healthy before a reboot, and not yet since */
    uint32_t restarts, failures;
    uint32_t links;       /* its weight in rec.starting */
    uint32_t signals;     /* requested signals that were delivered or predate the attempt */
    Orlop__TaskState end; /* the final state, once it is decided */
    char reason[ERR_TEXT_MAX];
    char command[TASK_COMMAND_MAX]; /* "" if the service defines all of it, or not known yet */

    uint64_t boot; /* the node's boot number for the current attempt */
    uint32_t attempt;
    const struct rec_entry *listed; /* during REC_EV_LISTED: its newest entry, or NULL */
    struct attempt run;             /* the current attempt */
    struct task_parts parts;
};

/* Builds the status for the scheduler. Strings are borrowed from T. */
void task_status(const struct task *t, Orlop__TaskStatus *ret);
Orlop__TaskState task_wire_state(const struct task *t);
/* Puts the ports that T should listen on in RET->silent; none if the node cannot see its listeners. */
void task_published_ports(const struct task *t, struct task_ports *ret);

/* True if a subsystem still holds resources for T. */
bool task_has_parts(const struct task *t);
/* True if T may still hold its addresses and volumes. */
bool task_holds(const struct task *t);
bool task_must_stop(const struct task *t); /* stopped by the scheduler, or unknown to it */
/* True if T is stopping or about to be stopped. */
bool task_leaves(const struct task *t);

/* Formats the sandbox name, "<task>-<boot>.<attempt>". It identifies one start of a container, and names its FIFOs,
 * interfaces and cgroup. */
enum { TASK_SANDBOX_MAX = TASK_ID_MAX + 34 };
void task_sandbox_name(const char *id, uint64_t boot, uint32_t attempt,
                       char ret[static TASK_SANDBOX_MAX]);

#endif
