// SPDX-License-Identifier: Apache-2.0
/* Deployments and scaling. A deployment takes four steps:
 * 1. Choose what it tests (release/trial.h).
 * 2. Record it as the newest revision.
 * 3. Make it the accepted release if there is nothing to test, and otherwise the candidate.
 * 4. Run it or, for a candidate, the interim manifest (release/interim.h). */
#include "apply_release.h"

#include "apply_internal.h"
#include "install.h"
#include "proto/base/mem.h"
#include "proto/validate/check.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/candidate.h"
#include "scheduler/state/release/draft.h"
#include "scheduler/state/release/interim.h"
#include "scheduler/state/release/partial.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/restrictions.h"
#include "scheduler/state/release/trial.h"
#include <errno.h>

const struct spec *apply__deployment_base(const struct app *a, const Orlop__AppApplyRequest *r) {
    const struct candidate *c = a->release.candidate;
    const bool continues = c && !c->failed && app_history_cause(a, r) != SPEC_RESTORE;
    return continues ? c->manifest : a->release.accepted;
}

bool apply__is_deployed(const struct app *a, const struct spec *p,
                        const Orlop__AppApplyRequest *r) {
    const struct spec *newest = a->release.newest;
    if (apply__deployment_base(a, r) != newest || !draft_messages_equal(newest->app, p->app))
        return false;

    /* A deployment also clears the record of a failed update. */
    map_each (const struct service, svc, &a->services)
        if (update_has_failed(svc) && partial_selects(r, svc->name)) return false;
    return true;
}

/* --- the services of a deployment ------------------------------------------------------------ */

static void clear_failure(struct service *svc, const struct spec *old) {
    /* The rejection has stopped a migration, so that the accepted one would not run again. */
    const struct spec_service *before = spec_find(old, svc->name);
    if (before && before->once) apply__clear_stopped(svc);

    state__bump(&svc->mod, &svc->mod_before, svc->app->state->applied_idx);
    update_clear(svc);
}

/* Returns whether the containers of the service must be replaced. */
static bool begin_update(const struct service_change *c) {
    struct service *svc = c->svc;
    const bool retries = update_has_failed(svc) || (c->forced && update_is_blocked(svc));
    if (!c->edited && !retries) return false;

    if (svc->update.unrunnable) svc->update.good = steal_ptr(&svc->update.unrunnable);
    update_begin(svc->app->state, svc, c->old);
    return true;
}

/* The same for a service that gets its definition without an update that could fail. */
static bool replace_without_update(const struct service_change *c, bool selected) {
    struct service *svc = c->svc;
    if (update_has_failed(svc)) {
        const bool differs = !spec_has_alike(svc->update.good ? svc->update.good : c->old, c->def);
        if (differs || selected) clear_failure(svc, c->old);
        return differs;
    }

    if (update_cancel_if_reverted(svc, c->def)) return false;
    update_clear(svc);
    return c->edited;
}

/* Whether the rollback R returns to a migration that had succeeded. With only its code going back, DEF differs from the
 * target's definition in its secrets and variables. */
static bool repeats_completed_migration(const struct app *a, const struct spec_service *def,
                                        const Orlop__AppApplyRequest *r) {
    if (app_history_succeeded_before(a, def)) return true;

    const char *name = def->def->name;
    const struct spec *target = r && r->rollback_to ? app_history_find(a, r->rollback_to) : NULL;
    const struct spec_service *earlier = target ? spec_find(target, name) : NULL;
    return earlier && partial_selects(r, name) && app_history_succeeded_before(a, earlier);
}

/* how->ctx has the trials of the newest revision's services, or is NULL if that is accepted at once. */
static int deploy_service(const struct install *how, const struct service_change *c) {
    struct service *svc = c->svc;
    const struct app *a = svc->app;
    const struct spec *requested = a->release.newest;
    const struct spec_service *def = c->def ? spec_find(requested, svc->name) : NULL;
    const enum trial *trials = how->ctx;

    if (svc->is_skipped && partial_selects(how->request, svc->name)) {
        svc->is_skipped = false;
        apply__clear_stopped(svc);
    }
    svc->trial = trials && def ? trials[def - requested->services] : TRIAL_NONE;

    if (c->fresh || c->edited)
        svc->repeats_migration = def && def->awaited && requested->cause == SPEC_ROLLBACK &&
                                 repeats_completed_migration(a, def, how->request);

    if (!c->def || c->fresh) {
        /* The container that failed earlier does not count as this deployment's attempt. */
        if (release_keeps_for_logs(svc)) svc->current_from = ++svc->generation;
        update_clear(svc);
        return 0;
    }
    if (svc->trial == TRIAL_UPDATE) return begin_update(c);
    return replace_without_update(c, partial_selects(how->request, svc->name));
}

