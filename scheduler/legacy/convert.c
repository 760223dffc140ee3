// SPDX-License-Identifier: Apache-2.0
/* The one conversion to the stored release. It replaces no container: an unfinished update continues as a candidate,
 * and a failed one becomes a failed candidate, which the planner then drops. */
#include "accepted.h"
#include "proto/base/mem.h"
#include "proto/validate/check.h"
#include "scheduler/state/apply/apply_internal.h"
#include "scheduler/state/apply/install.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/candidate.h"
#include "scheduler/state/release/content_versions.h"
#include "scheduler/state/release/interim.h"
#include "versions.h"
#include <errno.h>
#include <string.h>

static bool is_unfinished(const struct app *a) {
    map_each (struct service, svc, &a->services)
        if (accepted_has_candidate(svc)) return true;
    return a->spec->requested != NULL;
}

/* The combined manifest has one value for each secret. Each service gets back the one that it was deployed with. */
static int restore_secret_versions(const struct app *a, const struct spec *combined,
                                   struct spec **ret) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    struct draft d;
    draft_init(&d, combined->app, &arena);

    const char *name;
    void *def;
    for (size_t i = 0; map_next(&d.services, &i, &name, &def);) {
        const struct service *svc = map_get(&a->services, name);
        if (!svc || svc->removed) continue;
        const struct spec *from = accepted_spec_before_migration(svc);
        content_versions_use_for_mounts(&d, from ? from : accepted_spec_of(svc), def);
    }

    Orlop__App app;
    int r = draft_finish(&d, &app);
    if (!r) r = check_app_stored(&app, NULL);
    if (r == -ENOMEM) return r;
    if (r < 0) app = *combined->app;
    app.n_repeated_migrations = 0;
    return spec_copy_sealed(&app, combined->revision, ret);
}

static enum trial trial_of(const struct service *svc, const struct spec *accepted,
                           const struct spec *requested) {
    const struct spec_service *def = rule_wanted(svc) ? spec_find(requested, svc->name) : NULL;
    if (!def || def->def->schedule) return TRIAL_NONE;
    if (svc->update.good || svc->update.unrunnable) return TRIAL_UPDATE;
    if (spec_has_alike(accepted, def) || !def->def->replicas) return TRIAL_NONE;
    if (legacy_is_added(svc)) return TRIAL_ADDED;
    return def->required && svc->legacy.spec ? TRIAL_MIGRATION : TRIAL_UNTESTED;
}

/* Why the release of SVC must not continue, or NULL. */
static const char *failure_of(const struct service *svc) {
    if (!accepted_has_candidate(svc)) return NULL;
    if (update_has_failed(svc))
        return svc->update.reason ? svc->update.reason : "its update failed";
    if (svc->legacy.withdrawn) return "the rest of its release was rolled back";

    const bool lost_its_tasks = svc->trial && svc->app->state->restored && list_empty(&svc->tasks);
    return lost_its_tasks ? "the cluster was restored during its rollout" : NULL;
}

/* A staged revision becomes a variant of the one that was requested. */
static int split_staged_revision(struct app *a) {
    struct spec *staged = a->spec, *requested = steal_ptr(&staged->requested);
    a->release.newest = requested ? requested : spec_ref(staged);
    if (!requested) return 0;

    requested->revision = staged->revision;
    requested->created_ms = staged->created_ms;
    requested->cause = staged->cause;
    memcpy(requested->author, staged->author, sizeof requested->author);
    staged->staged = false;
    const int r = app_history_set_origin(requested, staged->restricted, staged->commit);
    return r < 0 ? r : candidate_add_variant(a, staged);
}

static int keep_service(const struct install *, const struct service_change *c) {
    if (!c->def) update_clear(c->svc);
    return 0;
}

/* Settings that are already in effect stay so, but the running manifest must have the accepted jobs. */
static int run_accepted_jobs(struct app *a) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    enum trial *trials = arena_alloc(&arena, (a->spec->app->n_services + 1) * sizeof *trials);
    if (!trials) return -ENOMEM;
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct service *svc = map_get(&a->services, a->spec->app->services[i]->name);
        trials[i] = svc->trial;
    }

    for (enum interim_scope scope = INTERIM_KEEP_JOBS; scope <= INTERIM_OMIT_JOBS; scope++) {
        Orlop__App app;
        struct spec *p = NULL;
        int r = interim_manifest(a->release.accepted, a->spec, trials, scope, &arena, &app);
        if (!r) r = check_app_stored(&app, NULL);
        if (!r) r = spec_copy_sealed(&app, a->spec->revision, &p);
        if (!r) r = candidate_add_variant(a, p);
        if (!r)
            r = install_manifest(
                a, p, &(struct install){.keeps_networks = true, .switch_service = keep_service});
        spec_unref(p);
        if (r == 0 || r == -ENOMEM) return r;
    }
    return 0;
}

static int convert_unfinished(struct app *a) {
    struct spec *combined = legacy_pin_accepted(a), *accepted = NULL;
    int r = combined ? restore_secret_versions(a, combined, &accepted) : -ENOMEM;
    spec_unpin(combined);

    if (!r) r = split_staged_revision(a);
    if (!r) r = candidate_add_variant(a, accepted);
    if (!r) r = candidate_begin(a);
    if (!r) candidate_set_accepted(a, accepted);
    spec_unref(accepted);
    if (r < 0) return r;

    map_each (struct service, svc, &a->services) {
        svc->trial = trial_of(svc, a->release.accepted, a->release.newest);

        const char *failure = spec_find(a->release.newest, svc->name) ? failure_of(svc) : NULL;
        if (!failure) continue;
        a->release.candidate->failed = true;
        app_history_record_failure(a, svc->name, failure);
    }
    return a->spec->has_jobs ? run_accepted_jobs(a) : 0;
}

static int convert_app(struct app *a) {
    *a->spec->revert_reason = '\0';
    if (!a->removing && is_unfinished(a)) {
        if (convert_unfinished(a) < 0) return -ENOMEM;
    } else {
        spec_unref(steal_ptr(&a->spec->requested));
        a->release.newest = spec_ref(a->spec);
        candidate_set_accepted(a, a->spec);
    }

    map_each (struct service, svc, &a->services) {
        const struct spec_service *def = spec_find(a->release.accepted, svc->name);
        /* These versions did not record it for migrations. One that a candidate follows is taken to have succeeded. */
        if (def && def->awaited)
            svc->has_worked = svc->trial || state__has_completed_hash(svc, def->hash);
        if (!svc->trial && svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING)
            update_clear(svc);

        spec_unref(svc->legacy.spec);
        svc->legacy = (struct acceptance){0};
        svc->update.first_revision = 0;
    }
    return 0;
}

int legacy_upgrade(struct state *s, uint32_t rules) {
    if (s->rules < RULES_ACCEPTED && rules >= RULES_ACCEPTED) accepted__init_on_version_upgrade(s);
    if (rules < RULES_STORED_RELEASE) return 0;

    if (s->rules < RULES_ACCEPTED)
        s->rules = RULES_ACCEPTED; /* the conversion starts from that version */
    map_each (struct app, a, &s->apps)
        if (legacy_applies(a) && convert_app(a) < 0) return -ENOMEM;
    return 0;
}
