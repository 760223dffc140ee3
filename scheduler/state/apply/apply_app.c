// SPDX-License-Identifier: Apache-2.0
/* App entries: apply, remove, scale, restart, delete. All checks precede any change.
 * Permissions are checked only at admission (apply_admits_app): that policy grows over time, and entries that an
 * older release accepted must replay unchanged. */
#include <errno.h>
#include <stdio.h>

#include "apply.h"
#include "apply_internal.h"
#include "apply_release.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "scheduler/state/admission/quota_bytes.h"
#include "scheduler/state/apps/checkout.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/data/data_unsaved.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/data/removed_clones.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network_admin/net_standalone.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/quota_nodes.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/content_versions.h"
#include "scheduler/state/release/legacy.h"
#include "scheduler/state/release/partial.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/slots.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/swap_locks.h"

enum { KEPT_TEXT_MAX = 4096 };

/* --- what the new manifest says together with what stays ------------------------------------- */

static bool listed(const char *const *list, size_t n, const char *name) {
    for (size_t i = 0; i < n; i++)
        if (str_eq(list[i], name)) return true;
    return false;
}

static Orlop__Service *service_of(const Orlop__App *app, const char *name) {
    for (size_t i = 0; app && i < app->n_services; i++)
        if (str_eq(app->services[i]->name, name)) return app->services[i];
    return NULL;
}

/* Add to LIST (room is there) the OLD messages whose key none of the new ones has. */
#define MERGE_BY(merged, field, n_field, old, member)                                              \
    do {                                                                                           \
        for (size_t i_ = 0; i_ < (old)->n_field; i_++) {                                           \
            bool there_ = false;                                                                   \
            for (size_t k_ = 0; k_ < (merged)->n_field && !there_; k_++)                           \
                there_ = str_eq((merged)->field[k_]->member, (old)->field[i_]->member);            \
            if (!there_) (merged)->field[(merged)->n_field++] = (old)->field[i_];                  \
        }                                                                                          \
    } while (0)

/* Bring the members of LIST that OLD has into its order; the others follow. */
#define ORDER_AS(merged, field, n_field, old, member)                                              \
    do {                                                                                           \
        size_t at_ = 0;                                                                            \
        for (size_t i_ = 0; i_ < (old)->n_field; i_++)                                             \
            for (size_t k_ = at_; k_ < (merged)->n_field; k_++) {                                  \
                void *found_ = (merged)->field[k_];                                                \
                if (!str_eq((merged)->field[k_]->member, (old)->field[i_]->member)) continue;      \
                (merged)->field[k_] = (merged)->field[at_];                                        \
                (merged)->field[at_++] = found_;                                                   \
                break;                                                                             \
            }                                                                                      \
    } while (0)

static void *room(struct arena *a, const void *from, size_t n, size_t more, size_t size) {
    char *v = arena_alloc(a, (n + more + 1) * size);
    if (v && n) memcpy(v, from, n * size);
    return v;
}

/* Definitions that only services of the old revision use: they go on with those services. */
static int merge_definitions(struct arena *a, Orlop__App *m, const Orlop__App *old) {
    m->networks = room(a, m->networks, m->n_networks, old->n_networks, sizeof *m->networks);
    m->volumes = room(a, m->volumes, m->n_volumes, old->n_volumes, sizeof *m->volumes);
    m->secrets = room(a, m->secrets, m->n_secrets, old->n_secrets, sizeof *m->secrets);
    m->configs = room(a, m->configs, m->n_configs, old->n_configs, sizeof *m->configs);
    m->logins = room(a, m->logins, m->n_logins, old->n_logins, sizeof *m->logins);
    if (!m->networks || !m->volumes || !m->secrets || !m->configs || !m->logins) return -ENOMEM;
    MERGE_BY(m, networks, n_networks, old, key);
    MERGE_BY(m, volumes, n_volumes, old, key);
    MERGE_BY(m, secrets, n_secrets, old, name);
    MERGE_BY(m, configs, n_configs, old, name);
    MERGE_BY(m, logins, n_logins, old, registry);
    return 0;
}

