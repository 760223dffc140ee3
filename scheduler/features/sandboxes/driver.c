// SPDX-License-Identifier: Apache-2.0
#include "driver.h"

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/snapshots/create.h"
#include "scheduler/features/snapshots/replication.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/temporary.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/rows.h"

enum { BATCH_MAX = 64, COPIES_AT_ONCE = 4, CAPTURE_RETRY_MS = 100, CAPTURE_PATIENCE_MS = 120000 };

/* The attempts to take one snapshot. */
struct capture {
    struct sandbox_driver *driver;
    bool running, wanted; /* WANTED: its result was polled since the last tick */
    int64_t first_ms, retry_ms;
    struct err failure; /* set once retries have ended */
};

static struct sandbox_driver *driver_of(const struct sched *s) {
    return feature_data(s, &sandboxes_feature);
}

static void poll_sandboxes(void *ctx);

static void poll_after(struct sandbox_driver *d, int64_t ms) {
    if (!timer_active(&d->timer)) timer_start(&d->timer, d->sched->loop, ms, poll_sandboxes, d);
}

bool sandbox_node_has_acked(const struct sched *s, const Orlop__Sandbox *m, const struct task *t) {
    return agents_info_of(s->agents, t->node->name).acked_idx >= m->mod;
}

/* --- snapshots --- */

static void on_capture_ended(void *ctx, const struct err *result) {
    struct capture *c = ctx;
    c->running = false;
    c->retry_ms = clock_mono_ms() + CAPTURE_RETRY_MS;
    if (!snapshots_is_transient(result->code) || c->retry_ms - c->first_ms > CAPTURE_PATIENCE_MS)
        c->failure = *result;
    if (c->driver->sched->ready) poll_after(c->driver, CAPTURE_RETRY_MS);
}

static const char *capture_error(const struct sandbox_driver *d, const char *snapshot) {
    struct capture *c = *snapshot ? map_get(&d->captures, snapshot) : NULL;
    if (c) c->wanted = true;
    return c && c->failure.code ? c->failure.text : NULL;
}

/* The node must know of a pause first, to keep the guest frozen afterwards. */
static void start_sandbox_snapshot(struct sandbox_driver *d, const Orlop__Sandbox *m,
                                   const char *name, bool with_memory) {
    const struct state *s = &d->sched->state;
    const int64_t now_ms = clock_mono_ms();
    struct capture *c = map_get(&d->captures, name);
    if (!c) {
        if (!(c = mem_alloc(sizeof *c)) || map_set(&d->captures, name, c) < 0)
            sched_die("out of memory");
        *c = (struct capture){.driver = d, .wanted = true, .first_ms = now_ms};
    }
    if (c->running) return;
    if (now_ms < c->retry_ms ||
        (m->phase == SANDBOX_PAUSING && !sandbox_node_has_acked(d->sched, m, sandbox_task(s, m)))) {
        poll_after(d, SANDBOX_ACK_POLL_MS);
        return;
    }
    c->running = true;
    create_snapshot(
        snapshots_of(d->sched),
        &(struct create_order){.app = sandbox_app(s, m),
                               .select = SELECT_SANDBOX | (with_memory ? SELECT_MEMORY : 0U),
                               .name = name,
                               .id = str_hash(name, strlen(name)) | 1,
                               .ended = on_capture_ended,
                               .ctx = c});
}

static void free_unused_captures(struct sandbox_driver *d) {
    const char *name;
    void *value;
    for (size_t i = 0; map_next(&d->captures, &i, &name, &value);) {
        struct capture *c = value;
        const bool keep = c->running || c->wanted;
        c->wanted = false;
        if (keep) continue;
        map_del(&d->captures, name);
        mem_free(c);
    }
}

static bool is_active(const struct node *n) {
    return n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE;
}

/* A drained node may be switched off, so its snapshots need a copy. NULL: M needs none, or no node can take it. */
static const struct node *pick_drain_copy_node(const struct state *s, const Orlop__Snap *m) {
    const struct node *holder = snap_live_node_with_all_parts(s, m), *target = NULL;
    void *value;
    if (!holder || holder->mode != ORLOP__NODE_MODE__NODE_DRAINING) return NULL;
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &value);) {
        const struct node *n = value;
        if (!is_active(n)) continue;
        if (snap_has_copy(s, m, n->name)) return NULL;
        if (!target || (!*target->inventory->microvms && *n->inventory->microvms)) target = n;
    }
    return target;
}

uint32_t sandbox_driver_count_drain_copies(const struct sched *s, const struct node *n) {
    const Orlop__Snap *m;
    uint32_t pending = 0;
    for (size_t i = 0; (m = snaps_next_in(&s->state, SNAPS_OF_SANDBOXES, &i));)
        pending += pick_drain_copy_node(&s->state, m) && snap_is_on(&s->state, m, n->name);
    return pending;
}

/* A capture can finish after its sandbox or template has abandoned it, which leaves an unowned snapshot. */
static void prune_and_evacuate_snapshots(struct sandbox_driver *d) {
    const struct state *s = &d->sched->state;
    const Orlop__Snap *m;
    unsigned copying = 0;
    for (size_t i = 0; (m = snaps_next_in(s, SNAPS_OF_SANDBOXES, &i));) {
        const struct node *target = copying < COPIES_AT_ONCE ? pick_drain_copy_node(s, m) : NULL;
        if (!sandbox_snapshot_is_owned(s, m)) {
            temporary_propose_snapshot_removal(d->sched, m);
        } else if (target) {
            (void) replication_start_if_needed(snapshots_of(d->sched), m, target->name);
            copying++;
        }
    }
}

