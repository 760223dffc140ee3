// SPDX-License-Identifier: Apache-2.0
#include "template_steps.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "warm.h"

#define STEP_BASE "base" /* E2B's names for what precedes and follows the recipe's steps */
#define STEP_FINALIZE "finalize"

static Orlop__Sandbox__Helper wanted_helper(const Orlop__SandboxTemplate *t) {
    if (*t->error) return ORLOP__SANDBOX__HELPER__NO_HELPER;
    if (t->stage == TEMPLATE_STAGE(RUNNING_STEPS)) return SANDBOX_BUILDER;
    return t->warming ? SANDBOX_WARMER : ORLOP__SANDBOX__HELPER__NO_HELPER;
}

bool template_wants_helper(const struct state *s, const Orlop__Sandbox *helper) {
    const Orlop__SandboxTemplate *t = map_get(&s->sandbox_templates, helper->id);
    return t && wanted_helper(t) == helper->helper;
}

struct template_capture template_capture_of(const Orlop__SandboxTemplate *t) {
    if (t->warming) return (struct template_capture){t->id, t->warming->snapshot, true};
    if (!t->capturing) return (struct template_capture){"", "", false};
    if (t->stage) return (struct template_capture){t->id, t->snapshot, false};
    return (struct template_capture){t->source, t->snapshot, !t->without_memory};
}

void template_plan_next_stage(struct sandbox_plan *p) {
    Orlop__SandboxTemplate *t = &p->template;
    if (t->stage < TEMPLATE_STAGE(RUNNING_STEPS) && t->recipe) {
        t->stage = TEMPLATE_STAGE(RUNNING_STEPS);
    } else if (t->stage < TEMPLATE_STAGE(WARMING) && warm_is_wanted(t)) {
        t->stage = TEMPLATE_STAGE(WARMING);
    } else {
        t->stage = TEMPLATE_STAGE(NO_BUILD);
        t->capturing = false;
        t->expires_unix_ms = 0;
    }
}

/* A complete template only lacks its warm memory afterwards. STEP may be NULL. */
static enum lifecycle_step plan_failure(struct sandbox_plan *p, const Orlop__SandboxTemplate *t,
                                        const char *error, const char *step) {
    plan_init_sandbox(p, p->state, p->arena, p->now_ms);
    if (!t->capturing) {
        warm_plan_later(p, t, error);
        return LIFECYCLE_CHANGE;
    }

    Orlop__SandboxTemplate *next = plan_edit_template(p, t);
    next->error = plan_strdup(p, *error ? error : "the guest has given no reason");
    next->expires_unix_ms =
        p->now_ms + (t->stage ? TEMPLATE_RESULT_KEPT_MS : LIFECYCLE_ERROR_KEPT_MS);
    if (!t->stage) return LIFECYCLE_CHANGE;

    const bool has_disk = t->stage == TEMPLATE_STAGE(WARMING) || *t->snapshot;
    next->failed_step = plan_strdup(p, !str_empty(step) ? step
                                       : has_disk       ? STEP_FINALIZE
                                                        : STEP_BASE);
    next->snapshot = plan_strdup(p, "");
    next->warming = NULL;
    return LIFECYCLE_CHANGE;
}

/* --- helpers --- */

static int find_helper_origin(const struct state *s, const Orlop__SandboxTemplate *t,
                              struct run_origin *ret, struct err *why) {
    const Orlop__SandboxTemplate *base = map_get(&s->sandbox_templates, t->base_template);
    if (t->warming)
        *ret =
            (struct run_origin){.snapshot = t->snapshot, .node = state_node(s, t->warming->node)};
    else if (*t->base_template && !base)
        return err_say(why, -ENOENT, "its base template was removed or replaced");
    else
        *ret = (struct run_origin){.snapshot = base ? base->snapshot : ""};
    return 0;
}

static int plan_helper(struct sandbox_plan *p, const Orlop__SandboxTemplate *t, struct err *why) {
    struct run_origin from;
    Orlop__Sandbox *m = run_plan_sandbox_of(p, t, t->id);
    m->helper = wanted_helper(t);
    m->timeout_ms = UINT64_C(2) * TEMPLATE_BUILD_MS;
    m->program = arena_copy(p->arena, &t->program->base);
    m->settings = pb_new(p->arena, sandbox_settings);
    if (!m->program || !m->settings) return err_say(why, -ENOMEM, "out of memory");

    m->settings->private_ports = true; /* its ID is no secret */
    if (m->helper == SANDBOX_BUILDER) m->program->start = m->program->ready = plan_strdup(p, "");
    const int r = find_helper_origin(p->state, t, &from, why);
    return r < 0 ? r : run_plan_start(p, from, why);
}

/* Starts T's helper. Returns false once that runs; otherwise *RET is the step to take. */
static bool awaits_helper(struct sandbox_plan *p, const Orlop__SandboxTemplate *t,
                          enum lifecycle_step *ret) {
    const Orlop__Sandbox *m = map_get(&p->state->sandboxes, t->id);
    struct err why = {0};
    *ret = LIFECYCLE_WAIT;
    if (!m) {
        *ret = plan_helper(p, t, &why) < 0 ? plan_failure(p, t, why.text, NULL) : LIFECYCLE_CHANGE;
        return true;
    }
    if (m->helper != wanted_helper(t)) return true; /* that of the previous stage */

    const bool has_stopped =
        m->phase == SANDBOX_REMOVING || (m->phase == SANDBOX_PAUSED && !m->moving);
    if (has_stopped && *m->error) *ret = plan_failure(p, t, m->error, NULL);
    if (m->phase != SANDBOX_RUNNING) return true;

    const struct task *task = lifecycle_running_task(p->state, m, &why);
    if (task && !task->status.restarts && !task->older) return false;
    *ret = plan_failure(
        p, t, task ? "its micro-VM has crashed, or its node has restarted" : why.text, NULL);
    return true;
}

