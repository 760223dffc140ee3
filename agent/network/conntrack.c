// SPDX-License-Identifier: Apache-2.0
#include "agent/network/conntrack.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/timer.h"
#include "proto/base/vec.h"
#include "proto/model/tenant.h"

struct wish { /* one address of a task; those of a drain check lie side by side */
    char task[TASK_ID_MAX];
    uint32_t address;
    enum net_forget forget;
    bool check;
};

struct wishes {
    struct wish *v;
    size_t n, cap;
    bool counts; /* one is a drain check */
};

struct conntrack_queue {
    struct core *core;
    struct net_thread *kernel;
    struct wishes wishes, patient; /* the latter: tenants' drain checks */
    struct timer timer;
    int64_t patient_ms; /* not before */
    int64_t next_ms;    /* not before: the last walk took its share of the network's thread */

    /* A walk, until `walked`. */
    struct net_thread_job job;
    struct wishes asked;
    struct net_connections *found;
    size_t n_found;
    int64_t took_ms;
};

static void on_timer(void *ctx);

static void arm(struct conntrack_queue *c) {
    if (c->found || (!c->wishes.n && !c->patient.n)) return;
    int64_t due_ms = c->wishes.n || c->patient_ms < c->next_ms ? c->next_ms : c->patient_ms;
    timer_start(&c->timer, c->core->loop, due_ms - clock_mono_ms(), on_timer, c);
}

static void put(struct wishes *w, const struct wish *wish) {
    if (vec_push(w, *wish) < 0) core_fatal("out of memory", -ENOMEM);
    w->counts |= wish->check;
}

static void add(struct conntrack_queue *c, const Orlop__TaskSpec *task, enum net_forget forget,
                bool check) {
    for (size_t i = 0; i < task->n_addresses; i++) {
        struct wish new = {
            .address = task->addresses[i]->address, .forget = forget, .check = check};
        snprintf(new.task, sizeof new.task, "%s", task->task);
        put(check && tenant_of(task->app).set ? &c->patient : &c->wishes, &new);
    }
    arm(c);
}

void conntrack_queue_flush(struct conntrack_queue *c, const Orlop__TaskSpec *task,
                           enum net_forget what) {
    add(c, task, what, false);
}

void conntrack_queue_drain_check(struct conntrack_queue *c, const Orlop__TaskSpec *task) {
    if (task->n_addresses == 0) {
        core_task_event(c->core, REC_EV_DRAINED, task->task);
        return;
    }
    add(c, task, NET_FORGET_NOTHING, true);
}

/* ---- the walk ---- */

static int by_address(const void *a, const void *b) {
    uint32_t x = ((const struct net_connections *) a)->address;
    uint32_t y = ((const struct net_connections *) b)->address;
    return (x > y) - (x < y);
}

/* Each address once, with the most that is to be forgotten of it. */
static size_t unite(struct net_connections *v, const struct wishes *w) {
    for (size_t i = 0; i < w->n; i++)
        v[i] = (struct net_connections){.address = w->v[i].address, .forget = w->v[i].forget};
    qsort(v, w->n, sizeof *v, by_address);
    size_t n = 0;
    for (size_t i = 0; i < w->n; i++) {
        if (n == 0 || v[n - 1].address != v[i].address)
            v[n++] = v[i];
        else if (v[n - 1].forget < v[i].forget)
            v[n - 1].forget = v[i].forget;
    }
    return n;
}

static int open_connections(const struct net_connections *v, size_t n, uint32_t address) {
    struct net_connections key = {.address = address};
    const struct net_connections *found = bsearch(&key, v, n, sizeof *v, by_address);
    return found ? found->open : 0;
}

/* Each once: it has asked again and again while it waited, and an event is a look at all tasks. */
static void tell_drained(struct conntrack_queue *c, const struct wishes *w,
                         const struct net_connections *v, size_t n) {
    struct map told = {0};
    for (size_t i = 0, after; i < w->n; i = after) {
        const struct wish *first = &w->v[i];
        int open = 0;
        for (after = i; after < w->n && str_eq(w->v[after].task, first->task) &&
                        w->v[after].check == first->check;
             after++)
            open += open_connections(v, n, w->v[after].address);
        if (!first->check || open || map_get(&told, first->task)) continue;
        (void) !map_set(&told, first->task, c); /* else it may be told again */
        core_task_event(c->core, REC_EV_DRAINED, first->task);
    }
    map_fini(&told);
}

static void walk(struct net_thread_job *j, struct net *net) {
    struct conntrack_queue *c = container_of(j, struct conntrack_queue, job);
    struct err err = {0};
    int64_t began_ms = clock_mono_ms();
    if ((c->asked.counts ? net_connections : net_forget)(net, c->found, c->n_found, &err) < 0) {
        log_warn("conntrack.look", "addresses=%zu err=\"%s\" next=\"assume no connections\"",
                 c->n_found, err.text);
        for (size_t i = 0; i < c->n_found; i++) c->found[i].open = 0;
    }
    c->took_ms = clock_mono_ms() - began_ms;
}

static void walked(struct net_thread_job *j) {
    struct conntrack_queue *c = container_of(j, struct conntrack_queue, job);
    struct wishes w = c->asked; /* what is told may bring new ones */
    struct net_connections *found = c->found;
    c->asked = (struct wishes){0};
    c->found = NULL;
    c->next_ms = clock_mono_ms() + c->took_ms * CONNTRACK_QUEUE_REST;
    if (w.counts) {
        int64_t rest_ms = c->took_ms * CONNTRACK_QUEUE_TENANTS_REST;
        c->patient_ms =
            clock_mono_ms() +
            (rest_ms < CONNTRACK_QUEUE_TENANTS_MAX_MS ? rest_ms : CONNTRACK_QUEUE_TENANTS_MAX_MS);
    }
    arm(c);
    tell_drained(c, &w, found, c->n_found);
    mem_free(found);
    mem_free(w.v);
}

static void on_timer(void *ctx) {
    struct conntrack_queue *c = ctx;
    c->asked = c->wishes;
    c->wishes = (struct wishes){0};
    /* With nothing else to do the timer was theirs, even if it is a little early. */
    if (!c->asked.n || c->asked.counts || clock_mono_ms() >= c->patient_ms) {
        for (size_t i = 0; i < c->patient.n; i++) put(&c->asked, &c->patient.v[i]);
        c->patient.n = 0;
    }
    c->found = core_require_alloc(mem_array(c->asked.n, sizeof *c->found));
    c->n_found = unite(c->found, &c->asked);
    net_thread_queue(c->kernel, &c->job);
}

/* ---- */

int conntrack_queue_new(struct core *core, struct net_thread *kernel,
                        struct conntrack_queue **ret) {
    struct conntrack_queue *c = mem_zalloc(sizeof *c);
    if (!c) return -ENOMEM;
    *c = (struct conntrack_queue){
        .core = core, .kernel = kernel, .job = {.run = walk, .after = walked}};
    *ret = c;
    return 0;
}

void conntrack_queue_close(struct conntrack_queue *c) {
    if (!c) return;
    timer_stop(&c->timer);
    mem_free(c->wishes.v);
    mem_free(c->patient.v);
    mem_free(c);
}