/* A part of the file that is written again as it was is no new revision. */
static void keep_order(Orlop__App *m, const Orlop__App *old) {
    ORDER_AS(m, services, n_services, old, name);
    ORDER_AS(m, networks, n_networks, old, key);
    ORDER_AS(m, volumes, n_volumes, old, key);
    ORDER_AS(m, secrets, n_secrets, old, name);
    ORDER_AS(m, configs, n_configs, old, name);
    ORDER_AS(m, logins, n_logins, old, registry);
}

/* What a service depends on may have stayed behind: it was left out by name (`up --no-deps`), or the
 * service is in another profile, and the file has changed. */
static int forget_missing(struct arena *a, const Orlop__AppApplyRequest *r, Orlop__App *out) {
    for (size_t i = 0; i < out->n_services; i++) {
        const Orlop__Service *s = out->services[i];
        bool kept = !service_of(r->app, s->name), copied = false;
        for (size_t k = 0; k < s->n_depends_on; k++) {
            const Orlop__Dependency *d = s->depends_on[k];
            bool left_out = r->n_only && service_of(r->app, d->service);
            if (d->optional || service_of(out, d->service) || !(kept || left_out)) continue;
            if (!copied && !(out->services[i] = arena_copy(a, &s->base))) return -ENOMEM;
            copied = true;
            out->services[i]->depends_on[k]->optional = true;
        }
    }
    return 0;
}

/* OUT: R's app, less what `only` leaves alone, plus what stays of OLD. Shallow, lists in A. */
static int merge(struct arena *a, const Orlop__AppApplyRequest *r, const Orlop__App *old,
                 Orlop__App *out) {
    const Orlop__App *app = r->app;
    *out = *app;
    out->n_repeated_migrations = 0; /* the services store this, not the revision */
    size_t most = app->n_services + (old ? old->n_services : 0);
    out->services = arena_alloc(a, (most + 1) * sizeof *out->services);
    if (!out->services) return -ENOMEM;
    out->n_services = 0;
    bool kept = false;
    for (size_t i = 0; i < app->n_services; i++) {
        Orlop__Service *s = app->services[i];
        if (r->n_only && !listed(r->only, r->n_only, s->name)) {
            s = service_of(old, s->name);
            kept = true;
        }
        if (s) out->services[out->n_services++] = s;
    }
    for (size_t i = 0; old && i < old->n_services; i++) {
        const char *name = old->services[i]->name;
        if (service_of(app, name) || (r->remove_orphans && !listed(r->keep, r->n_keep, name)))
            continue;
        out->services[out->n_services++] = old->services[i];
        kept = true;
    }
    int e = forget_missing(a, r, out);
    if (e || !kept || !old) return e;
    e = merge_definitions(a, out, old);
    if (!e && r->start) keep_order(out, old); /* without `start`: an earlier version's, as it was */
    return e;
}

int apply_merge_manifest(const struct app *a, const Orlop__AppApplyRequest *r, struct arena *arena,
                         Orlop__App *ret) {
    const struct spec *base = a && a->release.accepted ? apply__deployment_base(a, r) : NULL;
    return merge(arena, r, base ? base->app : NULL, ret);
}

/* --- apply ----------------------------------------------------------------------------------- */

static int answer_apply(struct state *s, struct app *a, const Orlop__AppApplyRequest *r,
                        bool changed, struct credentials *logins, struct buf *answer) {
    Orlop__AppApplyAnswer m = ORLOP__APP_APPLY_ANSWER__INIT;
    m.revision = state_revision(a);
    m.changed = changed;
    if (legacy_applies(a))
        legacy_after_deployment(a, r, changed);
    else
        apply__restore_repeated_migrations(a, r);
    credentials_replace_with_merged(&a->logins, logins);
    if (changed && r->skip_migrations && apply__skip_migrations(a) < 0) return -ENOMEM;
    apply__update_quota_usage(a);
    if (r->create && apply__create_without_start(s, a, r) < 0) return -ENOMEM;
    if (r->has_timeout && apply__stop_timeout(s, a, r) < 0) return -ENOMEM;
    if (r->renew_volumes && apply__renew_anonymous_volumes(s, a) < 0) return -ENOMEM;
    checkout_record(a, r->checkout, m.revision);
    if (changed && r->commit && apply__repeat_migrations_for_commit(s, a) < 0) return -ENOMEM;
    m.started = r->start ? apply__start_stopped_containers(s, a, r) : 0;
    return apply__respond(s, &m.base, &m.version, answer);
}

