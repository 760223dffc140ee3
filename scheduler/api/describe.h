// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/describe.h - tasks and services as people are told of them.
 *
 * Role     fills the answers' messages. Pure: of the state and what agents.h says of
 *          acknowledgements. Pointers into the state are borrowed, the rest is in the arena: pack
 *          before the next apply.
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_DESCRIBE_H
#define ORLOP_SCHEDULER_DESCRIBE_H

#include <errno.h>

#include "api.pb-c.h"
#include "proto/bus/bus.h"
#include "proto/tenant.h"
#include "scheduler/plan/gate.h"
#include "scheduler/state/state.h"

struct describe {
    const struct state *s;
    struct cluster *cluster;     /* NULL: nothing is told of copies of images */
    const struct agents *agents; /* NULL: nothing is told of their firewalls */
    uint64_t acked_idx;
    int64_t now_ms;      /* as entries have it */
    bool without_values; /* blank.h */
    bool last_good;      /* AppStatusRequest.last_good */
    struct arena arena;
    const struct spec_service
        *waiting_def; /* what the last PENDING task was told is for all of its spec */
    struct err waiting;
    const struct spec_service *open_def; /* the last one whose gate was open */
    struct gate_memo gates;
    size_t repeated_bytes; /* describe_repeats */
    size_t search_steps;   /* describe_may_search */
};

enum { DESCRIBE_BUDGET_BYTES = 64 << 20, DESCRIBE_SEARCH_STEPS = 2 << 20 };

struct sched;
/* End it with arena_fini. */
void describe_init(struct describe *d, struct sched *s);

/* A task repeats so much of its definition. False: all together are more than an answer has room for, and just to measure
 * that one would keep the loop. */
static inline bool describe_repeats(struct describe *d, size_t bytes) {
    d->repeated_bytes += bytes;
    return d->repeated_bytes <= BUS_FRAME_MAX;
}

/* To say where T can run may take a look at each node and each task, and a tenant chooses for how many that is asked. False:
 * this answer, whose count is *STEPS, has had its part. */
static inline bool describe_may_search(const struct task *t, size_t *steps) {
    const struct app *a = t->service->app;
    if (!tenant_len(a->name)) return true;
    if (*steps >= DESCRIBE_SEARCH_STEPS) return false;
    *steps += map_len(&a->state->nodes) + map_len(&a->state->tasks);
    return true;
}

/* Why something has returned NULL. */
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

/* NULL: describe_fail. */
Orlop__TaskInfo *describe_task(struct describe *d, const struct task *t);
/* TASKS: with those it has (ended ones too). */
Orlop__ServiceStatus *describe_service(struct describe *d, const struct service *svc, bool tasks);
/* What went wrong with its update, and what runs now; "" = nothing did. */
char *describe_update(struct describe *d, const struct service *svc);
/* A sentence; NULL: that TCP port of NODE is open, as far as is known. */
char *describe_closed_port(struct describe *d, const char *node, uint32_t port);
/* Add a sentence to NOTES for each published port that is closed to other machines; there is room for
 * as many as it has. False: no memory. */
bool describe_closed_ports(struct describe *d, const struct service *svc, char **notes,
                           size_t *n_notes);
/* The same for each that is a program's on some machine. */
bool describe_taken_ports(struct describe *d, const struct service *svc, char **notes,
                          size_t *n_notes);

/* Why a task is not running well, as one sentence; "" = it is. In ERR's text. */
void describe_trouble(struct describe *d, const struct task *t, struct err *ret);
char *describe_printf(struct describe *d, const char *fmt, ...)
    printf_like(2, 3); /* in the arena */

#endif
