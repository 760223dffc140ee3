// SPDX-License-Identifier: Apache-2.0
/* Combines the accepted definitions of an app's services into one manifest. */
#include <errno.h>

#include "accepted.h"
#include "proto/validate/check.h"
#include "rules.h"

/* Borrowed messages by name. An entry that is replaced keeps its position. */
struct parts {
    struct map services, networks, volumes, secrets, configs;
    bool no_memory;
};

static void put(struct parts *x, struct map *to, const char *name, const void *message) {
    if (message && map_set(to, name, (void *) (uintptr_t) message) < 0) x->no_memory = true;
}

static void put_networks(struct parts *x, const Orlop__App *app) {
    for (size_t i = 0; i < app->n_networks; i++)
        put(x, &x->networks, app->networks[i]->key, app->networks[i]);
}

static void put_definitions(struct parts *x, const Orlop__App *app) {
    put_networks(x, app);
    for (size_t i = 0; i < app->n_volumes; i++)
        put(x, &x->volumes, app->volumes[i]->key, app->volumes[i]);
    for (size_t i = 0; i < app->n_secrets; i++)
        put(x, &x->secrets, app->secrets[i]->name, app->secrets[i]);
    for (size_t i = 0; i < app->n_configs; i++)
        put(x, &x->configs, app->configs[i]->name, app->configs[i]);
}

static void put_attachments(struct parts *x, const struct spec *p, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_networks; i++)
        put(x, &x->networks, def->networks[i]->network, spec_network(p, def->networks[i]->network));
    for (size_t i = 0; i < def->n_mounts; i++)
        if (def->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME)
            put(x, &x->volumes, def->mounts[i]->source, spec_volume(p, def->mounts[i]->source));
}

static void put_contents(struct parts *x, const struct spec *p, const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_secrets; i++)
        put(x, &x->secrets, def->secrets[i]->source, spec_secret(p, def->secrets[i]->source));
    for (size_t i = 0; i < def->n_configs; i++)
        put(x, &x->configs, def->configs[i]->source, spec_config(p, def->configs[i]->source));
}

/* The candidate adds SVC, which still waits for the candidate's migration. */
static bool is_added_and_waiting(const struct service *svc, const Orlop__Service *def) {
    list_each (it, &svc->tasks)
        if (rule_started(list_entry(it, struct task, service_link))) return false;
    for (size_t i = 0; i < def->n_depends_on; i++) {
        const struct service *d = map_get(&svc->app->services, def->depends_on[i]->service);
        if (d && d->acceptance.spec && !spec_find(d->acceptance.spec, svc->name)) return true;
    }
    return false;
}

static void put_service(struct parts *x, const struct service *svc, const Orlop__Service *newest,
                        struct arena *arena) {
    const struct spec *p = accepted_spec_of(svc);
    const struct spec_service *accepted = spec_find(p, svc->name);
    if (!accepted || is_added_and_waiting(svc, accepted->def)) return;
    Orlop__Service *def = arena_copy(arena, &accepted->def->base);
    put(x, &x->services, svc->name, def);
    x->no_memory |= !def;
    if (!def || !accepted_has_candidate(svc)) return;
    put_attachments(x, p, def);
    put_contents(x, p, def);
    /* `scale` changes only the newest revision. */
    if (check_may_scale(def, NULL) == 0 && check_may_scale(newest, NULL) == 0 &&
        def->mode == newest->mode && (newest->replicas <= 1 || !rule_allows_one_replica(def)))
        def->replicas = newest->replicas;
}

/* Where two parts define a name differently, the candidate's secret or config may be what failed, so the older one is
 * used. But a service that has moved to the candidate's volume or network has its data and address there. */
static void put_services(struct parts *x, const struct app *a, struct arena *arena) {
    const Orlop__App *newest = a->spec->app;
    for (size_t i = 0; i < newest->n_services; i++) {
        const struct service *svc = map_get(&a->services, newest->services[i]->name);
        if (svc) put_service(x, svc, newest->services[i], arena);
    }
    const char *name;
    void *def;
    for (size_t i = 0; map_next(&x->services, &i, &name, &def);)
        if (!accepted_has_candidate(map_get(&a->services, name))) put_attachments(x, a->spec, def);
}

static void relink(const struct parts *x, Orlop__Service *def, const struct spec *networks) {
    const struct spec_service *then = networks ? spec_find(networks, def->name) : NULL;
    if (then) {
        def->networks = then->def->networks;
        def->n_networks = then->def->n_networks;
    }
    for (size_t i = 0; i < def->n_depends_on; i++)
        if (!map_get(&x->services, def->depends_on[i]->service))
            def->depends_on[i]->optional = true;
}

/* Moves the values of M into an array in ARENA. */
static void *take_values(struct map *m, struct arena *arena, size_t *ret_n) {
    void **values = arena_alloc(arena, (map_len(m) + 1) * sizeof *values);
    *ret_n = 0;
    for (size_t i = 0; values && map_next(m, &i, NULL, &values[*ret_n]);) ++*ret_n;
    map_fini(m);
    return values;
}

int accepted_manifest(const struct app *a, const struct spec *networks, struct arena *arena,
                      Orlop__App *ret) {
    struct parts x = {0};
    void *def;
    put_definitions(&x, a->spec->app);
    put_services(&x, a, arena);
    if (networks) put_networks(&x, networks->app);
    for (size_t i = 0; map_next(&x.services, &i, NULL, &def);) relink(&x, def, networks);
    *ret = *a->spec->app;
    ret->services = take_values(&x.services, arena, &ret->n_services);
    ret->networks = take_values(&x.networks, arena, &ret->n_networks);
    ret->volumes = take_values(&x.volumes, arena, &ret->n_volumes);
    ret->secrets = take_values(&x.secrets, arena, &ret->n_secrets);
    ret->configs = take_values(&x.configs, arena, &ret->n_configs);
    return x.no_memory || arena->exhausted ? -ENOMEM : check_app_stored(ret, NULL);
}

struct spec *accepted_release(const struct app *a) {
    uint64_t oldest = a->spec->revision;
    void *svc;
    for (size_t i = 0; map_next(&a->services, &i, NULL, &svc);)
        if (accepted_has_candidate(svc) && accepted_spec_of(svc)->revision < oldest)
            oldest = accepted_spec_of(svc)->revision;
    if (oldest == a->spec->revision || a->state->rules < RULES_ACCEPTED) return spec_pin(a->spec);
    SCOPED_ARENA(arena, SPEC_BUDGET_BYTES);
    Orlop__App app;
    struct spec *p;
    int r = accepted_manifest(a, NULL, &arena, &app);
    if (r < 0 && r != -ENOMEM) return spec_pin(a->spec);
    if (r < 0 || spec_copy(&app, oldest, &p) < 0) return NULL;
    struct spec *pinned = spec_seal(p) == 0 ? spec_pin(p) : NULL;
    spec_unref(p);
    return pinned;
}
