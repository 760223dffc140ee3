// SPDX-License-Identifier: Apache-2.0
#include "traefik_labels.h"

#include <ctype.h>
#include <strings.h>

static char *lower_copy(struct compose_project *c, const char *s) {
    char *copy = cf_strdup(c, s);
    for (char *at = copy; *at; at++) *at = (char) tolower((unsigned char) *at);
    return copy;
}

/* Returns false unless KEY is PREFIX "NAME.REST". */
static bool add_to_group(struct compose_project *c, struct cf_node *groups, const char *prefix,
                         const char *key, struct cf_node *value) {
    const char *start = str_starts(key, prefix) ? key + strlen(prefix) : "";
    const char *dot = strchr(start, '.');
    if (!dot) return false;
    const char *name = cf_strndup(c, start, (size_t) (dot - start));
    if (!cf_get(groups, name)) cf_put(c, groups, name, cf_new(c, CF_MAP, value));
    cf_put(c, cf_get(groups, name), dot + 1, value);
    return true;
}

static void read_label_map(struct compose_project *c, const struct cf_node *map,
                           struct traefik_labels *l) {
    static const char prefix[] = "traefik.";
    for (uint32_t i = 0; map && i < map->n; i++) {
        const struct cf_entry *e = &map->entries[i];
        if (e->value->kind != CF_STR || strncasecmp(e->key, prefix, strlen(prefix)) != 0) continue;
        const char *key = lower_copy(c, e->key + strlen(prefix));
        l->n++;
        if (!add_to_group(c, l->routers, "http.routers.", key, e->value) &&
            !add_to_group(c, l->services, "http.services.", key, e->value) &&
            !add_to_group(c, l->middlewares, "http.middlewares.", key, e->value))
            cf_put(c, l->other, key, e->value);
    }
}

void traefik_read_labels(struct compose_project *c, const struct cf_node *service,
                         struct traefik_labels *ret) {
    *ret = (struct traefik_labels){.routers = cf_new(c, CF_MAP, NULL),
                                   .services = cf_new(c, CF_MAP, NULL),
                                   .middlewares = cf_new(c, CF_MAP, NULL),
                                   .other = cf_new(c, CF_MAP, NULL)};
    read_label_map(c, cf_get(service, "labels"), ret);
    read_label_map(c, cf_get(cf_get(service, "deploy"), "labels"), ret);
}

bool traefik_is_false(const struct cf_node *label) {
    return label && (strcasecmp(label->s, "false") == 0 || strcasecmp(label->s, "f") == 0 ||
                     str_eq(label->s, "0"));
}

bool traefik_is_true(const struct cf_node *label) {
    return label && !traefik_is_false(label);
}

const char *traefik_next_item(struct compose_project *c, const char **list) {
    if (!*list) return NULL;
    const char *item = *list + strspn(*list, ", \t\r\n");
    size_t n = strcspn(item, ",");
    *list = item + n;
    while (n && isspace((unsigned char) item[n - 1])) n--;
    return n ? cf_strndup(c, item, n) : NULL;
}

const char *traefik_normalize_name(struct compose_project *c, const char *reference) {
    char *name = lower_copy(c, reference);
    if (str_ends(name, "@docker") || str_ends(name, "@swarm")) *strrchr(name, '@') = 0;
    return name;
}

/* As in Traefik, two different definitions of one name make it unusable. */
static void collect_middlewares(struct compose_project *c, const struct cf_node *services,
                                struct cf_node *all) {
    for (uint32_t i = 0; services && i < services->n; i++) {
        struct traefik_labels l;
        traefik_read_labels(c, services->entries[i].value, &l);
        if (traefik_is_false(cf_get(l.other, "enable"))) continue;
        for (uint32_t k = 0; k < l.middlewares->n; k++) {
            const struct cf_entry *e = &l.middlewares->entries[k];
            const struct cf_node *old = cf_get(all, e->key);
            cf_put(c, all, e->key,
                   !old || cf_equal(old, e->value) ? e->value : cf_new(c, CF_MAP, NULL));
        }
    }
}

const struct cf_node *traefik_find_middleware(struct cf_manifest *m, const char *name) {
    if (!m->middlewares) {
        m->middlewares = cf_new(m->c, CF_MAP, NULL);
        collect_middlewares(m->c, cf_get(m->model, "services"), m->middlewares);
        collect_middlewares(m->c, m->c->unselected, m->middlewares);
    }
    return cf_get(m->middlewares, name);
}