static int check_whose(const struct state *s, const Orlop__AppApplyRequest *r, struct err *why) {
    if (!r->app) return err_say(why, -EINVAL, "the request has no app");
    if (!*r->tenant || state_tenant(s, r->tenant)) return 0;
    return err_say(why, -ENOENT, "there is no tenant %.64s", r->tenant);
}

/* ASKED: it is not in the log yet, so the newest rules count. */
static int check_merged(const struct state *s, const Orlop__App *app, bool asked, struct err *why) {
    int e = asked ? check_app(app, why) : check_app_kept(app, why);
    if (e < 0) return e;
    return asked ? state_policy.admit_app(s, app, why)
                 : apply__check_manifest_complexity(s, app, why);
}

int apply__make_revision(const struct state *s, const struct app *a,
                         const Orlop__AppApplyRequest *r, enum spec_cause cause,
                         const Orlop__App *base, const struct spec *networks, bool asked,
                         struct spec **ret, struct err *why) {
    struct arena arena;
    arena_init(&arena, SPEC_BUDGET_BYTES);
    Orlop__App merged;
    struct spec *p = NULL;
    int e = merge(&arena, r, base, &merged);
    const enum spec_cause partial = r->n_only ? cause : SPEC_DEPLOY;
    const struct strv only = {.v = r->only, .n = r->n_only};
    if (!e && base && partial != SPEC_DEPLOY)
        e = partial_keep_other_resources(&arena, base, &only, &merged);
    /* A rollback has chosen the version of each service. */
    if (!e && only.n && partial != SPEC_ROLLBACK)
        e = partial_share_contents(&arena, &only, &merged);
    if (!e && partial == SPEC_RESTORE) e = partial_keep_networks(&arena, networks, &merged);
    if (!e) e = content_versions_simplify_manifest(&arena, &merged);
    if (!e) e = secret_store_fill(s, &arena, &merged, why);
    if (!e) e = check_merged(s, &merged, asked, why);
    if (!e) e = spec_copy(&merged, a ? state_revision(a) + 1 : 1, &p);
    arena_fini(&arena);
    if (!e) e = state_policy.complete_spec(s, p);
    if (!e && !s->admitted) e = state_policy.check_quota(s, a, p->app, r, why);
    if (!e) e = apply__choose_ports(s, p, a, why);
    if (!e) e = STATE_FEATURES_CALL(prepare_revision, s, a, p, asked, why);
    if (!e) e = spec_seal(p);
    if (!e) e = apply__check_in_place(s, a, p, r, why);
    if (!e) e = apply__check_spec(s, a, p, r->create && (!a || a->removing), why);
    if (e < 0) {
        spec_unref(p);
        return e;
    }
    *ret = p;
    return 0;
}

static int make_spec(const struct state *s, const struct app *a, const Orlop__AppApplyRequest *r,
                     bool asked, struct spec **ret, struct err *why) {
    if (legacy_applies_to_deployment(s, a)) return legacy_make_revision(s, a, r, asked, ret, why);

    const struct spec *base = a && !a->removing ? apply__deployment_base(a, r) : NULL;
    const enum spec_cause cause = base ? app_history_cause(a, r) : SPEC_DEPLOY;
    return apply__make_revision(s, a, r, cause, base ? base->app : NULL, base, asked, ret, why);
}

static bool is_same(const struct app *a, const struct spec *p, const Orlop__AppApplyRequest *r) {
    if (!a || a->removing) return false;
    return legacy_applies(a) ? legacy_is_deployed(a, p) : apply__is_deployed(a, p, r);
}

static bool waits_for_routes(const struct spec *p) {
    for (size_t i = 0; i < p->app->n_services; i++)
        if (*p->app->services[i]->unread_labels) return true;
    return false;
}

/* R makes no revision now, but behind a `down` it would, and apply does not ask for memory. So where there is none for one,
 * R names the revision that it is the same as. That does not help where the `down` of another app gives it routes. */
