// SPDX-License-Identifier: Apache-2.0
#include "consequences.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "rules.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/previews.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rollback/compose.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"

enum { PLAN_MAX = 48 };

static const struct app *deployed_app(const struct state *s, const char *name) {
    const struct app *a = state_app(s, name);
    return a && !a->removing ? a : NULL;
}

/* --- plans ----------------------------------------------------------------------------------- */

/* The instance tells an app from a removed one that had reached the same revision. */
static const char *format_plan(const struct state *s, const char *name, char buf[static PLAN_MAX]) {
    const struct app *a = deployed_app(s, name);
    snprintf(buf, PLAN_MAX, "%" PRIx64 "-%" PRIu64, a ? a->instance : 0, a ? state_revision(a) : 0);
    return buf;
}

const char *consequences_name_plan(const struct state *s, const char *name, struct arena *a) {
    char buf[PLAN_MAX];
    return arena_strdup(a, format_plan(s, name, buf));
}

int consequences_check_plan(const struct state *s, const char *name, const char *plan,
                            struct err *why) {
    char buf[PLAN_MAX];
    if (!*plan || str_eq(plan, format_plan(s, name, buf))) return 0;
    return err_say(why, -ESTALE,
                   "app %.64s has changed since this plan was made, so nothing was done; review "
                   "the new plan",
                   tenant_bare(name));
}

/* --- manifests ------------------------------------------------------------------------------- */

static void compare_count(const struct manifest_change *c, const struct service *svc,
                          const Orlop__Service *next) {
    const struct spec_service *now = c->before ? spec_find(c->before, next->name) : NULL;
    consequences__writers(svc, c->after, next, next->replicas, c->list);
    if (!svc || !now || now->def->replicas == next->replicas) return;

    if (!next->replicas) consequences__scaling_to_zero(svc, c->list);
    const Orlop__Origin *file = now->def->origin;
    const bool was_scaled = file && now->def->replicas != (file->has_replicas ? file->replicas : 1);
    if (was_scaled && now->def->replicas && !next->autoscale && !now->def->autoscale)
        consequence_add(c->list, CONSEQUENCE_NOTICE, next->name, NULL,
                        "%s was scaled to %u replicas, and now gets %u", next->name,
                        now->def->replicas, next->replicas);
}

static void compare_service(const struct manifest_change *c, const Orlop__Service *next) {
    const struct service *svc = c->app ? map_get(&c->app->services, next->name) : NULL;

    /* A restore replaces the data as well, so that matches its software and its replicas. */
    if (c->cause != SPEC_RESTORE) compare_count(c, svc, next);
    if (!c->before) return;

    struct manifest_change of_data = *c;
    of_data.before = rollback_current_spec(c->app, c->before, next->name);
    if (c->cause != SPEC_RESTORE) consequences__old_software(&of_data, next);
    consequences__moved_data(&of_data, next);
    consequences__old_secrets(c, next);

    /* A deployment states its variables and its access. Going back does not. */
    if (c->cause == SPEC_DEPLOY) return;
    consequences__old_variables(c, next);
    consequences__old_files(c, next);
    consequences__wider_access(c, next);
}

static void compare_services(const struct manifest_change *c, const struct strv *only) {
    for (size_t i = 0; i < c->after->n_services; i++)
        if (!only->n || strv_has(only, c->after->services[i]->name))
            compare_service(c, c->after->services[i]);
}

static void list_for_deployment(const struct state *s, const char *key,
                                const Orlop__AppApplyRequest *r, struct consequences *list) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    const struct app *a = deployed_app(s, key);
    struct spec *accepted = a ? release_pin_accepted(a) : NULL;
    Orlop__App merged;
    if ((a && !accepted) || apply_merge_manifest(a, r, &arena, &merged) < 0) {
        list->arena->exhausted = true;
        spec_unpin(accepted);
        return;
    }

    const struct manifest_change c = {.state = s,
                                      .app = a,
                                      .before = accepted,
                                      .after = &merged,
                                      .cause = r->rollback_to ? SPEC_ROLLBACK : SPEC_DEPLOY,
                                      .list = list};
    if (a && c.cause == SPEC_DEPLOY) consequences__other_project(&c, r);

    /* A preview has only copies, and its first manifest is a placeholder. */
    if (!state_preview(s, key)) {
        compare_services(&c, &(struct strv){.v = r->only, .n = r->n_only});
        if (!a) consequences__volumes_of_removed_app(&c, key);
        consequences__volumes_of_other_apps(&c);
    }
    spec_unpin(accepted);
}

void consequences_of_restore(const struct app *a, const Orlop__App *manifest,
                             const struct strv *only, struct consequences *list) {
    struct spec *accepted = release_pin_accepted(a);
    const struct manifest_change c = {.state = a->state,
                                      .app = a,
                                      .before = accepted,
                                      .after = manifest,
                                      .cause = SPEC_RESTORE,
                                      .list = list};
    if (accepted)
        compare_services(&c, only);
    else
        list->arena->exhausted = true;
    spec_unpin(accepted);
}

