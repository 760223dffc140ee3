// SPDX-License-Identifier: Apache-2.0
#include "join.h"

#include <errno.h>

#include "candidate.h"
#include "draft.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"

struct join {
    struct draft draft; /* begins as the accepted release */
    const struct spec *accepted, *running;
};

static void add_alias(struct join *x, Orlop__Service *def, const char *name) {
    Orlop__ServiceNetwork **networks =
        arena_alloc(x->draft.arena, (def->n_networks + 1) * sizeof *networks);
    for (size_t i = 0; networks && i < def->n_networks; i++) {
        Orlop__ServiceNetwork *n = networks[i] =
            arena_copy(x->draft.arena, &def->networks[i]->base);
        const char **aliases =
            n ? arena_alloc(x->draft.arena, (n->n_aliases + 1) * sizeof *aliases) : NULL;
        if (!aliases) return;
        if (strv_has(&(struct strv){.v = n->aliases, .n = n->n_aliases}, name)) continue;

        for (size_t k = 0; k < n->n_aliases; k++) aliases[k] = n->aliases[k];
        aliases[n->n_aliases++] = name;
        n->aliases = aliases;
    }
    if (networks) def->networks = networks;
}

/* A renamed database must not start a second time on the same files. The accepted services still use its old name. */
static void replace_predecessors(struct join *x, Orlop__Service *def) {
    for (size_t i = 0; i < x->accepted->app->n_services; i++) {
        const Orlop__Service *was = x->accepted->app->services[i];
        if (spec_find(x->running, was->name) ||
            !draft_takes_over_writable_mount(x->accepted, was, x->running, def->name))
            continue;
        map_del(&x->draft.services, was->name);
        add_alias(x, def, was->name);
    }
}

/* The other accepted services must be able to reach DEF. WAS is NULL if the candidate adds it. */
static void use_accepted_networks(const struct join *x, const Orlop__Service *was,
                                  Orlop__Service *def) {
    if (was && was->n_networks && def->n_networks) {
        def->networks = was->networks;
        def->n_networks = was->n_networks;
        return;
    }

    size_t kept = 0;
    for (size_t i = 0; i < def->n_networks; i++)
        if (spec_network(x->accepted, def->networks[i]->network))
            def->networks[kept++] = def->networks[i];
    def->n_networks = kept;
}

/* Replaces everything in DEF that can conflict with other services, or refers to them. */
static void use_accepted_relations(const Orlop__Service *was, Orlop__Service *def) {
    static const Orlop__Service unrelated = ORLOP__SERVICE__INIT;
    const Orlop__Service *from = was ? was : &unrelated;

    def->ports = from->ports;
    def->n_ports = from->n_ports;
    def->routes = from->routes;
    def->n_routes = from->n_routes;
    def->canary = from->canary;
    def->networks = from->networks;
    def->n_networks = from->n_networks;
    def->depends_on = from->depends_on;
    def->n_depends_on = from->n_depends_on;
    def->network_mode = from->network_mode;
    def->network_of = from->network_of;
    def->pid_of = from->pid_of;
    def->ipc_of = from->ipc_of;
    def->pre_start_of = from->pre_start_of;
    def->container_name = from->container_name;
    if (was) def->replicas = was->replicas;
}

static void put_service(struct join *x, const char *name, bool keeps_relations) {
    const struct spec_service *found = spec_find(x->accepted, name);
    const Orlop__Service *was = found ? found->def : NULL;
    const struct spec_service *running = spec_find(x->running, name);
    Orlop__Service *def = arena_copy(x->draft.arena, &running->def->base);
    if (!def) return;

    use_accepted_networks(x, was, def);
    if (!keeps_relations) use_accepted_relations(was, def);
    if (!running->once) replace_predecessors(x, def);
    draft_import_service(&x->draft, x->running, def);

    /* The data is in the volumes that it mounts now, so other services that share one follow it. */
    for (size_t i = 0; i < def->n_mounts; i++) {
        const Orlop__Mount *m = def->mounts[i];
        if (m->kind == ORLOP__MOUNT__KIND__VOLUME)
            draft_put(&x->draft, &x->draft.volumes, m->source, spec_volume(x->running, m->source));
    }
}

static bool is_mounted(const struct draft *d, const char *volume) {
    map_each (const Orlop__Service, def, &d->services)
        for (size_t k = 0; k < def->n_mounts; k++)
            if (str_eq(def->mounts[k]->source, volume)) return true;
    return false;
}

/* A volume that a service has left becomes unused data, as it would on acceptance. */
static void remove_abandoned_volumes(struct join *x) {
    for (size_t i = 0; i < x->accepted->app->n_volumes; i++) {
        const char *key = x->accepted->app->volumes[i]->key;
        if (!spec_volume(x->running, key) && !is_mounted(&x->draft, key))
            map_del(&x->draft.volumes, key);
    }
}

static int check_conflicts(const Orlop__App *app, const struct map *joined, struct err *why) {
    for (size_t i = 0; i < app->n_services; i++) {
        const Orlop__Service *def = app->services[i];
        if (!map_get(joined, def->name)) continue;

        for (size_t k = 0; k < app->n_services; k++) {
            const Orlop__Service *other = app->services[k];
            if (k != i &&
                (draft_services_collide(def, other) || draft_services_share_route(def, other)))
                return err_say(why, -EINVAL, "%s conflicts with %s", def->name, other->name);
        }
    }
    return 0;
}

static int compose(const struct app *a, const struct map *services, bool keeps_relations,
                   struct spec **ret, struct err *why) {
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    struct join x = {.accepted = a->release.accepted, .running = a->spec};
    draft_init(&x.draft, x.accepted->app, &arena);

    const char *name;
    for (size_t i = 0; map_next(services, &i, &name, NULL);) put_service(&x, name, keeps_relations);
    remove_abandoned_volumes(&x);

    Orlop__App app;
    int r = draft_finish(&x.draft, &app);
    if (!r && keeps_relations) r = check_conflicts(&app, services, why);
    if (!r) r = check_app_kept(&app, why);
    return r < 0 ? r : spec_copy_sealed(&app, x.accepted->revision, ret);
}

int join_accepted_release(struct app *a, const struct map *services, struct err *why) {
    struct spec *p = NULL;
    int r = compose(a, services, true, &p, NULL);
    if (r < 0 && r != -ENOMEM) r = compose(a, services, false, &p, why);

    if (!r) r = candidate_add_variant(a, p);
    if (!r) candidate_set_accepted(a, p);
    spec_unref(p);
    return r;
}