static int keep_unchanged(const struct state *s, const struct quota_nodes *q,
                          const Orlop__AppApplyRequest *r, struct err *why) {
    if (waits_for_routes(q->spec)) return quota_bytes_check_memory(s, q, why);
    if (quota_bytes_check_memory(s, q, NULL) == 0) return 0;
    Orlop__AppApplyRequest *entry = (Orlop__AppApplyRequest *) (uintptr_t) r;
    entry->has_revision = true;
    entry->revision = state_revision(q->app);
    return 0;
}

static int admit_revision(const struct state *s, const Orlop__AppApplyRequest *r, bool restores,
                          struct err *why) {
    int e = check_whose(s, r, why);
    if (!e) e = check_app(r->app, why);
    for (size_t i = 0; !e && i < r->app->n_services; i++)
        if (r->app->services[i]->oneoff)
            e = err_say(why, -EINVAL, "service %s is a one-off", r->app->services[i]->name);
    if (e < 0) return e;
    char key[TENANT_FULL_MAX];
    const struct app *a = state_app(s, state_app_key(s, r->app, key));
    struct spec *p;
    e = swaps_check_none_in_progress(s, key, why);
    if (!e) e = make_spec(s, a, r, true, &p, why);
    if (e < 0) return e;
    const struct quota_nodes q = {a, p, NULL, r->logins, r->n_logins, r->in_place};
    bool stays = is_same(a, p, r) && !r->n_force_recreate;
    if (!restores) e = STATE_FEATURES_CALL(admit_deployment, s, a, p, why);
    if (!e) e = apply__admit_capacity(s, &q, stays, why);
    if (!e && stays) e = keep_unchanged(s, &q, r, why);
    spec_unref(p);
    return e;
}

int apply_admits_app(const struct state *s, const Orlop__AppApplyRequest *r, struct err *why) {
    return admit_revision(s, r, false, why);
}

int apply_admits_restore(const struct state *s, const Orlop__AppApplyRequest *r, struct err *why) {
    return admit_revision(s, r, true, why);
}

static int find_or_add(struct state *s, struct app *a, const char *name, struct spec *p,
                       struct app **ret) {
    if (a) {
        *ret = a;
        return 0;
    }
    int r = state__add_app(s, name, &a);
    if (r < 0) return r;
    a->spec = spec_ref(p);
    derived_index_container_names(a, p);
    *ret = a;
    return app_history_init_new_app(a);
}

static int note(char **what, const char *text) {
    if (!*text || (*what && str_eq(*what, text))) return 0;
    char *copy = mem_strdup(text);
    if (!copy) return -ENOMEM;
    mem_free(*what);
    *what = copy;
    return 0;
}

/* Directories of the host are those of the machine where this was asked for. */
static int note_origin(struct app *a, const Orlop__AppApplyRequest *r) {
    int e = note(&a->origin, r->origin);
    return e ? e : note(&a->files, r->files);
}

/* *A: NULL, a new app. */
static int take_in(struct state *s, struct app **a, const char *name, struct spec *p,
                   const Orlop__AppApplyRequest *r, struct err *why) {
    int e = quota_bytes_check(s, *a, p, false, why);
    if (e < 0) return e;
    const bool is_legacy = legacy_applies_to_deployment(s, *a);
    e = find_or_add(s, *a, name, p, a);
    if (!e) e = is_legacy ? legacy_deploy(*a, p, r) : apply__deploy(*a, p, r);
    if (!e && r->in_place) e = apply__update_tasks_in_place(s, *a);
    if (!e) e = note_origin(*a, r);
    return e < 0 ? -ENOMEM : 0; /* it was checked before */
}

int apply__app_apply(struct state *s, const Orlop__AppApplyRequest *r, struct buf *answer,
                     struct err *why) {
    char key[TENANT_FULL_MAX];
    int e = r->app ? swaps_check_none_in_progress(s, state_app_key(s, r->app, key), why) : 0;
    return e < 0 ? e : apply__take_app(s, r, answer, why);
}

