// SPDX-License-Identifier: Apache-2.0
/* Reduces a project to selected services and their dependencies. */
#include <errno.h>
#include <string.h>

#include "load.h"

static bool route_uses(const struct cf_node *route, const char *secret) {
    const char *certificate = cf_get_str(route, "certificate"), *key = cf_get_str(route, "key");
    const char *users = cf_get_str(cf_get(route, "basic_auth"), "secret");
    if (users && str_eq(users, secret)) return true;
    for (uint32_t i = 0; cf_is(route, CF_SEQ) && i < route->n; i++)
        if (route_uses(route->items[i], secret)) return true;
    return (certificate && str_eq(certificate, secret)) || (key && str_eq(key, secret));
}

static bool service_uses(const struct cf_node *service, const char *section, const char *key) {
    if (str_eq(section, "secrets") && route_uses(cf_get(cf_get(service, "x-orlop"), "route"), key))
        return true;
    const struct cf_node *uses = cf_get(service, section);
    if (str_eq(section, "networks")) return cf_get(uses, key);
    for (uint32_t i = 0; uses && i < uses->n; i++) {
        const char *source = cf_get_str(uses->items[i], "source"),
                   *type = cf_get_str(uses->items[i], "type");
        bool named = !str_eq(section, "volumes") || (type && str_eq(type, "volume"));
        if (named && source && str_eq(source, key)) return true;
    }
    return false;
}

bool cf_is_used(const struct cf_node *model, const char *section, const char *key) {
    const struct cf_node *services = cf_get(model, "services");
    for (uint32_t i = 0; i < services->n; i++)
        if (service_uses(services->entries[i].value, section, key)) return true;
    return false;
}

struct selection {
    const char *const *names;
    size_t n;
    const char *missing;
};

static void take(struct compose_project *c, struct cf_node *to, const struct cf_node *services,
                 const char *name) {
    struct cf_node *service = cf_get(services, name);
    if (service && !cf_get(to, name)) cf_put(c, to, name, service);
}

const char *cf_service_of_container(struct compose_project *c, const struct cf_node *services,
                                    const char *container) {
    for (uint32_t i = 0; i < services->n; i++) {
        const char *own = cf_get_str(services->entries[i].value, "container_name"),
                   *service = services->entries[i].key;
        if (str_eq(own ? own : cf_printf(c, "%s-%s-1", c->name, service), container))
            return service;
    }
    return NULL;
}

/* Whose namespaces SERVICE shares by the name of a container. */
static void take_joined(struct compose_project *c, struct cf_node *to,
                        const struct cf_node *services, const struct cf_node *service) {
    static const char *const keys[] = {"network_mode", "pid", "ipc"};
    for (size_t i = 0; i < array_len(keys); i++) {
        const char *mode = cf_get_str(service, keys[i]);
        if (!mode || !str_starts(mode, "container:")) continue;
        const char *host = cf_service_of_container(c, services, mode + strlen("container:"));
        if (host) take(c, to, services, host);
    }
}

struct cf_node *cf_choose_services(struct compose_project *c, const struct cf_node *services,
                                   const char *const *names, size_t n, bool alone) {
    struct cf_node *kept = cf_new(c, CF_MAP, services);
    for (size_t i = 0; i < n; i++) take(c, kept, services, names[i]);
    for (uint32_t i = 0; !alone && i < kept->n; i++) {
        const struct cf_node *on = cf_get(kept->entries[i].value, "depends_on");
        for (uint32_t k = 0; on && k < on->n; k++) take(c, kept, services, on->entries[k].key);
        take_joined(c, kept, services, kept->entries[i].value);
    }
    return kept;
}

/* A secret that only a build has is not the manifest's, but stays in the model. */
static bool builds_use(const struct cf_node *model, const char *section, const char *key) {
    const struct cf_node *services = cf_get(model, "services");
    for (uint32_t i = 0; str_eq(section, "secrets") && i < services->n; i++)
        if (service_uses(cf_get(services->entries[i].value, "build"), section, key)) return true;
    return false;
}

static void drop_unused(struct cf_node *model, const char *section) {
    struct cf_node *map = cf_get(model, section);
    for (uint32_t i = 0; map && i < map->n;) {
        const char *key = map->entries[i].key;
        if (cf_is_used(model, section, key) || builds_use(model, section, key))
            i++;
        else
            cf_del(map, key);
    }
    if (map && !map->n) cf_del(model, section);
}

static void select_services(struct compose_project *c, void *arg) {
    static const char *const sections[] = {"networks", "volumes", "secrets", "configs"};
    struct selection *s = arg;
    const struct cf_node *services = cf_get(c->model, "services");
    for (size_t i = 0; i < s->n; i++)
        if (!cf_get(services, s->names[i])) s->missing = s->names[i];
    if (s->missing) return;
    const struct cf_node *chosen = cf_choose_services(c, services, s->names, s->n, false);
    struct cf_node *kept = cf_new(c, CF_MAP, services);
    c->unselected = cf_new(c, CF_MAP, services);
    for (uint32_t i = 0; i < services->n; i++) { /* in the file's order */
        const char *name = services->entries[i].key;
        cf_put(c, cf_get(chosen, name) ? kept : c->unselected, name, services->entries[i].value);
    }
    cf_put(c, c->model, "services", kept);
    for (size_t i = 0; i < array_len(sections); i++) drop_unused(c->model, sections[i]);
}

bool compose_is_attached(const struct compose_project *c, const char *service) {
    const struct cf_node *s = cf_get(cf_get(c->model, "services"), service);
    return !cf_get(s, "attach") || cf_get_bool(s, "attach");
}

bool compose_has_volume(const struct compose_project *c, const char *key) {
    return cf_get(cf_get(c->model, "volumes"), key) != NULL;
}

int compose_select(struct compose_project *c, const char *const *names, size_t n,
                   const char **ret_missing) {
    struct selection s = {.names = names, .n = n};
    int r = cf_guard(c, select_services, &s);
    if (r < 0) cf_no_memory_issue(c);
    *ret_missing = s.missing;
    return r < 0 ? r : s.missing ? -ENOENT : 0;
}