/* --- containers ------------------------------------------------------------------------------ */

static void list_for_scaling(const struct app *a, const Orlop__AppScaleRequest *r,
                             struct consequences *list) {
    for (size_t i = 0; a && i < r->n_services; i++) {
        const struct spec_service *def = spec_find(a->spec, r->services[i]->service);
        const struct service *svc = def ? map_get(&a->services, def->def->name) : NULL;
        if (!svc) continue;
        if (!state_preview(a->state, a->name))
            consequences__writers(svc, a->spec->app, def->def, r->services[i]->replicas, list);
        if (!r->services[i]->replicas) consequences__scaling_to_zero(svc, list);
    }
}

static bool is_named(const struct task *t, const struct strv *names) {
    char name[STATE_NAME_MAX];
    return strv_has(names, t->service->name) || strv_has(names, state_task_name(t, name));
}

/* NAMES lists services and containers; NULL: the whole app is removed. */
static void list_for_removal(const struct app *a, const struct strv *names,
                             struct consequences *list) {
    map_each_while (a, const struct service, svc, &a->services)
        list_each_entry (const struct task, t, &svc->tasks, service_link)
            if (!names || is_named(t, names)) consequences__removed_container(t, list);
}

/* --- writes ---------------------------------------------------------------------------------- */

/* Returns the app that the write changes, or NULL. */
static const char *list_by_type(const struct state *s, Orlop__Entry__WhatCase what,
                                const void *request, char key[static TENANT_FULL_MAX],
                                struct consequences *list) {
    if (what == ORLOP__ENTRY__WHAT_APP_APPLY) {
        const Orlop__AppApplyRequest *r = request;
        const char *name = state_app_key(s, r->app, key);
        list_for_deployment(s, name, r, list);
        /* An administrator has approved this commit, after a rejection that listed all of this. */
        if (r->commit && !r->restricted) consequences_allow_all(list);
        return name;
    }
    if (what == ORLOP__ENTRY__WHAT_APP_SCALE) {
        const Orlop__AppScaleRequest *r = request;
        list_for_scaling(deployed_app(s, r->app), r, list);
        return r->app;
    }
    if (what == ORLOP__ENTRY__WHAT_APP_REMOVE) {
        const Orlop__AppRemoveRequest *r = request;
        if (!r->volumes) list_for_removal(deployed_app(s, r->app), NULL, list);
        consequences__removal_by_other_project(deployed_app(s, r->app), r, list);
        return r->app;
    }
    if (what == ORLOP__ENTRY__WHAT_APP_LIFE) {
        const Orlop__AppLifeRequest *r = request;
        if (r->verb == ORLOP__LIFE_VERB__LIFE_REMOVE && !r->volumes)
            list_for_removal(deployed_app(s, r->app),
                             &(struct strv){.v = r->names, .n = r->n_names}, list);
        return r->app;
    }
    if (what == ORLOP__ENTRY__WHAT_SWAP_BEGIN) {
        const Orlop__SwapBeginRequest *r = request;
        return r->swap ? r->swap->app : NULL;
    }
    if (what == ORLOP__ENTRY__WHAT_NODE_MODE) {
        const Orlop__NodeModeRequest *r = request;
        if (r->mode == ORLOP__NODE_MODE__NODE_DRAINING)
            consequences__node_leaves(state_node(s, r->node), false, list);
    }
    if (what == ORLOP__ENTRY__WHAT_NODE_REMOVE) {
        const Orlop__NodeRemoveRequest *r = request;
        consequences__node_leaves(state_node(s, r->node), true, list);
    }
    return NULL;
}

static bool is_forced(Orlop__Entry__WhatCase what, const void *request) {
    return what == ORLOP__ENTRY__WHAT_NODE_REMOVE &&
           ((const Orlop__NodeRemoveRequest *) request)->force;
}

int consequences_of_write(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                          struct consequences *list, struct err *why) {
    static const Orlop__Consent none = ORLOP__CONSENT__INIT;
    char key[TENANT_FULL_MAX];
    Orlop__Consent *const *field = consent_field(request);
    if (!field) return 0;
    const Orlop__Consent *consent = *field ? *field : &none;

    const char *app = list_by_type(s, what, request, key, list);
    STATE_FEATURES_NOTIFY(list_consequences, s, what, request, list);
    if (app) list->plan = consequences_name_plan(s, app, list->arena);
    if (list->arena->exhausted) return err_say(why, -ENOMEM, "out of memory");

    if (is_forced(what, request)) consequences_allow_all(list);
    for (size_t i = 0; i < consent->n_allow; i++) {
        if (consent_check_allow(consent->allow[i], why) < 0) return -EINVAL;
        consequences_allow(list, consent->allow[i]);
    }
    return app ? consequences_check_plan(s, app, consent->plan, why) : 0;
}
