// SPDX-License-Identifier: Apache-2.0
/* Builds the task and service status in API responses, from the state and the agents' acknowledgements. Results live
 * in the arena and borrow from the state, so encode them before the next entry is applied. No I/O; loop thread only. */
#ifndef ORLOP_SCHEDULER_DESCRIBE_H
#define ORLOP_SCHEDULER_DESCRIBE_H

#include <errno.h>

#include "api.pb-c.h"
#include "proto/bus/bus.h"
#include "proto/model/tenant.h"
#include "scheduler/plan/gate.h"
#include "scheduler/state/state.h"

struct describe {
    const struct state *s;
    const struct sched *sched;   /* NULL: omit notes from features' in-memory data */
    const struct agents *agents; /* NULL: omit notes on firewalls */
    uint64_t acked_idx;          /* log index that all live nodes have applied */
    int64_t now_ms;              /* cluster time */
    bool without_values;         /* redact values that may be secret (redact.h) */
    bool last_good;              /* as in AppStatusRequest.last_good */
    struct arena arena;
    const struct spec_service
        *waiting_def; /* WAITING caches the reason for PENDING tasks of this spec */
    struct err waiting;
    const struct spec_service *open_def; /* the last spec whose depends_on was met */
    struct gate_memo gates;              /* cache for depends_on checks */
    size_t repeated_bytes;               /* total counted by describe_repeats() */
    size_t search_steps;                 /* total counted by describe_may_search() */
};

enum { DESCRIBE_BUDGET_BYTES = 64 << 20, DESCRIBE_SEARCH_STEPS = 2 << 20 };

struct sched;
/* Release D->arena with arena_fini. */
void describe_init(struct describe *d, struct sched *s);

/* Counts BYTES that a task repeats from its definition. False: the total exceeds the response limit; even computing
 * the encoded size would stall the loop. */
static inline bool describe_repeats(struct describe *d, size_t bytes) {
    d->repeated_bytes += bytes;
    return d->repeated_bytes <= BUS_FRAME_MAX;
}

/* Explaining T's placement may scan all nodes and tasks, so tenants have a budget per response, counted in *STEPS.
 * False: it is used up. */
static inline bool describe_may_search(const struct task *t, size_t *steps) {
    const struct app *a = t->service->app;
    if (!a->owner.set) return true;
    if (*steps >= DESCRIBE_SEARCH_STEPS) return false;
    *steps += map_len(&a->state->nodes) + map_len(&a->state->tasks);
    return true;
}

/* Fails STREAM with the reason why a describe function returned NULL. */
static inline void describe_fail(struct describe *d, struct bus_stream *stream) {
    if (describe_repeats(d, 0))
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        bus_fail(stream, -EFBIG,
                 "the labels and mounts of these containers exceed the response limit of %d bytes",
                 BUS_FRAME_MAX);
}

/* SVC is judged by a revision that still waits for its depends_on. */
bool describe_is_gated(const struct describe *d, const struct service *svc);

/* On NULL, call describe_fail. */
Orlop__TaskInfo *describe_task(struct describe *d, const struct task *t);
/* TASKS: include its tasks, also finished ones. */
Orlop__ServiceStatus *describe_service(struct describe *d, const struct service *svc, bool tasks);
/* Describes a failed update and what runs now; "" if it has not failed. */
char *describe_update(struct describe *d, const struct service *svc);
/* Returns a warning if NODE's firewall is known to block that TCP port, else NULL. */
char *describe_closed_port(struct describe *d, const char *node, uint32_t port);
/* Appends a warning for each published port that a firewall blocks. NOTES needs one free element per port. False:
 * out of memory. */
bool describe_closed_ports(struct describe *d, const struct service *svc, const char **notes,
                           size_t *n_notes);
/* The same for ports that a host process occupies on some node. */
bool describe_taken_ports(struct describe *d, const struct service *svc, const char **notes,
                          size_t *n_notes);

/* Sets RET's text to the reason why T is not healthy; "" if it is. */
void describe_trouble(struct describe *d, const struct task *t, struct err *ret);
char *describe_printf(struct describe *d, const char *fmt, ...)
    printf_like(2, 3); /* in the arena */

#endif
