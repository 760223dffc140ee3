// SPDX-License-Identifier: Apache-2.0
#include "driver.h"

#include <stdio.h>

#include "captures.h"
#include "jobs.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/rows.h"
#include "template_steps.h"
#include "warm.h"

enum { BATCH_MAX = 64, SWEEP_ROWS = 512 };

struct sandbox_driver *sandbox_driver_of(const struct sched *s) {
    return feature_data(s, &sandboxes_feature);
}

static void poll_sandboxes(void *ctx);

/* --- changes --- */

struct batch {
    struct sandbox_driver *driver;
    const struct state *state;
    int64_t now_ms;
    struct arena arena;
    struct sandbox_plan plan;
    Orlop__Entry *entries[BATCH_MAX];
    size_t n;
};

/* A template and its helper have the same ID. */
bool sandbox_driver_claim_proposal(struct sched *s, const Orlop__SandboxChange *c) {
    struct map *proposed = &sandbox_driver_of(s)->proposed;
    char key[TENANT_FULL_MAX];
    if (c->sandbox)
        snprintf(key, sizeof key, "sandbox %s %ju", c->sandbox->id, (uintmax_t) c->sandbox->mod);
    else if (c->template_)
        snprintf(key, sizeof key, "template %s %ju", c->template_->id,
                 (uintmax_t) c->template_->mod);
    else
        snprintf(key, sizeof key, "network %s", c->network->tenant);
    return !map_get(proposed, key) && map_set(proposed, key, s) == 0;
}

static bool has_room(const struct batch *b) {
    return b->n < BATCH_MAX;
}

static struct sandbox_plan *new_plan(struct batch *b) {
    plan_init_sandbox(&b->plan, b->state, &b->arena, b->now_ms);
    return &b->plan;
}

static void add_planned_change(struct batch *b) {
    if (!has_room(b) || !sandbox_driver_claim_proposal(b->driver->sched, &b->plan.change)) return;
    Orlop__Entry *e = arena_alloc(&b->arena, sizeof *e);
    Orlop__SandboxChange *change = arena_copy(&b->arena, &b->plan.change.base);
    if (!e || !change || b->arena.exhausted) return;
    orlop__entry__init(e);
    e->what_case = ORLOP__ENTRY__WHAT_SANDBOX;
    e->sandbox = change;
    b->entries[b->n++] = e;
}

static void advance_sandbox(struct batch *b, const Orlop__Sandbox *m) {
    struct sandbox_driver *d = b->driver;
    const struct step_facts facts = {captures_error(d, m->snapshot), jobs_result(d, m)};
    if (*m->origin) copies_keep_origin(d->sched, m);
    if (*m->origin && warm_plan_unfit_node(new_plan(b), m)) add_planned_change(b);

    const enum lifecycle_step step = lifecycle_next(new_plan(b), m, &facts);
    if (step == LIFECYCLE_CHANGE) add_planned_change(b);
    if (step == LIFECYCLE_CAPTURE) captures_take(d, m, m->snapshot, !m->without_memory);
    if (step == LIFECYCLE_FOLLOW_JOB) jobs_follow(d, m);
}

static void advance_template(struct batch *b, const Orlop__SandboxTemplate *t) {
    struct sandbox_driver *d = b->driver;
    const struct template_capture capture = template_capture_of(t);
    const Orlop__Sandbox *m =
        *capture.sandbox ? map_get(&b->state->sandboxes, capture.sandbox) : NULL;
    const struct step_facts facts = {captures_error(d, capture.name), jobs_result(d, m)};

    const enum lifecycle_step step = template_next_step(new_plan(b), t, &facts);
    if (step == LIFECYCLE_CHANGE) add_planned_change(b);
    if (step == LIFECYCLE_CHANGE) copies_hurry(&d->copies, t->tenant, t->snapshot);
    if (step == LIFECYCLE_CAPTURE) captures_take(d, m, capture.name, capture.with_memory);
    if (step == LIFECYCLE_FOLLOW_JOB) jobs_follow(d, m);
}

/* --- finding the rows that may need a step --- */

static void advance_active_sandboxes(struct batch *b) {
    const Orlop__Sandbox *m;
    for (size_t i = 0; (m = sandbox_index_next_active(b->state, &i));) {
        const bool may_pause = m->phase == SANDBOX_PAUSING || m->phase == SANDBOX_STARTING;
        if (may_pause && map_set(&b->driver->settling, m->id, b->driver) < 0)
            sched_die("out of memory");
        advance_sandbox(b, m);
    }
}