static bool has_completed_or_runs(const struct service *svc, const struct spec_service *def) {
    const struct task *t = state_newest(svc, 1);
    return t && rule_current(t) && spec_is_alike(t->def, def) &&
           (t->status.state == ORLOP__TASK_STATE__COMPLETE || rule_lives(t));
}

/* The manifest keeps the accepted migrations, but one would start if a candidate had replaced its container. */
int apply__skip_migrations(const struct app *a) {
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct spec_service *def = &a->spec->services[i];
        struct service *svc = map_get(&a->services, def->def->name);
        if (!def->once || def->def->schedule || has_completed_or_runs(svc, def)) continue;

        for (uint32_t slot = 1; slot <= rule_replicas(svc); slot++)
            svc->n_resting += slots_add(&svc->resting, slot);
        state__record_completed_hash(svc, def->hash);
        svc->trial = TRIAL_NONE;
        svc->is_skipped = true;
        state__bump(&svc->mod, &svc->mod_before, a->state->applied_idx);
        state__touch_service(a->state, svc);
        if (apply__create_missing_containers(svc) < 0) return -ENOMEM;
    }
    return 0;
}

void apply__restore_repeated_migrations(const struct app *a, const Orlop__AppApplyRequest *r) {
    for (size_t i = 0; i < r->app->n_repeated_migrations; i++) {
        struct service *svc = map_get(&a->services, r->app->repeated_migrations[i]);
        const struct spec_service *def = svc ? spec_find(a->spec, svc->name) : NULL;
        if (def && def->awaited && !svc->trial && partial_selects(r, svc->name))
            svc->repeats_migration = true;
    }
}

/* --- deployments ----------------------------------------------------------------------------- */

/* Completes MANIFEST, which the scheduler has composed for A. */
static int seal_composed(const struct app *a, const Orlop__App *manifest, uint64_t revision,
                         struct spec **ret, struct err *why) {
    struct spec *p = NULL;
    int e = check_app_kept(manifest, why);
    if (!e) e = apply__check_manifest_complexity(a->state, manifest, why);
    if (!e) e = spec_copy(manifest, revision, &p);
    if (!e) e = apply__choose_ports(a->state, p, a, why);
    if (!e) e = spec_seal(p);
    if (!e) *ret = steal_ptr(&p);
    spec_unref(p);
    return e;
}

/* Like restrictions_add_new(). */
static int add_new_restrictions(const struct app *a, const Orlop__App *app,
                                const struct spec *candidate, struct arena *arena,
                                Orlop__App *ret) {
    *ret = *app;
    if (a->state->rules < RULES_RESTRICTIONS_FIRST) return 0;
    return restrictions_add_new(app, candidate, arena, ret);
}

/* The containers of CANDIDATE can serve after a rejection too, until they are replaced, or for good if they have data.
 * So its restrictions join the accepted release, unless that cannot hold them. */
static int restrict_accepted(struct app *a, const struct spec *candidate) {
    const struct spec *accepted = a->release.accepted;
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    Orlop__App manifest;
    int e = add_new_restrictions(a, accepted->app, candidate, &arena, &manifest);
    if (e <= 0) return e;

    struct spec *p = NULL;
    struct err why = {0};
    e = seal_composed(a, &manifest, accepted->revision, &p, &why);
    if (!e) e = apply_check_switch(a, p, &why);
    if (!e) e = candidate_add_variant(a, p);
    if (!e) candidate_set_accepted(a, p);
    spec_unref(p);
    return e == -ENOMEM ? e : 0;
}

static int try_interim(const struct app *a, struct spec *requested, const enum trial *trials,
                       const Orlop__AppApplyRequest *r, enum interim_scope scope,
                       struct spec **ret) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    struct err why = {0};
    Orlop__App open, manifest;
    int e = interim_manifest(a->release.accepted, requested, trials, scope, &arena, &open);
    /* The accepted release cannot have a restriction that needs a service of the candidate. */
    if (!e) e = add_new_restrictions(a, &open, requested, &arena, &manifest);
    if (e < 0) return e;
    if (draft_messages_equal(&manifest, requested->app)) {
        *ret = spec_ref(requested);
        return 0;
    }

    struct spec *p = NULL;
    e = seal_composed(a, &manifest, requested->revision, &p, &why);
    if (!e) e = state_policy.check_quota(a->state, a, p->app, r, &why);
    if (!e) e = apply_check_switch(a, p, &why);
    if (!e) *ret = steal_ptr(&p);
    spec_unref(p);
    return e;
}