int apply__take_app(struct state *s, const Orlop__AppApplyRequest *r, struct buf *answer,
                    struct err *why) {
    int e = check_whose(s, r, why);
    if (e < 0) return e;
    char key[TENANT_FULL_MAX];
    struct app *a = state_app(s, state_app_key(s, r->app, key));
    struct spec *p = NULL;
    struct credentials logins;
    e = credentials_merge(a ? &a->logins : NULL, r->logins, r->n_logins, &logins, why);
    if (!e) e = make_spec(s, a, r, false, &p, why);
    const struct quota_nodes q = {a, p, NULL, r->logins, r->n_logins, r->in_place};
    if (!e) e = apply__check_capacity(s, &q, why);
    if (e < 0) {
        spec_unref(p);
        credentials_fini(&logins);
        return e;
    }
    bool same = is_same(a, p, r);
    if (same && !r->n_force_recreate) {
        app_history_at(a, 0)->restricted &= r->restricted;
        spec_unref(p);
        return answer_apply(s, a, r, false, &logins, answer);
    }
    e = take_in(s, &a, key, p, r, why);
    spec_unref(p);
    if (e < 0) {
        credentials_fini(&logins);
        return e;
    }
    if (r->skip_canary) canary_skip(a);
    state__emit(s, CHANGE_APP_APPLIED, a, NULL, NULL, NULL);
    return answer_apply(s, a, r, true, &logins, answer);
}

/* --- scale, restart -------------------------------------------------------------------------- */

static int find_app(const struct state *s, const char *name, struct app **ret, struct err *why) {
    struct app *a = state_app(s, name);
    if (!a) return err_say(why, -ENOENT, "there is no app %s", tenant_bare(name));
    if (a->removing) return err_say(why, -EBUSY, "app %s is being removed", tenant_bare(name));
    *ret = a;
    return 0;
}

/* APP is a copy of OLD. */
static int set_replicas(const struct spec *old, Orlop__App *app, const Orlop__AppScaleRequest *r,
                        struct err *why) {
    for (size_t i = 0; i < r->n_services; i++) {
        const struct spec_service *svc = spec_find(old, r->services[i]->service);
        if (!svc)
            return err_say(why, -ENOENT, "app %s has no service %s", app->name,
                           r->services[i]->service);
        int e = check_manual_scaling_allowed(svc->def, why);
        if (e < 0) return e;
        app->services[svc - old->services]->replicas = r->services[i]->replicas;
    }
    return 0;
}

/* P is the manifest that A runs, scaled by R. */
static bool has_counts(const struct app *a, const struct spec *p, const Orlop__AppScaleRequest *r) {
    return legacy_applies(a) ? legacy_is_deployed(a, p) : apply__has_counts(a, r);
}

static int make_scaled(const struct state *s, const struct app *a, const Orlop__AppScaleRequest *r,
                       struct spec **ret, struct err *why) {
    struct spec *p;
    int e = swaps_check_none_in_progress(s, a->name, why);
    if (!e) e = spec_copy(a->spec->app, state_revision(a) + 1, &p);
    if (e < 0) return e;
    e = set_replicas(a->spec, p->app, r, why);
    if (!e) e = check_app_kept(p->app, why);
    if (!e && apply__check_manifest_complexity(s, a->spec->app, NULL) == 0)
        e = apply__check_manifest_complexity(s, p->app, why);
    if (!e && !s->admitted) e = state_policy.check_quota(s, a, p->app, NULL, why);
    if (!e) e = apply__choose_ports(s, p, a, why);
    if (!e) e = apply__check_ports_for_start(s, a, why);
    if (!e) e = spec_seal(p);
    if (!e && legacy_applies(a)) e = legacy_scale_requested(a, r, p, why);
    if (!e) e = apply__check_candidate_scaling(a, r, why);
    if (!e && !has_counts(a, p, r)) e = quota_bytes_check(s, a, p, false, why);
    if (!e) e = apply__check_capacity(s, &(struct quota_nodes){.app = a, .spec = p}, why);
    if (e < 0)
        spec_unref(p);
    else
        *ret = p;
    return e;
}

int apply_admits_scale(const struct state *s, const Orlop__AppScaleRequest *r, struct err *why) {
    struct app *a;
    struct spec *p;
    int e = find_app(s, r->app, &a, why);
    if (!e) e = make_scaled(s, a, r, &p, why);
    if (e < 0) return e;
    if (check_app_targets(a->spec->app, NULL) == 0) e = check_app_targets(p->app, why);
    if (!e)
        e = apply__admit_capacity(s, &(struct quota_nodes){.app = a, .spec = p},
                                  has_counts(a, p, r), why);
    spec_unref(p);
    return e;
}

