// SPDX-License-Identifier: Apache-2.0
/* Deployments and scaling. */
#include "accepted.h"
#include "added.h"
#include "proto/base/mem.h"
#include "proto/validate/check.h"
#include "scheduler/state/apply/apply_internal.h"
#include "scheduler/state/apply/install.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/draft.h"
#include "scheduler/state/state_feature.h"
#include "staged.h"
#include "update.h"
#include "versions.h"
#include <errno.h>

/* Replaces *P with its staged form, if it has one that is valid and within the quotas. That choice is part of applying
 * the entry, so it does not depend on the leader's admission. */
static int stage(const struct state *s, const struct app *a, const Orlop__AppApplyRequest *r,
                 struct spec **p) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    Orlop__App app;
    struct spec *staged = NULL;
    struct err why = {0};
    int e = staged_manifest(a, *p, r, &arena, &app);
    if (e <= 0) return e;
    e = check_app_kept(&app, &why);
    if (!e) e = apply__check_manifest_complexity(s, &app, &why);
    if (!e) e = spec_copy(&app, (*p)->revision, &staged);
    if (!e) e = state_policy.check_quota(s, a, staged->app, r, &why);
    if (!e) e = apply__choose_ports(s, staged, a, &why);
    if (!e) e = STATE_FEATURES_CALL(prepare_revision, s, a, staged, false, &why);
    if (!e) e = spec_seal(staged);
    if (!e) e = apply__check_spec(s, a, staged, false, &why);
    if (e < 0) {
        spec_unref(staged);
        return e == -ENOMEM ? e : 0;
    }
    staged->staged = true;
    staged->requested = *p;
    if (staged_stays_rejected(a, *p, r)) staged_discard(staged);
    *p = staged;
    return 0;
}

/* What R is merged with; NULL: nothing. */
static const Orlop__App *merge_base(const struct app *a, const Orlop__AppApplyRequest *r) {
    if (!a || a->removing) return NULL;
    return a->spec->requested && staged_may_defer_removals(a, r) ? a->spec->requested->app
                                                                 : a->spec->app;
}

static int make_merged(const struct state *s, const struct app *a, const Orlop__AppApplyRequest *r,
                       const Orlop__App *base, bool asked, struct spec **ret, struct err *why) {
    const enum spec_cause cause = a && !a->removing ? legacy_cause(a, r) : SPEC_DEPLOY;
    int e = apply__make_revision(s, a, r, cause, base, a ? a->spec : NULL, asked, ret, why);
    if (e < 0 || !staged_may_defer_removals(a, r)) return e;
    e = stage(s, a, r, ret);
    if (e < 0) spec_unref(steal_ptr(ret));
    return e;
}

int legacy_make_revision(const struct state *s, const struct app *a,
                         const Orlop__AppApplyRequest *r, bool asked, struct spec **ret,
                         struct err *why) {
    struct spec *requested = NULL;
    int e = staged_survives_restore(a, r)
                ? make_merged(s, a, r, a->spec->requested->app, asked, &requested, why)
                : 0;
    if (!e) e = make_merged(s, a, r, merge_base(a, r), asked, ret, why);
    if (!e && requested) {
        (*ret)->staged = true;
        (*ret)->requested = steal_ptr(&requested);
    }
    spec_unref(requested);
    return e;
}

bool legacy_is_deployed(const struct app *a, const struct spec *p) {
    if (!draft_messages_equal(a->spec->app, p->app)) return false;
    const struct spec *was = a->spec->requested, *is = p->requested;
    return was && is ? draft_messages_equal(was->app, is->app) : was == is;
}

/* The new counts also hold after the acceptance of a staged release. */
static int scale_requested(const struct spec *old, const Orlop__AppScaleRequest *r,
                           struct spec *p) {
    int e = spec_copy(old->app, p->revision, &p->requested);
    for (size_t i = 0; !e && i < r->n_services; i++) {
        const struct spec_service *def = spec_find(old, r->services[i]->service);
        if (def)
            p->requested->app->services[def - old->services]->replicas = r->services[i]->replicas;
    }
    p->staged = true;
    return e < 0 ? e : spec_seal(p->requested);
}

int legacy_scale_requested(const struct app *a, const Orlop__AppScaleRequest *r, struct spec *p,
                           struct err *why) {
    if (!a->spec->requested) return 0;
    const int e = scale_requested(a->spec->requested, r, p);
    if (e < 0 || a->state->admitted) return e;
    return state_policy.check_quota(a->state, a, p->requested->app, NULL, why);
}

/* True: its tasks are to be replaced. */
static bool take_update(struct state *s, struct service *svc, struct spec *old,
                        const struct spec_service *def, bool edited, bool forced) {
    if (svc->removed || svc->app->removing) update_end(svc);
    if (forced && !edited && (update_has_failed(svc) || update_is_blocked(svc)))
        legacy_update_begin(s, svc, NULL);
    if (edited && update_cancel_if_reverted(svc, def)) return false;
    /* What is being removed may still serve, but others may have its ports by now. */
    bool given_up = svc->app->removing && s->rules >= RULES_NO_WAY_BACK;
    if (edited) legacy_update_begin(s, svc, given_up ? NULL : old);
    if (edited || state_spec_of(svc) == svc->app->spec || update_can_roll_back(s, svc, NULL))
        return edited;
    update_end(svc); /* what the one before needs has gone with this revision */
    return true;
}

/* Docker's clients name the revision that they edit, and expect the previous one to stay their rollback target. */
static bool is_revocable(const struct state *s, const struct spec *p,
                         const Orlop__AppApplyRequest *asked) {
    return s->rules >= RULES_ACCEPTED && asked && !asked->has_revision && p->cause == SPEC_DEPLOY;
}

static int switch_service(const struct install *how, const struct service_change *c) {
    struct service *svc = c->svc;
    const struct app *a = svc->app;
    const Orlop__AppApplyRequest *asked = how->request;
    const bool on_trial = c->def && c->old && asked &&
                          (a->spec->staged || staged_may_defer_removals(a, asked)) &&
                          added_service_needs_probation(a, c->old, a->spec, c->def);
    accepted__on_new_revision(svc, c->old);
    if (!c->def) {
        update_end(svc);
        return 0;
    }
    if (on_trial) svc->legacy.spec = spec_ref(c->old);
    const bool updated = c->edited || c->forced, revocable = is_revocable(a->state, a->spec, asked);
    if (updated && (!revocable || update_has_failed(svc))) svc->update.first_revision = 0;
    const bool changed = take_update(a->state, svc, c->old, c->def, c->edited, c->forced);
    if (updated && revocable && svc->update.good && !svc->update.first_revision)
        svc->update.first_revision = a->spec->revision;
    return changed;
}

/* R is NULL if P is only scaled. */
int legacy_deploy(struct app *a, struct spec *p, const Orlop__AppApplyRequest *r) {
    const struct state *s = a->state;
    struct spec *old = a->spec == p ? NULL : a->spec;
    p->cause = legacy_cause(a, r);
    /* A scaled release that is still staged takes over its removals, and so its authority. */
    const bool restricted =
        old && !a->owner.set && (r ? r->restricted : old->restricted || !p->requested);
    if (s->rules >= RULES_SOURCES &&
        app_history_set_origin(p, restricted, r ? r->commit : NULL) < 0)
        return -ENOMEM;
    if (old) staged_discard(old);
    const struct install how = {.request = r,
                                .keeps_networks = !r && s->rules >= RULES_NETWORKS_IN_USE,
                                .replaced = legacy_record_revision,
                                .switch_service = switch_service};
    return install_manifest(a, p, &how);
}