/* Keeps as much of the accepted release as can exist beside REQUESTED, which was checked only by itself. */
static int make_interim(const struct app *a, struct spec *requested, const enum trial *trials,
                        const Orlop__AppApplyRequest *r, struct spec **ret) {
    for (enum interim_scope scope = INTERIM_KEEP_ALL; scope <= INTERIM_OMIT_JOBS; scope++) {
        const int e = try_interim(a, requested, trials, r, scope, ret);
        if (e == 0 || e == -ENOMEM) return e;
    }
    *ret = spec_ref(requested);
    return 0;
}

static int record_revision(struct app *a, struct spec *p, const Orlop__AppApplyRequest *r) {
    const bool restricted = a->release.newest && !a->owner.set && (!r || r->restricted);
    p->cause = app_history_cause(a, r);
    if (r && !r->n_only) p->rollback_to = r->rollback_to;
    if (app_history_set_origin(p, restricted, r ? r->commit : NULL) < 0) return -ENOMEM;

    if (a->release.candidate) app_history_record_dropped(a, p);
    return app_history_add(a, p);
}

static int accept_at_once(struct app *a, struct spec *p, const Orlop__AppApplyRequest *r) {
    if (record_revision(a, p, r) < 0) return -ENOMEM;
    candidate_end(a);
    candidate_set_accepted(a, p);
    return install_manifest(a, p,
                            &(struct install){.request = r, .switch_service = deploy_service});
}

static int start_rollout(struct app *a, struct spec *p, const Orlop__AppApplyRequest *r,
                         const enum trial *trials) {
    const struct install how = {.request = r, .switch_service = deploy_service, .ctx = trials};
    struct spec *running = NULL;
    int e = restrict_accepted(a, p);
    if (!e) e = make_interim(a, p, trials, r, &running);
    if (!e) e = record_revision(a, p, r);
    if (!e) e = candidate_begin(a);
    if (!e && running != p) e = candidate_add_variant(a, running);
    if (!e) e = install_manifest(a, running, &how);
    spec_unref(running);
    return e;
}

/* A restore of some services can change a secret that others share. Those get an ordinary update, which may fail, so
 * only the rest of P is accepted. Returns 0 if there are none, and changes nothing then. */
static int accept_restored_services(struct app *a, const struct spec *p,
                                    const Orlop__AppApplyRequest *r) {
    const struct spec *accepted = a->release.accepted;
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    struct draft d;
    draft_init(&d, p->app, &arena);

    /* As after a join, the keys keep the accepted values, so that a second attempt changes them again. */
    for (size_t i = 0; i < accepted->app->n_secrets; i++)
        draft_put(&d, &d.secrets, accepted->app->secrets[i]->name, accepted->app->secrets[i]);
    for (size_t i = 0; i < accepted->app->n_configs; i++)
        draft_put(&d, &d.configs, accepted->app->configs[i]->name, accepted->app->configs[i]);

    bool others_change = false;
    for (size_t i = 0; i < p->app->n_services; i++) {
        const struct spec_service *def = &p->services[i],
                                  *was = spec_find(accepted, def->def->name);
        const struct service *svc = map_get(&a->services, def->def->name);
        const bool is_restored = !was || !svc || svc->held || partial_selects(r, svc->name);
        if (is_restored) {
            draft_import_service(&d, p, def->def);
        } else {
            draft_import_service(&d, accepted, was->def);
            others_change |= !spec_is_alike(was, def);
        }
    }

    Orlop__App manifest;
    int e = draft_finish(&d, &manifest);
    if (e < 0 || !others_change) return e;

    struct spec *restored = NULL;
    e = seal_composed(a, &manifest, accepted->revision, &restored, &(struct err){0});
    if (!e) e = candidate_add_variant(a, restored);
    if (!e) candidate_set_accepted(a, restored);
    spec_unref(restored);
    return e == -ENOMEM ? e : e == 0;
}

