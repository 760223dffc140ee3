// SPDX-License-Identifier: Apache-2.0
#include "release_settings.h"
#include "update.h"

#include "accepted_spec.h"
#include "added.h"
#include "proto/base/str.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/rules.h"

/* One deployment, which replaced BEFORE with AFTER. */
struct undo {
    struct draft *draft;
    const struct app *app;
    const struct service *failed;
    const struct spec *before, *after;
    bool changed;
};

/* --- comparisons ----------------------------------------------------------------------------- */

static bool same_replica_settings(const Orlop__Service *a, const Orlop__Service *b) {
    return a->replicas == b->replicas && draft_messages_equal(a->autoscale, b->autoscale);
}

static bool same_routes(const Orlop__Service *a, const Orlop__Service *b) {
    if (a->n_routes != b->n_routes) return false;
    for (size_t i = 0; i < a->n_routes; i++)
        if (!draft_messages_equal(a->routes[i], b->routes[i])) return false;
    return true;
}

static bool same_policies(const Orlop__Service *a, const Orlop__Service *b) {
    return draft_messages_equal(a->snapshot, b->snapshot) &&
           draft_messages_equal(a->choice, b->choice);
}

/* A change of the lease is not a setting: it replaces the containers, so their update reverts it. */
static bool differs_in_standby_settings(const Orlop__Service *a, const Orlop__Service *b) {
    return a->standby && b->standby && a->lease_extra_ms == b->lease_extra_ms &&
           !draft_messages_equal(a->standby, b->standby);
}

static bool is_redefined(const struct undo *u, const char *service) {
    const struct spec_service *was = spec_find(u->before, service),
                              *is = spec_find(u->after, service);
    return is && (!was || !spec_is_alike(was, is));
}

static bool is_part_of_update(const struct undo *u, const struct service *svc) {
    const uint64_t first =
        legacy_is_added(svc) ? svc->legacy.spec->revision + 1 : svc->update.first_revision;
    if (!first || u->after->revision < first || u->after->cause != SPEC_DEPLOY) return false;
    if (u->before->revision < first || is_redefined(u, svc->name)) return true;
    const struct spec_service *def = spec_find(u->after, svc->name);
    for (size_t i = 0; def && i < def->def->n_depends_on; i++) {
        const Orlop__Dependency *dep = def->def->depends_on[i];
        if (dep->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED &&
            is_redefined(u, dep->service))
            return true;
    }
    return false;
}

static bool keeps_new_definition(const struct undo *u, const char *service) {
    const struct service *svc = map_get(&u->app->services, service);
    if (!svc || svc == u->failed || !is_redefined(u, service)) return false;
    return u->failed ? !update_has_failed(svc) : !accepted_has_candidate(svc);
}

/* --- services that both revisions have ------------------------------------------------------- */

/* A rejected definition keeps its backend ports, because its containers may still serve. The proxies get those of the
 * old containers from the last good revision. */
static void restore_routes(struct undo *u, Orlop__Service *def, const Orlop__Service *was) {
    Orlop__Service *old = arena_copy(u->draft->arena, &was->base);
    for (size_t i = 0; old && is_redefined(u, def->name) && i < old->n_routes; i++) {
        const Orlop__Route *now = draft_find_route(def, old->routes[i]);
        if (!now) continue;
        old->routes[i]->port = now->port;
        old->routes[i]->h2c = now->h2c;
        old->routes[i]->https_backend = now->https_backend;
    }
    if (!old || same_routes(def, old)) return;
    def->routes = old->routes;
    def->n_routes = old->n_routes;
    def->unread_labels = old->unread_labels;
    if (!def->n_routes) def->canary = NULL;
    draft_claim_routes(u->draft, def);
    u->changed = true;
}

static void undo_service(struct undo *u, Orlop__Service *def, const Orlop__Service *was,
                         const Orlop__Service *is) {
    if (!same_replica_settings(was, is) && same_replica_settings(def, is) &&
        was->mode == def->mode && !was->schedule == !def->schedule) {
        def->replicas = was->replicas;
        def->autoscale = was->autoscale;
        u->changed = true;
    }
    if (!same_policies(was, is) && same_policies(def, is)) {
        def->snapshot = was->snapshot;
        def->choice = was->choice;
        u->changed = true;
    }
    if (differs_in_standby_settings(was, is) && draft_messages_equal(def->standby, is->standby)) {
        def->standby = was->standby;
        u->changed = true;
    }
    if (!same_routes(was, is) && same_routes(def, is)) restore_routes(u, def, was);
}

/* A mounted secret is part of a container's definition, so the update of that container reverts it. */
static bool is_changed_route_secret(const struct undo *u, const Orlop__Content *was) {
    const Orlop__Content *is = spec_secret(u->after, was->name);
    if (!u->before->has_routes || !is || draft_messages_equal(was, is)) return false;
    const Orlop__App *app = u->app->spec->app;
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; k < app->services[i]->n_secrets; k++)
            if (str_eq(app->services[i]->secrets[k]->source, was->name)) return false;
    return true;
}

static void undo_secret(struct undo *u, const Orlop__Content *was) {
    if (!is_changed_route_secret(u, was) ||
        !draft_messages_equal(map_get(&u->draft->secrets, was->name),
                              spec_secret(u->after, was->name)))
        return;
    draft_put(u->draft, &u->draft->secrets, was->name, was);
    u->changed = true;
}

/* --- added and removed services -------------------------------------------------------------- */

