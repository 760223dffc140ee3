// SPDX-License-Identifier: Apache-2.0
/* A setting keeps its current value if an env file sets it, or if both Compose files compute it from variables in the same
 * way. If the text has changed too, the earlier value returns, and consequences/returns.c checks its variables.
 * A revision of release 0.6 has no origin. Then the other one decides, and without either the value stays. */
#include "values.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/model/origin.h"
#include "proto/model/revision.h"

enum { SETTING_MAX = 320 };

struct merge {
    struct draft *draft;
    Orlop__Service *def;
    const Orlop__Service *now;
};

/* OLD and CURRENT may be NULL. OLD then also describes the current value. */
static bool takes_current_value(const struct merge *m, Orlop__Interpolation *old,
                                const Orlop__Interpolation *current) {
    if (!m->def->origin) return current != NULL;
    if (!old) return false;
    if (!m->now->origin) {
        old->n_variables = 0;
        return true;
    }
    if (!current || !str_eq(old->text_digest, current->text_digest)) return false;
    *old = *current;
    return true;
}

/* --- the environment ------------------------------------------------------------------------- */

static bool keeps_variable(const struct merge *m, const struct environment *old,
                           const struct environment *current, const char *key) {
    if (!m->def->origin && !m->now->origin) return true;
    if (map_get(&old->of_files, key) || (!m->def->origin && map_get(&current->of_files, key)))
        return true;

    /* A password that has moved from the Compose file into a variable must not return from there. */
    Orlop__Interpolation *was = map_get(&old->interpolated, key);
    const Orlop__Interpolation *is = map_get(&current->interpolated, key);
    if (map_get(&current->of_files, key) || (!was && is && is->n_variables)) {
        if (was) was->n_variables = 0;
        return true;
    }
    return takes_current_value(m, was, is);
}

/* Whether a variable that the service no longer has was removed from its source, not from the Compose file. */
static bool stays_removed(const struct merge *m, const struct environment *old,
                          const struct environment *current, const char *key) {
    const struct strv unset = {.v = m->now->unset_environment, .n = m->now->n_unset_environment};
    if (map_get(&old->of_files, key)) return map_len(&current->of_files) > 0;
    return map_get(&old->interpolated, key) && strv_has(&unset, key);
}

/* The reverse: a variable that the earlier Compose file would get today. */
static bool stays_added(const struct merge *m, const struct environment *old,
                        const struct environment *current, const char *key) {
    const struct strv unset = {.v = m->def->unset_environment, .n = m->def->n_unset_environment};
    if (map_get(&current->of_files, key)) return true;
    if (!m->def->origin && !m->now->origin) return true;
    return map_get(&old->interpolated, key) && strv_has(&unset, key);
}

/* KEY stays added or removed, so the service does not get the earlier value of its variable. */
static void use_current_origin(const struct environment *old, const struct environment *current,
                               const char *key) {
    Orlop__Interpolation *was = map_get(&old->interpolated, key);
    const Orlop__Interpolation *is = map_get(&current->interpolated, key);
    if (was && is)
        *was = *is;
    else if (was)
        was->n_variables = 0;
}

static int compare_keys(const void *a, const void *b) {
    return strcmp((*(Orlop__KeyValue *const *) a)->key, (*(Orlop__KeyValue *const *) b)->key);
}

static void merge_variables(const struct merge *m, const struct environment *old,
                            const struct environment *current, Orlop__KeyValue **all) {
    Orlop__Service *def = m->def;
    size_t n = 0;
    for (size_t i = 0; i < def->n_environment; i++) {
        Orlop__KeyValue *variable = def->environment[i];
        const char *value = map_get(&current->values, variable->key);
        if (value && keeps_variable(m, old, current, variable->key)) variable->value = value;
        if (value || !stays_removed(m, old, current, variable->key))
            all[n++] = variable;
        else
            use_current_origin(old, current, variable->key);
    }

    const size_t n_earlier = n;
    for (size_t i = 0; i < m->now->n_environment; i++) {
        Orlop__KeyValue *variable = m->now->environment[i];
        if (map_get(&old->values, variable->key) || !stays_added(m, old, current, variable->key))
            continue;
        all[n++] = variable;
        use_current_origin(old, current, variable->key);
    }
    if (n > n_earlier) qsort(all, n, sizeof *all, compare_keys);
    def->environment = all;
    def->n_environment = n;
}

static bool has_same_variables(const Orlop__Service *def, const struct environment *other) {
    for (size_t i = 0; i < def->n_environment; i++) {
        const char *value = map_get(&other->values, def->environment[i]->key);
        if (!value || !str_eq(value, def->environment[i]->value)) return false;
    }
    return def->n_environment == map_len(&other->values);
}