int apply__app_scale(struct state *s, const Orlop__AppScaleRequest *r, struct err *why) {
    struct app *a;
    struct spec *p;
    int e = find_app(s, r->app, &a, why);
    if (!e) e = make_scaled(s, a, r, &p, why);
    if (e < 0) return e;
    bool same = has_counts(a, p, r);
    if (!same) e = legacy_applies(a) ? legacy_deploy(a, p, NULL) : apply__scale_releases(a, p, r);
    spec_unref(p);
    if (!e && !same) state__emit(s, CHANGE_APP_SCALED, a, NULL, NULL, NULL);
    return e;
}

/* What runs as wanted, or is about to, is of the next generation already. True: that is all. */
static bool keep_current(struct service *svc) {
    struct slots kept = {0};
    uint32_t n = 0, replicas = rule_replicas(svc);
    list_each (it, &svc->tasks) {
        struct task *t = list_entry(it, struct task, service_link);
        bool starts = rule_lives(t) && !t->status.failures &&
                      t->status.health != ORLOP__HEALTH__HEALTH_UNHEALTHY;
        if (t->slot > replicas || !rule_current(t) || !(starts || rule_ready(t))) continue;
        t->generation = svc->generation + 1;
        n += slots_add(&kept, t->slot);
    }
    return n == replicas;
}

void apply__restart_service(struct state *s, struct app *a, struct service *svc, bool only_failed) {
    if (!svc->update.good && !svc->trial && svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_PAUSED)
        update_end(svc); /* it had nothing to go back to */
    bool all_stay = only_failed && keep_current(svc);
    svc->current_from = ++svc->generation;
    state__bump(&svc->mod, &svc->mod_before, s->applied_idx);
    state__touch_service(s, svc);
    if (all_stay) return;
    svc->restarted_idx = s->applied_idx;
    svc->n_facts = 0; /* a one-shot runs again */
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const Orlop__Service *def = a->spec->app->services[i];
        struct service *other = map_get(&a->services, def->name);
        if (!other || other->restarted_idx == s->applied_idx) continue; /* done already */
        for (size_t k = 0; k < def->n_depends_on; k++) {
            const Orlop__Dependency *d = def->depends_on[k];
            if (!d->restart || !str_eq(d->service, svc->name)) continue;
            apply__restart_service(s, a, other, false);
            break;
        }
    }
}

int apply__may_restart(const struct state *s, const Orlop__AppRestartRequest *r, struct err *why) {
    struct app *a;
    int e = find_app(s, r->app, &a, why);
    if (e < 0) return e;
    for (size_t i = 0; i < r->n_services; i++)
        if (!spec_find(a->spec, r->services[i]))
            return err_say(why, -ENOENT, "app %s has no service %s", tenant_bare(a->name),
                           r->services[i]);
    e = net_check_start(s, a, why);
    if (!e && !s->admitted) e = state_policy.check_start(&(struct starting){.app = a}, why);
    return e < 0 ? e : apply__check_ports_for_start(s, a, why);
}

int apply__app_restart(struct state *s, const Orlop__AppRestartRequest *r, struct err *why) {
    int e = apply__may_restart(s, r, why);
    if (e < 0) return e;
    struct app *a = state_app(s, r->app);
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct spec_service *def = &a->spec->services[i];
        struct service *svc = map_get(&a->services, def->def->name);
        if (svc->restarted_idx == s->applied_idx) continue;
        bool named = listed(r->services, r->n_services, svc->name);
        /* A completed one-shot runs again only when it is asked for by name. */
        if (r->n_services ? !named : state__has_completed_hash(svc, def->hash)) continue;
        apply__restart_service(s, a, svc, false);
    }
    a->mod = s->applied_idx;
    state__emit(s, CHANGE_APP_RESTARTED, a, NULL, NULL, NULL);
    return net_reattach_stopped_container(s, a);
}

/* --- remove, delete -------------------------------------------------------------------------- */

