// SPDX-License-Identifier: Apache-2.0
#include "oneoff_release.h"

#include <string.h>

#include "cli/compose/pre_start.h"
#include "proto/model/revision.h"

/* --- selecting ------------------------------------------------------------------------------- */

struct references {
    struct strv services, networks, volumes, secrets, configs;
};

static void add_once(struct strv *names, const char *name) {
    if (*name && !strv_has(names, name)) ensure(strv_add(names, name) == 0);
}

static void add_references(struct references *to, const Orlop__Service *s) {
    for (size_t i = 0; i < s->n_depends_on; i++) add_once(&to->services, s->depends_on[i]->service);
    for (size_t i = 0; i < s->n_networks; i++) add_once(&to->networks, s->networks[i]->network);
    for (size_t i = 0; i < s->n_secrets; i++) add_once(&to->secrets, s->secrets[i]->source);
    for (size_t i = 0; i < s->n_configs; i++) add_once(&to->configs, s->configs[i]->source);
    for (size_t i = 0; i < s->n_mounts; i++) {
        add_once(&to->services, s->mounts[i]->of_service);
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME)
            add_once(&to->volumes, s->mounts[i]->source);
    }
}

/* Keeps the messages in FIELD of APP whose KEY is in the same field of USED, and frees that. */
#define KEEP_REFERENCED(app, used, field, key)                                                     \
    do {                                                                                           \
        size_t kept_ = 0;                                                                          \
        for (size_t i_ = 0; i_ < (app)->n_##field; i_++)                                           \
            if (strv_has(&(used)->field, (app)->field[i_]->key))                                   \
                (app)->field[kept_++] = (app)->field[i_];                                          \
        (app)->n_##field = kept_;                                                                  \
        strv_fini(&(used)->field);                                                                 \
    } while (0)

void oneoff_release_select(Orlop__App *app, Orlop__Service *service) {
    struct references used = {0};
    pre_start_drop_dependencies(app, service);
    add_once(&used.services, service->name);
    for (size_t i = 0; i < used.services.n; i++) { /* the loop appends dependencies */
        const Orlop__Service *s = revisions_find_service(app, used.services.v[i]);
        if (s) add_references(&used, s);
    }

    KEEP_REFERENCED(app, &used, services, name);
    KEEP_REFERENCED(app, &used, networks, key);
    KEEP_REFERENCED(app, &used, volumes, key);
    KEEP_REFERENCED(app, &used, secrets, name);
    KEEP_REFERENCED(app, &used, configs, name);

    /* The app keeps its routes and ports. Here they would only need further secrets and permissions. */
    for (size_t i = 0; i < app->n_services; i++) {
        Orlop__Service *s = app->services[i];
        s->n_routes = 0;
        s->canary = NULL;
        if (s != service) s->n_ports = 0;
    }
    app->n_repeated_migrations = 0;
}

/* --- options --------------------------------------------------------------------------------- */

typedef bool same_key_fn(const void *a, const void *b);

static bool same_text(const void *a, const void *b) {
    return str_eq(a, b);
}

static bool same_pair_key(const void *a, const void *b) {
    return str_eq(((const Orlop__KeyValue *) a)->key, ((const Orlop__KeyValue *) b)->key);
}

static bool same_mount_target(const void *a, const void *b) {
    return str_eq(((const Orlop__Mount *) a)->target, ((const Orlop__Mount *) b)->target);
}

static bool same_volume_key(const void *a, const void *b) {
    return str_eq(((const Orlop__Volume *) a)->key, ((const Orlop__Volume *) b)->key);
}

static bool same_message(const void *a, const void *b) {
    return revisions_messages_equal(a, b);
}

/* Merges two arrays of pointers. An item of MORE replaces the item of BASE that has its key. */
static void *merge_lists(const void *base, size_t *n, const void *more, size_t n_more,
                         same_key_fn *same, struct arena *a) {
    const void **all = need(arena_alloc(a, (*n + n_more + 1) * sizeof *all));
    if (*n) memcpy(all, base, *n * sizeof *all);
    for (size_t i = 0; i < n_more; i++) {
        const void *item = ((const void *const *) more)[i];
        size_t at = 0;
        while (at < *n && !same(all[at], item)) at++;
        all[at] = item;
        if (at == *n) (*n)++;
    }
    return all;
}
#define MERGE(to, from, field, same, a)                                                            \
    ((to)->field =                                                                                 \
         merge_lists((to)->field, &(to)->n_##field, (from)->field, (from)->n_##field, same, a))

static void override_process(Orlop__Service *s, const struct oneoff *o,
                             const Orlop__Service *given) {
    s->tty = o->tty;
    s->stdin_open = false;
    if (o->user) s->user = given->user;
    if (o->workdir) s->working_dir = given->working_dir;
    if (o->entrypoint) {
        s->has_entrypoint = given->has_entrypoint;
        s->entrypoint = given->entrypoint;
        s->n_entrypoint = given->n_entrypoint;
    }
    if (o->entrypoint || *o->command) {
        s->has_command = given->has_command;
        s->command = given->command;
        s->n_command = given->n_command;
    }
}

static bool sets_variable(const Orlop__Service *s, const char *name) {
    for (size_t i = 0; i < s->n_environment; i++)
        if (str_eq(s->environment[i]->key, name)) return true;
    return false;
}

/* `-e NAME` removes a variable that the client's environment lacks. */
static void override_environment(Orlop__Service *s, const Orlop__Service *given, struct arena *a) {
    const struct strv removed = {.v = given->unset_environment, .n = given->n_unset_environment};
    size_t kept = 0;
    for (size_t i = 0; i < s->n_environment; i++)
        if (!strv_has(&removed, s->environment[i]->key)) s->environment[kept++] = s->environment[i];
    s->n_environment = kept;

    kept = 0;
    for (size_t i = 0; i < s->n_unset_environment; i++)
        if (!sets_variable(given, s->unset_environment[i]))
            s->unset_environment[kept++] = s->unset_environment[i];
    s->n_unset_environment = kept;

    MERGE(s, given, environment, same_pair_key, a);
    MERGE(s, given, unset_environment, same_text, a);
}

void oneoff_release_apply_options(Orlop__App *app, Orlop__Service *service, const struct oneoff *o,
                                  const Orlop__App *parsed, struct arena *a) {
    const Orlop__Service *given = parsed->services[0];
    override_process(service, o, given);
    override_environment(service, given, a);
    MERGE(service, given, labels, same_pair_key, a);
    MERGE(service, given, cap_add, same_text, a);
    MERGE(service, given, cap_drop, same_text, a);
    MERGE(service, given, mounts, same_mount_target, a);
    if (!o->service_ports) service->n_ports = 0;
    MERGE(service, given, ports, same_message, a);

    /* `-v KEY:PATH` means the release's volume, if it has one with that key. */
    Orlop__App declared = *parsed;
    MERGE(&declared, app, volumes, same_volume_key, a);
    app->volumes = declared.volumes;
    app->n_volumes = declared.n_volumes;
}