static void advance_settling_sandboxes(struct batch *b) {
    struct sandbox_driver *d = b->driver;
    const char *id;
    for (size_t i = 0; map_next(&d->settling, &i, &id, NULL);) {
        const Orlop__Sandbox *m = map_get(&b->state->sandboxes, id);
        if (m && (m->phase == SANDBOX_PAUSING || m->phase == SANDBOX_STARTING)) continue;

        const bool is_paused = m && m->phase == SANDBOX_PAUSED;
        if (is_paused) copies_hurry(&d->copies, m->tenant, m->snapshot);
        if (is_paused && !sandbox_app_is_gone(b->state, m))
            advance_sandbox(b, m);
        else
            map_del(&d->settling, id);
    }
}

static void advance_busy_templates(struct batch *b) {
    map_each (const Orlop__SandboxTemplate, t, &b->state->sandbox_templates)
        if (t->capturing || t->warming || t->expires_unix_ms) advance_template(b, t);
}

/* Finds those that have expired, and those that were settling under an earlier leader. */
static void sweep_paused_sandboxes(struct batch *b) {
    size_t *at = &b->driver->sandboxes_at;
    for (size_t n = 0; n < SWEEP_ROWS && has_room(b); n++) {
        const Orlop__Sandbox *m = map_next_value(&b->state->sandboxes, at);
        if (!m) {
            *at = 0;
            return;
        }
        if (m->phase == SANDBOX_PAUSED) advance_sandbox(b, m);
    }
}

static bool has_warmer_of_complete_template(const struct state *s) {
    map_each (const Orlop__SandboxTemplate, t, &s->sandbox_templates)
        if (t->warming && !t->capturing) return true;
    return false;
}

/* After an upgrade all templates are cold, so only one is warmed at a time. */
static void sweep_idle_templates(struct batch *b) {
    size_t *at = &b->driver->templates_at;
    bool may_warm = !has_warmer_of_complete_template(b->state);
    for (size_t n = 0; n < SWEEP_ROWS && has_room(b); n++) {
        const Orlop__SandboxTemplate *t = map_next_value(&b->state->sandbox_templates, at);
        if (!t) {
            *at = 0;
            return;
        }

        if (template_next_idle_step(new_plan(b), t, may_warm) != LIFECYCLE_CHANGE) continue;
        may_warm &= !b->plan.template.warming;
        add_planned_change(b);
    }
}

static void on_batch_applied(void *ctx, int status, uint64_t) {
    struct sandbox_driver *d = ctx;
    d->proposing = false;
    if (status == 0) sandbox_driver_poll_after(d, 0);
}

static void poll_sandboxes(void *ctx) {
    struct sandbox_driver *d = ctx;
    if (!d->sched->ready || d->sched->restoring || d->proposing) return;
    struct batch b = {.driver = d, .state = &d->sched->state, .now_ms = sched_now_ms(d->sched)};
    arena_init(&b.arena, SANDBOX_PLAN_BYTES);

    advance_active_sandboxes(&b);
    advance_settling_sandboxes(&b);
    advance_busy_templates(&b);
    if (d->sweep_is_due) {
        sweep_idle_templates(&b);
        sweep_paused_sandboxes(&b);
        captures_free_unused(d);
        jobs_free_unused(d);
        d->sweep_is_due = false;
    }

    d->proposing = b.n && sched_propose(d->sched, b.entries, b.n, on_batch_applied, d) == 0;
    arena_fini(&b.arena);
}

/* --- the loop --- */

int sandbox_driver_await(struct sandbox_wait *w, op_step *next) {
    list_add_tail(&sandbox_driver_of(w->op->sched)->waiting, &w->link);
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
    struct sandbox_driver *d = sandbox_driver_of(s);
    map_fini(&d->proposed);
    d->sweep_is_due = may_plan;
    resume_waiting_requests(d);
    archives_expire(&d->archives);
    build_logs_expire(&d->logs, &s->state, sched_now_ms(s));
    if (may_plan) copies_tick(&d->copies, s);
    if (s->ready) return;
    captures_free_unused(d);
    jobs_free_unused(d);
}

void sandbox_driver_start(struct sched *s) {
    struct sandbox_driver *d = sandbox_driver_of(s);
    *d = (struct sandbox_driver){
        .sched = s, .poll = poll_sandboxes, .waiter.turn = wake_on_state_change};
    list_init(&d->waiting);
    sched_add_waiter(s, &d->waiter);
}

void sandbox_driver_stop(struct sched *s) {
    timer_stop(&sandbox_driver_of(s)->timer);
}

void sandbox_driver_fini(struct sched *s) {
    struct sandbox_driver *d = sandbox_driver_of(s);
    rows_fini(&d->captures, mem_free);
    rows_fini(&d->jobs, mem_free);
    map_fini(&d->proposed);
    map_fini(&d->settling);
    archives_fini(&d->archives);
    build_logs_fini(&d->logs);
    copies_fini(&d->copies);
}