/* Another app that is joined to a network of A. */
static const struct app *joined_app(const struct state *s, const struct app *a) {
    void *value;
    list_each (it, &s->services_changed) {
        const struct service *svc = list_entry(it, struct service, changed);
        if (svc->app == a) continue;
        for (size_t i = 0; i < svc->n_vips; i++) {
            value = state_network(s, svc->vips[i].network);
            if (value && ((struct network *) value)->app == a) return svc->app;
        }
    }
    list_each (it, &a->networks) {
        const struct app *user =
            net_find_undecided_user(s, list_entry(it, struct network, app_link));
        if (user) return user;
    }
    return NULL;
}

/* Addresses that the revision before had asked for are no longer kept for it. */
static int forget_update(struct state *s, struct service *svc) {
    net_unreserve(s, svc);
    update_end(svc);
    return svc->removed ? 0 : net_reserve(s, svc);
}

int apply__may_remove(const struct state *s, const Orlop__AppRemoveRequest *r, struct err *why) {
    const struct app *a = state_app(s, r->app);
    if (!a) return err_say(why, -ENOENT, "there is no app %s", tenant_bare(r->app));
    const int e = r->volumes ? 0 : removed_clones_check_room(s, a, why);
    if (e < 0) return e;

    const struct app *other = r->leave_networks ? NULL : joined_app(s, a);
    if (!other) return swaps_check_removal(s, r->app, why);
    return err_say(why, -EBUSY, "app %s is joined to a network of %s: remove it first",
                   tenant_bare(other->name), tenant_bare(a->name));
}

int apply__app_remove(struct state *s, const Orlop__AppRemoveRequest *r, struct err *why) {
    int e = apply__may_remove(s, r, why);
    return e < 0 ? e : apply__remove_app(s, state_app(s, r->app), r);
}

static int release_container_data(struct state *s, struct app *a, bool prune) {
    void *value;
    int r = 0;
    for (size_t i = 0; !r && map_next(&a->services, &i, NULL, &value);) {
        struct service *svc = value;
        list_each (it, &svc->tasks)
            unsaved__release(list_entry(it, struct task, service_link), UNSAVED_ALL);
        if (prune) r = apply__prune_unwanted(s, svc);
    }
    return r;
}

int apply__remove_app(struct state *s, struct app *a, const Orlop__AppRemoveRequest *r) {
    bool first = !a->removing;
    if (r->volumes && s->rules >= RULES_TASK_DATA && release_container_data(s, a, !first) < 0)
        return -ENOMEM;
    apply__abandon_candidate(a);
    a->removing = true;
    a->remove_volumes |= r->volumes;
    a->leave_networks |= r->leave_networks;
    a->mod = s->applied_idx;
    a->updated_ms = s->now_ms;
    void *svc;
    for (size_t i = 0; first && map_next(&a->services, &i, NULL, &svc);) {
        struct service *one = svc;
        int e = forget_update(s, one);
        if (e < 0) return e;
        state__bump(&one->mod, &one->mod_before, s->applied_idx);
        state__touch_service(s, one);
        e = net_settle_vips(s, one);
        if (!e) e = apply__prune_unwanted(s, one);
        if (e < 0) return e;
    }
    if (first) state__emit(s, CHANGE_APP_REMOVING, a, NULL, NULL, NULL);
    return 0;
}

/* What another app uses stays, and KEPT says so: a sentence each. */
static int delete_volume(struct state *s, const struct app *a, const char *name,
                         const struct index *older, struct buf *kept) {
    const struct app *user = volname_user(s, name, a);
    struct err why;
    if (swaps_check_volume(s, name, &why) < 0) {
        buf_printf(kept, "%s%s", kept->len ? "; " : "", why.text);
        return 0;
    }
    if (!user) user = volname_find_app_in_old_specs(older, name);
    if (!user) locality_forget_everywhere(s, name);
    if (!user) return state__add_volume_tombstone(s, name, s->applied_idx);
    buf_printf(kept, "%svolume %s is kept: app %s uses it", kept->len ? "; " : "",
               tenant_bare(name), tenant_bare(user->name));
    return 0;
}

/* Iterates over the volumes that A runs with, and then those that only its newest revision has, which was rejected. */
static const Orlop__Volume *next_declared_volume(const struct app *a, size_t *at) {
    const Orlop__App *running = a->spec->app, *newest = app_history_at(a, 0)->app;
    if (*at < running->n_volumes) return running->volumes[(*at)++];

    while (newest != running && *at - running->n_volumes < newest->n_volumes) {
        const Orlop__Volume *v = newest->volumes[(*at)++ - running->n_volumes];
        if (!spec_has_volume(a->spec, v->name, spec_hash_of(v->name))) return v;
    }
    return NULL;
}