int apply__deploy(struct app *a, struct spec *p, const Orlop__AppApplyRequest *r) {
    const bool is_first = !a->release.accepted || a->removing;
    const bool starts_no_container = r->create || r->in_place;
    if (is_first || starts_no_container) return accept_at_once(a, p, r);

    if (app_history_cause(a, r) == SPEC_RESTORE) {
        const int others_change = accept_restored_services(a, p, r);
        if (others_change < 0) return others_change;
        if (!others_change) return accept_at_once(a, p, r);
    }

    auto_free enum trial *trials = mem_array(p->app->n_services + 1, sizeof *trials);
    if (!trials) return -ENOMEM;
    if (!trial_choose_all(a, p, r, trials)) return accept_at_once(a, p, r);
    return start_rollout(a, p, r, trials);
}

int apply__record_edit(struct app *a, struct spec *p) {
    if (record_revision(a, p, NULL) < 0) return -ENOMEM;
    candidate_set_accepted(a, p);
    return 0;
}

void apply__abandon_candidate(struct app *a) {
    if (a->release.candidate) app_history_record_dropped(a, a->release.accepted);
    candidate_end(a);
}

/* --- scaling --------------------------------------------------------------------------------- */

bool apply__has_counts(const struct app *a, const Orlop__AppScaleRequest *r) {
    const struct spec *p;
    for (size_t i = 0; (p = release_claim(a, i)); i++) {
        for (size_t k = 0; k < r->n_services; k++) {
            const struct spec_service *def = spec_find(p, r->services[k]->service);
            if (def && def->def->replicas != r->services[k]->replicas) return false;
        }
    }
    return true;
}

/* Skips the services that FROM lacks, or that it scales in another way. */
static int scale_copy(const struct app *a, const struct spec *from, const Orlop__AppScaleRequest *r,
                      uint64_t revision, struct spec **ret, struct err *why) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    const Orlop__App *manifest = arena_copy(&arena, &from->app->base);
    if (!manifest) return -ENOMEM;

    for (size_t i = 0; i < r->n_services; i++) {
        const struct spec_service *def = spec_find(from, r->services[i]->service);
        if (def && check_manual_scaling_allowed(def->def, NULL) == 0)
            manifest->services[def - from->services]->replicas = r->services[i]->replicas;
    }
    return seal_composed(a, manifest, revision, ret, why);
}

int apply__check_candidate_scaling(const struct app *a, const Orlop__AppScaleRequest *r,
                                   struct err *why) {
    const struct candidate *c = a->release.candidate;
    if (!c || c->failed) return 0;

    struct spec *p = NULL;
    int e = scale_copy(a, c->manifest, r, 0, &p, why);
    if (!e && !a->state->admitted) e = state_policy.check_quota(a->state, a, p->app, NULL, why);
    spec_unref(p);
    return e;
}

/* The accepted release keeps its counts if it does not allow the new ones, as with a `container_name`. */
static int scale_accepted(struct app *a, const Orlop__AppScaleRequest *r) {
    struct spec *p = NULL;
    struct err why = {0};
    int e = scale_copy(a, a->release.accepted, r, a->release.accepted->revision, &p, &why);
    if (!e) e = state_policy.check_quota(a->state, a, p->app, NULL, &why);
    if (!e) e = candidate_add_variant(a, p);
    if (!e) candidate_set_accepted(a, p);
    spec_unref(p);
    return e == -ENOMEM ? e : 0;
}

static int scale_candidate(struct app *a, const Orlop__AppScaleRequest *r) {
    struct spec *p = NULL;
    int e = scale_copy(a, a->release.candidate->manifest, r, state_revision(a) + 1, &p, NULL);
    if (!e) e = record_revision(a, p, NULL);
    if (!e) e = candidate_begin(a);
    spec_unref(p);
    return e < 0 ? -ENOMEM : 0;
}

static int keep_service(const struct install *, const struct service_change *) {
    return 0;
}

int apply__scale_releases(struct app *a, struct spec *running, const Orlop__AppScaleRequest *r) {
    const struct install how = {.keeps_networks = true, .switch_service = keep_service};
    if (!a->release.candidate) {
        const int e = apply__record_edit(a, running);
        return e < 0 ? e : install_manifest(a, running, &how);
    }

    int e = scale_accepted(a, r);
    if (!e && !a->release.candidate->failed) e = scale_candidate(a, r);
    running->revision = state_revision(a);
    if (!e) e = candidate_add_variant(a, running);
    return e < 0 ? e : install_manifest(a, running, &how);
}
