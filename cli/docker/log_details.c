// SPDX-License-Identifier: Apache-2.0
#include "log_details.h"

#include <string.h>

#include "cli/core/cli.h"
#include "create.h"
#include "proto/base/buf.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "schema.h"

/* Adds the PAIRS whose keys are in the comma-separated NAMES. */
static void select_pairs(struct map *to, const char *names, Orlop__KeyValue *const *pairs,
                         size_t n) {
    auto_free char *copy = need(mem_strdup(names));
    struct map wanted = {0};
    for (char *rest = copy, *name; (name = strsep(&rest, ","));)
        ensure(map_set(&wanted, name, copy) == 0);
    for (size_t i = 0; i < n; i++)
        if (map_get(&wanted, pairs[i]->key))
            ensure(map_set(to, pairs[i]->key, str_writable(pairs[i]->value)) == 0);
    map_fini(&wanted);
}

static void put_url_encoded(struct buf *b, const char *s) {
    for (; *s; s++) {
        bool letter = (*s >= 'a' && *s <= 'z') || (*s >= 'A' && *s <= 'Z');
        if (letter || strchr("0123456789-_.~ ", *s))
            buf_putc(b, *s == ' ' ? '+' : *s);
        else
            buf_printf(b, "%%%02X", (unsigned char) *s);
    }
}

char *docker_log_details(const Orlop__Service *s) {
    json_t *sent = docker_load_sent_host_config(s),
           *options = json_object_get(json_object_get(sent, "LogConfig"), "Config");
    struct map chosen = {0};
    struct strv names = {0};
    struct buf b;
    const char *name;
    select_pairs(&chosen, schema_text(options, "labels"), s->labels, s->n_labels);
    select_pairs(&chosen, schema_text(options, "env"), s->environment, s->n_environment);
    for (size_t i = 0; map_next(&chosen, &i, &name, NULL);) ensure(strv_add(&names, name) == 0);
    strv_sort(&names);
    buf_init(&b, DOCKER_DETAILS_MAX);
    for (size_t i = 0; i < names.n; i++) {
        if (i) buf_putc(&b, ',');
        put_url_encoded(&b, names.v[i]);
        buf_putc(&b, '=');
        put_url_encoded(&b, map_get(&chosen, names.v[i]));
    }
    buf_putc(&b, ' ');
    char *ret = buf_take(&b);
    buf_fini(&b);
    strv_fini(&names);
    map_fini(&chosen);
    json_decref(sent);
    return ret;
}