static int delete_volumes(struct state *s, const struct app *a, struct buf *kept) {
    struct index older = {0};
    bool more = false, counted = a->owner.set && s->rules >= RULES_VOLUMES_ON_NODES;
    size_t left = counted ? CHECK_TENANT_VOLUMES : SIZE_MAX; /* one that is kept takes as long */
    /* A node keeps a volume until its last container has ended, which may take a day: so long a tenant's must count. */
    int r = counted ? volname_collect_old_running_specs(a, &older) : 0;
    const Orlop__Volume *v;
    for (size_t i = 0; !r && !more && (v = next_declared_volume(a, &i));) {
        struct strv names = {0};
        if (!v->external) r = volname_list_expansions(s, a, v, &names);
        for (size_t k = 0; k < names.n && !r && !more; k++) {
            more = !left-- || !state__can_add_volume_tombstone(s, names.v[k]);
            if (!more) r = delete_volume(s, a, names.v[k], &older, kept);
        }
        strv_fini(&names);
    }
    index_fini(&older);
    if (more)
        buf_printf(
            kept,
            "%smore volumes are kept than a tenant can remove at once: run `orlop down -v` again",
            kept->len ? "; " : "");
    return r < 0 || buf_error(kept) == -ENOMEM ? -ENOMEM : 0;
}

/* Those that others are joined to stay, likewise. A one-off, or an update that goes back, may have joined since the removal
 * was asked for: no network outlives its app as that app's, by whatever rules. */
static int delete_networks(struct state *s, struct app *a, struct buf *kept) {
    list_each_safe (it, &a->networks) {
        struct network *n = list_entry(it, struct network, app_link);
        bool left = (a->leave_networks || n->n_users) && !n->retired;
        const struct app *user = left ? net_find_app_using(s, n, a) : net_find_undecided_user(s, n);
        if (user)
            buf_printf(kept, "%snetwork %s is kept: app %s is joined to it", kept->len ? "; " : "",
                       n->name, tenant_bare(user->name));
        int r = user || n->n_users ? net_detach_from_app(s, n) : net_retire(s, n);
        if (r < 0) return r;
    }
    return buf_error(kept) == -ENOMEM ? -ENOMEM : 0;
}

static int delete_parts(struct state *s, struct app *a, struct buf *kept) {
    void *value;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &value);) {
        int r = state__delete_service(s, value);
        if (r < 0) return r;
    }
    int r = delete_networks(s, a, kept);
    if (r < 0) return r;
    return a->remove_volumes ? delete_volumes(s, a, kept) : 0;
}

/* Only leftovers keep A in the state. */
static int delete_volumes_early(struct state *s, struct app *a) {
    struct buf kept;
    buf_init(&kept, KEPT_TEXT_MAX);
    int r = delete_volumes(s, a, &kept);
    a->remove_volumes = false;
    a->mod = s->applied_idx;
    if (!r) state__emit(s, CHANGE_APP_REMOVING, a, NULL, NULL, kept.len ? buf_str(&kept) : NULL);
    buf_fini(&kept);
    return r;
}

int apply__app_delete(struct state *s, const Orlop__EntryAppDelete *e, struct err *why) {
    struct app *a = state_app(s, e->app);
    if (!a || !a->removing) return err_say(why, -ECANCELED, "app %s is not being removed", e->app);
    if (!leftovers_allow_delete(a)) return err_say(why, -EBUSY, "app %s still has tasks", e->app);
    if (a->n_tasks) return delete_volumes_early(s, a);
    struct buf kept;
    buf_init(&kept, KEPT_TEXT_MAX);
    STATE_FEATURES_NOTIFY(describe_kept, s, a, &kept);
    int r = delete_parts(s, a, &kept);
    if (!r) state__emit(s, CHANGE_APP_DELETED, a, NULL, NULL, buf_str(&kept));
    buf_fini(&kept);
    if (r < 0) return r;
    map_del(&s->apps, a->name);
    state__free_app(a);
    return 0;
}
