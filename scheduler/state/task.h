// SPDX-License-Identifier: Apache-2.0
/* A task is one run of a replica's container on one node. The record is kept small because there may be a million
 * (measured by tests/bench/place). Rarely used fields are in `more`, a shared default until it is written. Event
 * loop only; -ENOMEM is fatal, as in tables.h. */
#ifndef ORLOP_SCHEDULER_STATE_TASK_H
#define ORLOP_SCHEDULER_STATE_TASK_H

#include <stdint.h>

#include "agent.pb-c.h"
#include "proto/base/list.h"
#include "proto/codec/arena.h"
#include "proto/identity/container_id.h"
#include "proto/model/limits.h"
#include "spec.h"

enum {
    STATE_TASK_ID_MAX = 64,
    STATE_CONTAINER_MAX = CONTAINER_ID_MAX,
};

struct task_address {
    uint32_t network, address;
};

/* The last status that the node reported (see TaskStatus). An attempt is one start of the container's process. The
 * task owns the strings, which are never NULL. */
struct task_status {
    Orlop__TaskState state;
    Orlop__Health health;
    uint64_t boot; /* with `attempt`, identifies the attempt */
    int64_t started_unix_ms, ended_unix_ms;
    char *reason, *command;
    uint32_t attempt, restarts, failures; /* failures: consecutive early exits */
    int32_t exit_code, pid;
    uint8_t n_silent_ports; /* length of task_more.silent_ports */
    /* gone: its sandbox and mounts are deleted. anonymous: it has anonymous volumes. */
    bool exit_known : 1, oom : 1, gone : 1, paused : 1, suspended : 1, anonymous : 1;
    bool anonymous_unchanged : 1, unmonitored : 1, default_apparmor : 1, setup_blocked : 1;
};

struct task_more {
    char root[STATE_TASK_ID_MAX];  /* see task_root(); "": the task itself */
    Orlop__TaskOrders orders;      /* user commands for the node: signals, pause, stop timeout */
    struct preemption *preemption; /* NULL unless it preempts or is preempted */
    struct task_devices *devices;  /* NULL unless it has devices or generic resources */
    /* Output of the last failed health check; how the previous attempt ended; why it did not
     * resume from a memory snapshot. */
    char *health_output, *last_end, *not_resumed, *displaced_files;
    uint32_t late_crashes;
    int64_t last_ended_unix_ms;
    int32_t signal, last_exit_code;
    bool last_exit_known, resumed;
    uint8_t n_heard_ports;
    /* silent: published TCP ports without a listener. heard: ports that it listens on instead. */
    uint32_t silent_ports[LIMIT_STATUS_PORTS], heard_ports[LIMIT_STATUS_PORTS];
};

struct task {
    struct list service_link;
    struct service *service;
    const struct spec_service *def;
    struct node *node;          /* NULL while PENDING */
    struct task *older, *newer; /* previous and next task of the same replica */
    uint64_t generation;        /* compared with service.current_from */
    uint32_t slot;              /* replica number, from 1 */
    Orlop__Want want;           /* desired state: run, drain or stop */
    uint32_t tries;             /* rejected or lost predecessors in a row */
    uint16_t container_head;    /* task_head(), if `has_head` */
    uint8_t n_addresses;
    /* forced: stopped before all nodes acknowledged its drain. lost: ended without a report from
     * its node. */
    bool forced : 1, lost : 1;
    bool renew : 1;  /* replace it, however it ended */
    bool forget : 1; /* removed by a user: deleted as soon as it is gone */
    bool move : 1;   /* move it once another node has capacity */
    bool holds : 1;  /* addresses and resources are accounted to it */
    bool mate : 1;   /* included in its service's per-node replica count */
    bool has_head : 1;
    bool anonymous_released : 1, superseded : 1; /* see data_inventory.h */
    bool disk_released : 1, unsaved : 1;         /* see data_unsaved.h */
    struct task_status status;
    const struct task_more *more;                 /* never NULL */
    int64_t ready_ms;                             /* since when rule_healthy() holds, or 0 */
    char *id;                                     /* the key of state.tasks */
    struct spec *spec;                            /* the app revision that defines it */
    struct task_address *addresses, only_address; /* only_address: storage for a single one */
    uint64_t assigned_idx, drain_idx;             /* log indexes of its assignment and drain */
    int64_t created_ms, drain_ms, ended_ms;
    struct list node_link; /* in its node's task list, ordered by `ver` */
    uint64_t ver;          /* log index of the last change that its node must see */
};

/* The ID of the first task of T's container, whose files T reuses; possibly T's own. */
static inline const char *task_root(const struct task *t) {
    return *t->more->root ? t->more->root : t->id;
}

static inline const char *task_container(const struct task *t,
                                         char buf[static STATE_CONTAINER_MAX]) {
    return container_id_of(task_root(t), buf);
}
/* The first four hex digits of T's container ID, computed on first use. */
uint16_t task_head(struct task *t);
/* The task_head() of IDs that start with PREFIX; -1 if there can be none. */
int32_t task_parse_id_prefix(const char *prefix);

/* Convert to messages, which borrow strings and ports from T. NULL: out of memory. */
void task_export_status(const struct task *t, Orlop__TaskStatus *ret);
Orlop__TaskStatus *task_status_to_message(const struct task *t, struct arena *a);
Orlop__TaskAddress **task_addresses_to_messages(const struct task *t, struct arena *a);

/* For tables.c, apply*.c and persist/state_decode.c. */

/* ID must outlive T. */
void task__init(struct task *t, char *id);
void task__fini(struct task *t);
/* Return writable pointers. NULL: out of memory. */
struct task_more *task__ensure_rare_fields(struct task *t);
Orlop__TaskOrders *task__mutable_orders(struct task *t);
must_use int task__set_orders(struct task *t, const Orlop__TaskOrders *orders);
/* See task_root(). */
must_use int task__set_first_task_id(struct task *t, const char *root);
/* Copies all fields except `gone`. Keeps the command if FROM has none. */
must_use int task__set_status(struct task *t, const Orlop__TaskStatus *from);
/* The only way to set status.anonymous: it also maintains service.had_anonymous. */
void task__set_anonymous(struct task *t, bool anonymous);
must_use int task__set_reason(struct task *t, const char *reason);
/* Replaces T's addresses; at most UINT8_MAX. */
must_use int task__set_addresses(struct task *t, Orlop__TaskAddress *const *v, size_t n);

#endif