/* Whether DEF, which the deployment has added or changed, has data or keeps serving. */
static bool outlives_rejection(const struct undo *u, const struct spec_service *def) {
    const struct service *svc = map_get(&u->app->services, def->def->name);
    if (!svc || !rule_wanted(svc) || def->once || def->def->schedule) return false;
    const bool added = !spec_find(u->before, svc->name);
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        const bool serves = rule_healthy(t) && !t->status.failures &&
                            legacy_update_is_stable(t, u->app->state->now_ms, NULL) &&
                            spec_is_alike(t->def, def) && !canary_is_unproven(t);
        if (added ? data_in_task(t) : u->failed && serves) return true;
    }
    return added ? svc->update.phase || !update_is_stateless(svc)
                 : keeps_new_definition(u, svc->name);
}

/* Any part of the release that stays may need the added services. A migration stays for its logs. */
static void remove_added(struct undo *u) {
    const struct spec_service *defs = u->after->services;
    for (size_t i = 0; i < u->after->app->n_services; i++)
        if (is_redefined(u, defs[i].def->name) && outlives_rejection(u, &defs[i])) return;
    for (size_t i = 0; i < u->after->app->n_services; i++)
        if (!defs[i].once && !defs[i].def->schedule && !spec_find(u->before, defs[i].def->name))
            u->changed |= map_del(&u->draft->services, defs[i].def->name) != NULL;
}

/* A renamed database must not start a second time on the same files. */
static bool conflicts_with_kept_service(const struct undo *u, const Orlop__Service *removed) {
    const char *name;
    void *def;
    for (size_t i = 0; map_next(&u->draft->services, &i, &name, &def);) {
        if (is_redefined(u, name) && !keeps_new_definition(u, name)) continue;
        if (draft_services_collide(removed, def) ||
            draft_takes_over_writable_mount(u->before, removed, u->app->spec, name))
            return true;
    }
    return false;
}

/* A job is rejected with any service of its revision. */
static bool was_rejected(const struct spec *p, const struct spec_service *def) {
    for (size_t i = 0; def->def->schedule && i < p->app->n_services; i++)
        if (p->services[i].failed) return true;
    return def->failed;
}

/* The last accepted definition of SERVICE before the deployment, or NULL. */
static const struct spec_service *accepted_before(const struct undo *u, const char *service) {
    for (size_t i = 0; i < u->app->n_history; i++) {
        const struct spec *p = u->app->history[i];
        const struct spec_service *def = spec_find(p, service);
        if (p->revision <= u->before->revision && !(def && was_rejected(p, def))) return def;
    }
    return NULL;
}

/* An old migration is saved with the accepted release, but a rejection does not run it again. */
static void restore_removed(struct undo *u, const char *service) {
    const struct spec_service *was = accepted_before(u, service);
    if (!was || (u->failed && was->once && !was->def->schedule) ||
        conflicts_with_kept_service(u, was->def))
        return;
    draft_add_definitions(u->draft, was->app);
    const Orlop__Service *def = draft_put_service(u->draft, was->def);
    if (def) draft_claim_routes(u->draft, def);
    u->changed = true;
}

/* --- deployments ----------------------------------------------------------------------------- */

static void undo_deployment(struct undo *u) {
    const Orlop__App *before = u->before->app;
    remove_added(u);
    for (size_t i = 0; i < before->n_services; i++) {
        const char *name = before->services[i]->name;
        const struct spec_service *is = spec_find(u->after, name);
        Orlop__Service *def = map_get(&u->draft->services, name);
        if (is && def && !keeps_new_definition(u, name))
            undo_service(u, def, before->services[i], is->def);
    }
    for (size_t i = 0; i < before->n_services; i++) {
        const char *name = before->services[i]->name;
        if (!spec_find(u->after, name) && !map_get(&u->draft->services, name))
            restore_removed(u, name);
    }
    for (size_t i = 0; i < before->n_secrets; i++) undo_secret(u, before->secrets[i]);
    if (u->changed) draft_add_definitions(u->draft, before);
}

/* Selects the deployment that made the revision at INDEX, and returns whether it is to be undone. */
static bool select_deployment(struct undo *u, size_t index) {
    u->after = app_history_at(u->app, index);
    u->before = app_history_at(u->app, index + 1);
    if (u->failed) return is_part_of_update(u, u->failed);
    map_each (struct service, svc, &u->app->services)
        if (is_part_of_update(u, svc)) return true;
    return false;
}

bool release_settings_undo(struct draft *d, const struct app *a, const struct service *failed) {
    struct undo u = {.draft = d, .app = a, .failed = failed};
    for (size_t i = 0; i < a->n_history; i++)
        if (select_deployment(&u, i)) undo_deployment(&u);
    return u.changed;
}

static bool changes_settings(const struct undo *u) {
    for (size_t i = 0; i < u->after->app->n_services; i++) {
        const struct spec_service *is = &u->after->services[i];
        if (!is->once && !is->def->schedule && !spec_find(u->before, is->def->name)) return true;
    }
    for (size_t i = 0; i < u->before->app->n_services; i++) {
        const Orlop__Service *was = u->before->app->services[i];
        const struct spec_service *is = spec_find(u->after, was->name);
        if (!is || !same_replica_settings(was, is->def) || !same_routes(was, is->def) ||
            !same_policies(was, is->def) || differs_in_standby_settings(was, is->def))
            return true;
    }
    for (size_t i = 0; i < u->before->app->n_secrets; i++)
        if (is_changed_route_secret(u, u->before->app->secrets[i])) return true;
    return false;
}

bool release_settings_changed(const struct service *svc) {
    struct undo u = {.app = svc->app, .failed = svc};
    for (size_t i = 0; i < svc->app->n_history; i++)
        if (select_deployment(&u, i) && changes_settings(&u)) return true;
    return false;
}
