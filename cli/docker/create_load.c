// SPDX-License-Identifier: Apache-2.0
/* Loads the generated Compose file with the ordinary loader. */
#include <errno.h>
#include <string.h>

#include "cli/compose/compose.h"
#include "cli/core/cli.h"
#include "create_parts.h"
#include "proto/base/buf.h"
#include "proto/base/mem.h"

enum { YAML_MAX = 8 << 20 };

static int append_escaped(const char *text, size_t n, void *to) {
    for (size_t i = 0; i < n; i++) {
        if (text[i] == '$') (void) buf_putc(to, '$'); /* prevent interpolation */
        (void) buf_putc(to, text[i]);
    }
    return 0;
}

void create_serialize_compose(const json_t *file, struct buf *ret) {
    (void) json_dump_callback(file, append_escaped, ret, JSON_COMPACT);
}

/* Collects warnings up to the first error, and returns that error. */
static int collect_compose_issues(const struct compose_project *p, const struct create_file *f,
                                  json_t *warnings, struct err *err) {
    const struct compose_issue *all;
    auto_free char *own = need(mem_printf("services.%s.", f->service));
    size_t n = compose_issues(p, &all);
    for (size_t i = 0; i < n; i++) {
        const char *field =
            str_starts(all[i].path, own) ? f->field_of(all[i].path + strlen(own)) : NULL;
        if (!field) field = all[i].path;
        if (!all[i].warning) return err_say(err, -EINVAL, "%s: %s", field, all[i].text);
        if (str_eq(all[i].kind, "traefik")) continue; /* create_load() drops the routes */
        create_push(warnings, json_sprintf("%s: %s", field, all[i].text));
    }
    return 0;
}

int create_load(const struct create_file *f, struct arena *a, Orlop__App **ret, json_t *warnings,
                struct err *err) {
    struct compose_project *p = NULL;
    struct buf text;
    buf_init(&text, YAML_MAX);
    create_serialize_compose(f->file, &text);
    const struct compose_options o = {
        .more = buf_str(&text), .no_files = true, .project_name = f->app};
    int r = buf_error(&text);
    if (!r) r = compose_load(&o, &p);
    if (!r) r = compose_to_manifest(p, a, ret);
    /* Traefik labels on these containers are meant for a real Traefik, so they create no routes. */
    for (size_t i = 0; !r && i < (*ret)->n_services; i++) {
        (*ret)->services[i]->n_routes = 0;
        (*ret)->services[i]->unread_labels = need(arena_strdup(a, ""));
    }
    int wrong = p ? collect_compose_issues(p, f, warnings, err) : 0;
    compose_project_free(p);
    buf_fini(&text);
    return wrong ? wrong : r < 0 ? err_set(err, r, "cannot convert the request to an app") : 0;
}

void create_add_pair(Orlop__KeyValue ***list, size_t *n, const char *key, const char *value,
                     struct arena *a) {
    Orlop__KeyValue *pair = need(arena_alloc(a, sizeof *pair)),
                    **all = need(arena_alloc(a, (*n + 1) * sizeof *all));
    orlop__key_value__init(pair);
    pair->key = need(arena_strdup(a, key));
    pair->value = need(arena_strdup(a, value));
    for (size_t i = 0; i < *n; i++) all[i] = (*list)[i];
    all[(*n)++] = pair;
    *list = all;
}

void create_add_label(Orlop__Service *s, const char *key, const char *value, struct arena *a) {
    create_add_pair(&s->service_labels, &s->n_service_labels, key, value, a);
}
