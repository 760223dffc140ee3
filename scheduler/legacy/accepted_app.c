// SPDX-License-Identifier: Apache-2.0
/* Combines the accepted definitions of an app's services into one manifest. */
#include <errno.h>

#include "accepted.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "release_settings.h"
#include "scheduler/state/release/app_history.h"
#include "scheduler/state/rules.h"
#include "versions.h"

static void put_networks_and_volumes(struct draft *x, const struct spec *p,
                                     const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_networks; i++)
        draft_put(x, &x->networks, def->networks[i]->network,
                  spec_network(p, def->networks[i]->network));
    for (size_t i = 0; i < def->n_mounts; i++)
        if (def->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME)
            draft_put(x, &x->volumes, def->mounts[i]->source,
                      spec_volume(p, def->mounts[i]->source));
}

static void put_secrets_and_configs(struct draft *x, const struct spec *p,
                                    const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_secrets; i++)
        draft_put(x, &x->secrets, def->secrets[i]->source, spec_secret(p, def->secrets[i]->source));
    for (size_t i = 0; i < def->n_configs; i++)
        draft_put(x, &x->configs, def->configs[i]->source, spec_config(p, def->configs[i]->source));
}

/* The candidate adds SVC, which still waits for the candidate's migration. */
static bool is_added_and_waiting(const struct service *svc, const Orlop__Service *def) {
    list_each (it, &svc->tasks)
        if (rule_started(list_entry(it, struct task, service_link))) return false;
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const struct service *d = map_get(&svc->app->services, def->depends_on[i]->service);
        if (d && d->legacy.spec && !spec_find(d->legacy.spec, svc->name)) return true;
    }
    return false;
}

/* Replaces NEWEST in X with the accepted definition of SVC. */
static void put_accepted_definition(struct draft *x, const struct service *svc,
                                    const Orlop__Service *newest) {
    const struct spec *p = accepted_spec_before_migration(svc);
    if (!p) p = accepted_spec_of(svc);
    const struct spec_service *accepted = spec_find(p, svc->name);
    if (!accepted || is_added_and_waiting(svc, accepted->def)) {
        map_del(&x->services, svc->name);
        return;
    }
    Orlop__Service *def = p != svc->app->spec ? draft_put_service(x, accepted->def) : NULL;
    if (!def) return;
    draft_add_definitions(x, p->app);
    draft_claim_routes(x, def);
    put_networks_and_volumes(x, p, def);
    put_secrets_and_configs(x, p, def);
    /* `scale` changes only the newest revision. */
    if (check_manual_scaling_allowed(def, NULL) == 0 &&
        check_manual_scaling_allowed(newest, NULL) == 0 && def->mode == newest->mode &&
        (newest->replicas <= 1 || !rule_allows_one_replica(def)))
        def->replicas = newest->replicas;
}

/* Where two parts define a name differently, the candidate's secret or config may be what failed, so the older one is
 * used. But a service that has moved to the candidate's volume or network has its data and address there. */
static void put_services(struct draft *x, const struct app *a) {
    const Orlop__App *newest = a->spec->app;
    for (size_t i = 0; i < newest->n_services; i++) {
        const struct service *svc = map_get(&a->services, newest->services[i]->name);
        const Orlop__Service *def = map_get(&x->services, newest->services[i]->name);
        if (svc && def) put_accepted_definition(x, svc, def);
    }
    for (size_t i = 0; i < newest->n_services; i++) {
        const struct service *svc = map_get(&a->services, newest->services[i]->name);
        if (svc && map_get(&x->services, svc->name) && !accepted_has_candidate(svc) &&
            !accepted_spec_before_migration(svc))
            put_networks_and_volumes(x, a->spec, newest->services[i]);
    }
}

static struct spec *oldest_accepted_spec(const struct app *a) {
    struct spec *oldest = a->spec;
    map_each (struct service, svc, &a->services)
        if (accepted_has_candidate(svc) && accepted_spec_of(svc)->revision < oldest->revision)
            oldest = accepted_spec_of(svc);
    return oldest;
}

