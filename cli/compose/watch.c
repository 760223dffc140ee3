// SPDX-License-Identifier: Apache-2.0
/* Reads `develop.watch` for `orlop watch`. It is not part of the manifest. */
#include <errno.h>
#include <string.h>

#include "load.h"

static enum compose_watch_action parse_watch_action(const char *word) {
    static const char *const words[] = {[COMPOSE_WATCH_REBUILD] = "rebuild",
                                        [COMPOSE_WATCH_SYNC] = "sync",
                                        [COMPOSE_WATCH_RESTART] = "restart",
                                        [COMPOSE_WATCH_SYNC_RESTART] = "sync+restart",
                                        [COMPOSE_WATCH_SYNC_EXEC] = "sync+exec"};
    size_t i = 0;
    while (i + 1 < array_len(words) && !str_eq(words[i], word)) i++;
    return (enum compose_watch_action) i; /* the schema has no others */
}

static const char **sequence_to_strings(struct compose_project *c, const struct cf_node *seq) {
    const char **list = cf_alloc(c, ((seq ? seq->n : 0) + 1) * sizeof *list);
    for (uint32_t i = 0; seq && i < seq->n; i++) list[i] = seq->items[i]->s;
    return list;
}

static const char **map_to_env_strings(struct compose_project *c, const struct cf_node *map) {
    const char **list = cf_alloc(c, ((map ? map->n : 0) + 1) * sizeof *list);
    for (uint32_t i = 0; map && i < map->n; i++) {
        const char *value = map->entries[i].value->s;
        list[i] = cf_printf(c, "%s=%s", map->entries[i].key, value ? value : "");
    }
    return list;
}

static const struct compose_watch_mount *mounts_of(struct compose_project *c,
                                                   const struct cf_node *service, size_t *ret_n) {
    const struct cf_node *seq = cf_get(service, "volumes"), *volumes = cf_get(c->model, "volumes");
    struct compose_watch_mount *list = cf_alloc(c, ((seq ? seq->n : 0) + 1) * sizeof *list);
    *ret_n = 0;
    for (uint32_t i = 0; seq && i < seq->n; i++) {
        const struct cf_node *m = seq->items[i];
        const char *source = cf_get_str(m, "source"), *target = cf_get_str(m, "target");
        if (source && !str_eq(cf_get_str(m, "type"), "bind"))
            source = cf_volume_device(c, cf_get(volumes, source));
        if (target)
            list[(*ret_n)++] = (struct compose_watch_mount){
                .source = source ? cf_path_expand(c, source) : NULL, .target = target};
    }
    return list;
}

struct watch_query {
    const char *service;
    struct compose_watch *list;
    size_t n;
};

static void load_watch_rules(struct compose_project *c, void *arg) {
    struct watch_query *q = arg;
    const struct cf_node *service = cf_get(cf_get(c->model, "services"), q->service),
                         *watch = cf_get(cf_get(service, "develop"), "watch");
    if (!watch) return;
    size_t n_mounts;
    const struct compose_watch_mount *mounts = mounts_of(c, service, &n_mounts);
    q->list = cf_alloc(c, (watch->n + 1) * sizeof *q->list);
    for (uint32_t i = 0; i < watch->n; i++) {
        const struct cf_node *one = watch->items[i], *exec = cf_get(one, "exec");
        const char *target = cf_get_str(one, "target");
        struct compose_watch *w = &q->list[q->n++];
        w->action = parse_watch_action(cf_get_str(one, "action"));
        w->path = cf_get_str(one, "path");
        w->target = target ? target : "";
        w->ignore = sequence_to_strings(c, cf_get(one, "ignore"));
        w->include = sequence_to_strings(c, cf_get(one, "include"));
        w->initial_sync = cf_get_bool(one, "initial_sync");
        w->exec = sequence_to_strings(c, cf_get(exec, "command"));
        w->exec_env = map_to_env_strings(c, cf_get(exec, "environment"));
        w->exec_privileged = cf_get_bool(exec, "privileged");
        w->exec_user = cf_get_str(exec, "user");
        w->exec_directory = cf_get_str(exec, "working_dir");
        w->mounts = mounts;
        w->n_mounts = n_mounts;
    }
}

int compose_get_watch_rules(struct compose_project *c, const char *service,
                            const struct compose_watch **ret, size_t *ret_n) {
    struct watch_query q = {.service = service};
    int r = cf_guard(c, load_watch_rules, &q);
    *ret = q.list;
    *ret_n = q.n;
    return r;
}