static void keep_environment(const struct merge *m) {
    Orlop__Service *def = m->def;
    struct environment old, current;
    const int a = environment_index(def, &old), b = environment_index(m->now, &current);
    Orlop__KeyValue **all = arena_alloc(
        m->draft->arena, (def->n_environment + m->now->n_environment + 1) * sizeof(void *));
    if (a < 0 || b < 0 || !all)
        m->draft->no_memory = true;
    else
        merge_variables(m, &old, &current, all);

    /* Another order would replace the containers. */
    if (has_same_variables(def, &current)) {
        def->environment = m->now->environment;
        def->unset_environment = m->now->unset_environment;
        def->n_unset_environment = m->now->n_unset_environment;
    }
    /* A later rollback must still know where the added ones came from. */
    if (def->origin && map_len(&current.of_files)) {
        def->origin->from_env_files = m->now->origin->from_env_files;
        def->origin->n_from_env_files = m->now->origin->n_from_env_files;
    }
    environment_fini(&old);
    environment_fini(&current);
}

/* --- other settings -------------------------------------------------------------------------- */

/* Unlike a variable, such a setting goes back unless the earlier revision says that it has variables. */
static bool keeps_setting(const struct merge *m, const char *setting) {
    return m->def->origin && m->now->origin &&
           takes_current_value(m, origin_find(m->def, setting), origin_find(m->now, setting));
}

static void keep_commands(const struct merge *m) {
    Orlop__Service *def = m->def;
    if (keeps_setting(m, "command")) {
        def->command = m->now->command;
        def->n_command = m->now->n_command;
    }
    if (keeps_setting(m, "entrypoint")) {
        def->entrypoint = m->now->entrypoint;
        def->n_entrypoint = m->now->n_entrypoint;
    }
    if (def->healthcheck && m->now->healthcheck && keeps_setting(m, "healthcheck")) {
        def->healthcheck->test = m->now->healthcheck->test;
        def->healthcheck->n_test = m->now->healthcheck->n_test;
    }
}

static void keep_configs(const struct merge *m, const struct spec *current) {
    char setting[SETTING_MAX];
    for (size_t i = 0; i < m->def->n_configs; i++) {
        const char *name = m->def->configs[i]->source;
        snprintf(setting, sizeof setting, ORIGIN_CONFIGS "%s", name);
        if (spec_config(current, name) && keeps_setting(m, setting))
            draft_put(m->draft, &m->draft->configs, name, spec_config(current, name));
    }
}

static void keep_count(const struct merge *m) {
    const Orlop__Origin *old = m->def->origin, *current = m->now->origin;
    const bool file_is_same = old && current && old->has_replicas == current->has_replicas &&
                              old->replicas == current->replicas;
    const bool has_fixed_count = m->def->autoscale || m->now->autoscale || m->def->schedule ||
                                 m->now->schedule || *m->def->container_name ||
                                 m->def->mode != m->now->mode;
    if (file_is_same && !has_fixed_count && m->now->replicas) m->def->replicas = m->now->replicas;
}

/* --- secrets --------------------------------------------------------------------------------- */

static void use_current_secret(struct draft *d, const struct spec *current, const char *name) {
    if (spec_secret(current, name)) draft_put(d, &d->secrets, name, spec_secret(current, name));
}

/* Files are matched by path, because a rotation may give the new value another name. NOW may be NULL. */
static void keep_secrets(struct draft *d, Orlop__Service *def, const struct spec *current,
                         const Orlop__Service *now) {
    for (size_t i = 0; i < def->n_secrets; i++) {
        Orlop__ContentUse *use = def->secrets[i];
        const Orlop__ContentUse *same = now ? revisions_find_secret_at(now, use->target) : NULL;
        if (same) use->source = same->source;
        use_current_secret(d, current, use->source);
    }
    for (size_t i = 0; i < def->n_routes; i++) {
        Orlop__Route *route = def->routes[i];
        const Orlop__Route *same = now ? draft_find_route(now, route) : NULL;
        if (same && *same->key && *route->key) {
            route->certificate = same->certificate;
            route->key = same->key;
        }
        use_current_secret(d, current, route->certificate);
        use_current_secret(d, current, route->key);
        if (route->options && route->options->basic_auth)
            use_current_secret(d, current, route->options->basic_auth->secret);
    }
}

void values_keep(struct draft *d, Orlop__Service *def, const struct spec *current) {
    const struct spec_service *now = spec_find(current, def->name);
    keep_secrets(d, def, current, now ? now->def : NULL);
    if (!now) return;

    const struct merge m = {d, def, now->def};
    keep_environment(&m);
    keep_commands(&m);
    keep_configs(&m, current);
    keep_count(&m);
}