static bool collides_in(const Orlop__App *app, const Orlop__Service *def) {
    for (size_t i = 0; i < app->n_services; i++)
        if (app->services[i] != def && draft_services_collide(def, app->services[i])) return true;
    return false;
}

/* Takes networks, ports, dependencies and container names from the one revision P, where they are consistent. */
static void copy_ports_and_dependencies(struct draft *x, const struct spec *p) {
    draft_use_networks(x, p);
    map_each (Orlop__Service, def, &x->services) {
        const struct spec_service *found = spec_find(p, def->name);
        const Orlop__Service *then = found ? arena_copy(x->arena, &found->def->base) : NULL;
        if (then) {
            def->ports = then->ports;
            def->n_ports = then->n_ports;
            def->depends_on = then->depends_on;
            def->n_depends_on = then->n_depends_on;
            def->container_name = then->container_name;
        } else if (!found && collides_in(p->app, def)) {
            def->n_ports = 0;
            def->container_name = "";
            for (size_t k = 0; k < def->n_networks; k++)
                def->networks[k]->ipv4_address = def->networks[k]->ipv6_address = "";
        }
    }
}

/* NETWORKS and RELATIONS may be NULL. */
static int build_accepted_manifest(const struct app *a, const struct spec *networks,
                                   const struct spec *relations, struct arena *arena,
                                   Orlop__App *ret) {
    struct draft x;
    draft_init(&x, a->spec->app, arena);
    release_settings_undo(&x, a, NULL);
    put_services(&x, a);
    if (relations) copy_ports_and_dependencies(&x, relations);
    if (networks) draft_use_networks(&x, networks);
    int r = draft_finish(&x, ret);
    for (size_t i = 0; !r && !relations && i < ret->n_services; i++)
        if (collides_in(ret, ret->services[i])) r = -EINVAL;
    return r < 0 ? r : check_app_stored(ret, NULL);
}

int accepted_manifest(const struct app *a, const struct spec *networks, struct arena *arena,
                      Orlop__App *ret) {
    int r = build_accepted_manifest(a, networks, NULL, arena, ret);
    return r < 0 && r != -ENOMEM
               ? build_accepted_manifest(a, networks, oldest_accepted_spec(a), arena, ret)
               : r;
}

/* Whether a rollback has returned to SVC's accepted migration, which is not known to work on the
 * present data. */
static bool is_repeated_migration(const struct service *svc) {
    const struct spec *before = svc->legacy.spec;
    const struct spec_service *def = before ? spec_find(before, svc->name) : NULL;
    if (before) return def && def->awaited && before->cause == SPEC_ROLLBACK;
    const struct task *t = state_newest(svc, 1);
    return svc->repeats_migration &&
           !(t && rule_current(t) && t->status.state == ORLOP__TASK_STATE__COMPLETE);
}

static int list_repeated_migrations(const struct app *a, struct strv *ret) {
    for (size_t i = 0; i < a->spec->app->n_services; i++) {
        const struct service *svc = map_get(&a->services, a->spec->app->services[i]->name);
        if (svc && is_repeated_migration(svc) && strv_add(ret, svc->name) < 0) return -ENOMEM;
    }
    return 0;
}

struct spec *legacy_pin_accepted(const struct app *a) {
    struct spec *oldest = oldest_accepted_spec(a), *p;
    auto_strv struct strv repeated = {0};
    if (list_repeated_migrations(a, &repeated) < 0) return NULL;
    if ((oldest == a->spec && !repeated.n) || a->state->rules < RULES_ACCEPTED)
        return spec_pin(a->spec);
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    Orlop__App app = *a->spec->app;
    int r = oldest == a->spec ? 0 : accepted_manifest(a, NULL, &arena, &app);
    if (r < 0 && r != -ENOMEM) {
        p = app_history_rollback_target(a);
        return spec_pin(p ? p : oldest);
    }
    app.repeated_migrations = repeated.v;
    app.n_repeated_migrations = repeated.n;
    if (r < 0 || spec_copy(&app, oldest->revision, &p) < 0) return NULL;
    struct spec *pinned = spec_seal(p) == 0 ? spec_pin(p) : NULL;
    spec_unref(p);
    return pinned;
}