/* --- stages --- */

static enum lifecycle_step next_step_of_recipe(struct sandbox_plan *p,
                                               const Orlop__SandboxTemplate *t,
                                               struct job_result job) {
    char name[SANDBOX_SNAPSHOT_NAME_MAX];
    if (job.state == JOB_PENDING) return LIFECYCLE_FOLLOW_JOB;
    if (job.state == JOB_FAILED) return plan_failure(p, t, job.error, job.step);
    plan_edit_template(p, t)->snapshot =
        plan_strdup(p, sandbox_snapshot_name(p->state, t->id, "-disk", name));
    return LIFECYCLE_CHANGE;
}

static bool is_active(const struct node *n) {
    return n && n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE;
}

/* Steps: start the helper; for a builder, run the recipe; take the snapshot; end the stage. */
static enum lifecycle_step next_step_with_helper(struct sandbox_plan *p,
                                                 const Orlop__SandboxTemplate *t,
                                                 const struct step_facts *facts) {
    const char *snapshot = template_capture_of(t).name;
    enum lifecycle_step step;
    if (sandbox_find_snapshot(p->state, t->tenant, snapshot)) {
        (void) plan_edit_template(p, t);
        if (t->warming) warm_plan_success(p, t);
        if (t->capturing) template_plan_next_stage(p);
        return LIFECYCLE_CHANGE;
    }
    if (t->warming && !is_active(state_node(p->state, t->warming->node))) {
        plan_edit_template(p, t)->warming = NULL; /* another node gets the job */
        return LIFECYCLE_CHANGE;
    }

    if (awaits_helper(p, t, &step)) return step;
    if (!*snapshot) return next_step_of_recipe(p, t, facts->job);
    return facts->capture_error ? plan_failure(p, t, facts->capture_error, NULL)
                                : LIFECYCLE_CAPTURE;
}

static enum lifecycle_step next_step_of_snapshot(struct sandbox_plan *p,
                                                 const Orlop__SandboxTemplate *t,
                                                 const char *capture_error) {
    struct err why = {0};
    if (sandbox_find_snapshot(p->state, t->tenant, t->snapshot)) {
        plan_edit_template(p, t)->capturing = false;
        return LIFECYCLE_CHANGE;
    }
    const Orlop__Sandbox *source = sandbox_lookup(p->state, t->tenant, t->source, &why);
    if (source && source->phase == SANDBOX_PAUSED)
        (void) err_say(&why, -EBUSY, "sandbox %s was paused meanwhile", source->id);
    else if (source && !capture_error && lifecycle_running_task(p->state, source, &why))
        return LIFECYCLE_CAPTURE;
    return plan_failure(p, t, capture_error ? capture_error : why.text, NULL);
}

static enum lifecycle_step plan_expiry(struct sandbox_plan *p, const Orlop__SandboxTemplate *t) {
    if (t->stage >= TEMPLATE_STAGE(RUNNING_STEPS) && !*t->error)
        return plan_failure(p, t, "the build has not finished within an hour", NULL);
    (void) plan_edit_template(p, t);
    p->change.remove = true;
    return LIFECYCLE_CHANGE;
}

enum lifecycle_step template_next_step(struct sandbox_plan *p, const Orlop__SandboxTemplate *t,
                                       const struct step_facts *facts) {
    struct err why = {0};
    if (t->expires_unix_ms && p->now_ms >= t->expires_unix_ms) return plan_expiry(p, t);
    if (wanted_helper(t)) return next_step_with_helper(p, t, facts);
    if (!t->capturing || *t->error) return LIFECYCLE_WAIT;
    if (!t->stage) return next_step_of_snapshot(p, t, facts->capture_error);

    /* The builder must have released its room first. */
    if (t->stage != TEMPLATE_STAGE(WARMING) || map_get(&p->state->sandboxes, t->id))
        return LIFECYCLE_WAIT;
    return warm_plan_beginning(p, t, &why) < 0 ? plan_failure(p, t, why.text, NULL)
                                               : LIFECYCLE_CHANGE;
}

enum lifecycle_step template_next_idle_step(struct sandbox_plan *p, const Orlop__SandboxTemplate *t,
                                            bool may_warm) {
    struct err why = {0};
    if (t->capturing || t->warming || !warm_is_wanted(t)) return LIFECYCLE_WAIT;
    if (warm_plan_dropping_unused(p, t)) return LIFECYCLE_CHANGE;
    if (!may_warm || p->now_ms < t->warm_after_unix_ms || map_get(&p->state->sandboxes, t->id) ||
        sandbox_check_template(p->state, t, NULL) < 0)
        return LIFECYCLE_WAIT;

    const int r = warm_plan_beginning(p, t, &why);
    if (r == -EALREADY) return LIFECYCLE_WAIT;
    return r < 0 ? plan_failure(p, t, why.text, NULL) : LIFECYCLE_CHANGE;
}