/* --- changes --- */

struct batch {
    struct sandbox_driver *driver;
    struct arena arena;
    struct sandbox_plan plan;
    Orlop__Entry *entries[BATCH_MAX];
    size_t n;
};

bool sandbox_driver_claim_proposal(struct sched *s, const char *id, uint64_t mod) {
    struct map *proposed = &driver_of(s)->proposed;
    void *const mark = (void *) (uintptr_t) mod; /* NOLINT(performance-no-int-to-ptr) */
    return map_get(proposed, id) != mark && map_set(proposed, id, mark) == 0;
}

static void add_change(struct batch *b, const char *id, uint64_t mod) {
    if (!sandbox_driver_claim_proposal(b->driver->sched, id, mod)) return;
    Orlop__Entry *e = arena_alloc(&b->arena, sizeof *e);
    Orlop__SandboxChange *change = arena_copy(&b->arena, &b->plan.change.base);
    if (!e || !change || b->arena.exhausted) return;
    orlop__entry__init(e);
    e->what_case = ORLOP__ENTRY__WHAT_SANDBOX;
    e->sandbox = change;
    b->entries[b->n++] = e;
}

static void advance_sandbox(struct batch *b, const Orlop__Sandbox *m) {
    const enum lifecycle_step step =
        lifecycle_next(&b->plan, m, capture_error(b->driver, m->snapshot));
    if (step == LIFECYCLE_CHANGE) add_change(b, m->id, m->mod);
    if (step == LIFECYCLE_CAPTURE)
        start_sandbox_snapshot(b->driver, m, m->snapshot, !m->without_memory);
}

static void advance_template(struct batch *b, const Orlop__SandboxTemplate *t) {
    const enum lifecycle_step step =
        lifecycle_next_of_template(&b->plan, t, capture_error(b->driver, t->snapshot));
    if (step == LIFECYCLE_CHANGE) add_change(b, t->id, t->mod);
    if (step == LIFECYCLE_CAPTURE)
        start_sandbox_snapshot(b->driver, map_get(&b->plan.state->sandboxes, t->source),
                               t->snapshot, true);
}

static void on_batch_applied(void *ctx, int status, uint64_t idx) {
    struct sandbox_driver *d = ctx;
    (void) idx;
    d->proposing = false;
    if (status == 0 && d->sched->ready) poll_after(d, 0);
}

static void poll_sandboxes(void *ctx) {
    struct sandbox_driver *d = ctx;
    const struct state *s = &d->sched->state;
    struct batch b = {.driver = d};
    const void *row;
    if (!d->sched->ready || d->sched->restoring || d->proposing) return;
    const int64_t now_ms = sched_now_ms(d->sched);
    arena_init(&b.arena, SANDBOX_PLAN_BYTES);
    for (size_t i = 0; b.n < BATCH_MAX && (row = rows_next(&s->sandboxes, &i));) {
        plan_init_sandbox(&b.plan, s, &b.arena, now_ms);
        advance_sandbox(&b, row);
    }
    for (size_t i = 0; b.n < BATCH_MAX && (row = rows_next(&s->sandbox_templates, &i));) {
        plan_init_sandbox(&b.plan, s, &b.arena, now_ms);
        advance_template(&b, row);
    }
    d->proposing = b.n && sched_propose(d->sched, b.entries, b.n, on_batch_applied, d) == 0;
    arena_fini(&b.arena);
}

/* --- the loop --- */

int sandbox_driver_await(struct sandbox_wait *w, op_step *next) {
    list_add_tail(&driver_of(w->op->sched)->waiting, &w->link);
    return op_await(w->op, next);
}

static void resume_waiting_requests(struct sandbox_driver *d) {
    list_each_safe (it, &d->waiting) {
        list_del(it);
        op_resume(list_entry(it, struct sandbox_wait, link)->op, &(struct err){0});
    }
    poll_sandboxes(d);
}

static void wake_on_state_change(struct sched_waiter *w) {
    struct sandbox_driver *d = container_of(w, struct sandbox_driver, waiter);
    if (d->seen_idx == d->sched->state.applied_idx) return;
    d->seen_idx = d->sched->state.applied_idx;
    resume_waiting_requests(d);
}

void sandbox_driver_tick(struct sched *s, bool may_plan) {
    struct sandbox_driver *d = driver_of(s);
    map_fini(&d->proposed);
    resume_waiting_requests(d);
    if (!d->proposing) free_unused_captures(d);
    if (may_plan) prune_and_evacuate_snapshots(d);
}

void sandbox_driver_start(struct sched *s) {
    struct sandbox_driver *d = driver_of(s);
    *d = (struct sandbox_driver){.sched = s, .waiter.turn = wake_on_state_change};
    list_init(&d->waiting);
    sched_add_waiter(s, &d->waiter);
}

void sandbox_driver_stop(struct sched *s) {
    timer_stop(&driver_of(s)->timer);
}

void sandbox_driver_fini(struct sched *s) {
    struct sandbox_driver *d = driver_of(s);
    void *capture;
    for (size_t i = 0; map_next(&d->captures, &i, NULL, &capture);) mem_free(capture);
    map_fini(&d->captures);
    map_fini(&d->proposed);
}
