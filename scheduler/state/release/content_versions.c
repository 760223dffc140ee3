// SPDX-License-Identifier: Apache-2.0
#include "content_versions.h"

#include <stdio.h>

#include "proto/base/str.h"

enum { VERSION_NAME_MAX = 64, ROUTE_SECRETS_MAX = 3 };

static const char *key_of(const Orlop__Content *c) {
    return *c->version_of ? c->version_of : c->name;
}

static bool is_same_version(const Orlop__Content *a, const Orlop__Content *b) {
    Orlop__Content renamed = *a;
    renamed.name = b->name;
    renamed.version_of = b->version_of;
    return str_eq(key_of(a), key_of(b)) && draft_messages_equal(&renamed, b);
}

/* Returns the stored name. */
static const char *store_as(struct draft *d, struct map *contents, const Orlop__Content *value,
                            const char *name) {
    Orlop__Content *copy = arena_alloc(d->arena, sizeof *copy);
    char *stored_name = arena_strdup(d->arena, name);
    if (!copy || !stored_name) return value->name; /* draft_finish() reports it */

    *copy = *value;
    copy->name = stored_name;
    copy->version_of = str_eq(name, key_of(value)) ? "" : key_of(value);
    draft_put(d, contents, stored_name, copy);
    return stored_name;
}

/* Points *REFERENCE at VALUE, which may be NULL. The names are numbered, because viewers may see them, and a digest
 * would let them guess a password. */
static void use_value(struct draft *d, struct map *contents, const Orlop__Content *value,
                      const char **reference) {
    if (!value) return;

    char numbered[VERSION_NAME_MAX];
    const char *name = key_of(value);
    const Orlop__Content *stored = map_get(contents, name);
    for (unsigned number = 2; stored && !is_same_version(stored, value); number++) {
        snprintf(numbered, sizeof numbered, "%.50s.v%u", key_of(value), number);
        name = numbered;
        stored = map_get(contents, name);
    }
    *reference = stored ? stored->name : store_as(d, contents, value, name);
}

void content_versions_use_for_mounts(struct draft *d, const struct spec *from,
                                     Orlop__Service *def) {
    for (size_t i = 0; i < def->n_secrets; i++) {
        const char **source = &def->secrets[i]->source;
        use_value(d, &d->secrets, spec_secret(from, *source), source);
    }
    for (size_t i = 0; i < def->n_configs; i++) {
        const char **source = &def->configs[i]->source;
        use_value(d, &d->configs, spec_config(from, *source), source);
    }
}

static size_t list_route_secrets(Orlop__Route *route, const char **ret[static ROUTE_SECRETS_MAX]) {
    size_t n = 0;
    ret[n++] = &route->certificate;
    ret[n++] = &route->key;
    if (route->options && route->options->basic_auth)
        ret[n++] = &route->options->basic_auth->secret;
    return n;
}

void content_versions_use_for_route(struct draft *d, const struct spec *from, Orlop__Route *route) {
    const char **secrets[ROUTE_SECRETS_MAX];
    const size_t n = list_route_secrets(route, secrets);
    for (size_t i = 0; i < n; i++)
        use_value(d, &d->secrets, spec_secret(from, *secrets[i]), secrets[i]);
}

/* --- simplifying ----------------------------------------------------------------------------- */

struct usage {
    struct draft *draft;
    struct map *contents; /* its secrets or its configs */
    struct map used;      /* the names that services refer to */
};

static void visit_references(struct usage *u,
                             void (*visit)(struct usage *u, const char **reference)) {
    map_each (const Orlop__Service, def, &u->draft->services) {
        if (u->contents == &u->draft->configs) {
            for (size_t i = 0; i < def->n_configs; i++) visit(u, &def->configs[i]->source);
            continue;
        }

        for (size_t i = 0; i < def->n_secrets; i++) visit(u, &def->secrets[i]->source);
        for (size_t i = 0; i < def->n_routes; i++) {
            const char **secrets[ROUTE_SECRETS_MAX];
            const size_t n = list_route_secrets(def->routes[i], secrets);
            for (size_t k = 0; k < n; k++) visit(u, secrets[k]);
        }
    }
}

static void mark_used(struct usage *u, const char **reference) {
    draft_put(u->draft, &u->used, *reference, u);
}

static void return_to_key(struct usage *u, const char **reference) {
    const Orlop__Content *version = map_get(u->contents, *reference);
    if (!version || !*version->version_of) return;

    const Orlop__Content *under_key = map_get(u->contents, version->version_of);
    const bool key_is_taken =
        under_key && map_get(&u->used, under_key->name) && !is_same_version(under_key, version);
    if (key_is_taken) return;

    map_del(&u->used, *reference);
    *reference = store_as(u->draft, u->contents, version, version->version_of);
    mark_used(u, reference);
}

static void simplify(struct draft *d, struct map *contents) {
    struct usage u = {.draft = d, .contents = contents};
    visit_references(&u, mark_used);
    visit_references(&u, return_to_key);

    map_each (const Orlop__Content, c, contents)
        if (*c->version_of && !map_get(&u.used, c->name)) map_del(contents, c->name);
    map_fini(&u.used);
}

void content_versions_simplify(struct draft *d) {
    simplify(d, &d->secrets);
    simplify(d, &d->configs);
}

static bool has_versions(Orlop__Content *const *contents, size_t n) {
    for (size_t i = 0; i < n; i++)
        if (*contents[i]->version_of) return true;
    return false;
}

bool content_versions_exist(const Orlop__App *app) {
    return has_versions(app->secrets, app->n_secrets) || has_versions(app->configs, app->n_configs);
}

int content_versions_simplify_manifest(struct arena *arena, Orlop__App *app) {
    if (!content_versions_exist(app)) return 0;

    struct draft d;
    draft_init(&d, app, arena);
    return draft_finish(&d, app);
}
