// SPDX-License-Identifier: Apache-2.0
/* Secret and config endpoints, for the objects of `orlop secret`. The ID is the name; data is never returned. */
#include <errno.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "cli/docker/create_parts.h"
#include "cli/docker/inspect.h"
#include "docker.h"
#include "proto/base/mem.h"
#include "proto/codec/base64.h"

struct contents {
    const Orlop__ContentListAnswer *all;
    const Orlop__WriteAnswer *written;
    json_t *filters;
    Orlop__StoredContent sent;
};

static const struct schema members[] = {{"Name Data", SCHEMA_TEXT, NULL},
                                        {"Labels", SCHEMA_PAIRS, NULL},
                                        {"Driver Templating", SCHEMA_REFUSED, NULL},
                                        {0}};

static void fini(struct call *c) {
    struct contents *x = c->data;
    json_decref(x->filters);
    if (x->sent.data.len) explicit_bzero(x->sent.data.data, x->sent.data.len);
}

static struct contents *init_call_data(struct call *c) {
    struct contents *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    c->fini = fini;
    orlop__stored_content__init(&x->sent);
    x->sent.config = str_starts(endpoint_strip_api_version(http_path(c->http), NULL), "/configs");
    c->kind = x->sent.config ? "config" : "secret";
    return x;
}

static void request_secrets_and_configs(struct call *c, void (*next)(struct call *c)) {
    struct contents *x = c->data;
    Orlop__ContentListRequest q = ORLOP__CONTENT_LIST_REQUEST__INIT;
    call_request(c, ORLOP__METHOD__CONTENT_LIST, &q, &x->all);
    call_then(c, next);
}

/* --- reads ------------------------------------------------------------------------------------- */

/* Secrets and configs are immutable, so the creation time serves as the version. */
static json_t *content_to_json(const Orlop__ContentInfo *m) {
    return need(json_pack("{s:s, s:{s:I}, s:o, s:o, s:{s:s, s:o}}", "ID", m->name, "Version",
                          "Index", (json_int_t) m->created_unix_ms, "CreatedAt",
                          docker_json_timestamp(m->created_unix_ms), "UpdatedAt",
                          docker_json_timestamp(m->created_unix_ms), "Spec", "Name", m->name,
                          "Labels", docker_json_string_map(m->labels, m->n_labels)));
}

static void respond_list(struct call *c) {
    const struct contents *x = c->data;
    const json_t *f = x->filters;
    json_t *list = need(json_array());
    for (size_t i = 0; i < x->all->n_contents; i++) {
        const Orlop__ContentInfo *m = x->all->contents[i];
        json_t *one = content_to_json(m);
        if (str_eq(m->kind, c->kind) && endpoint_filter_matches_prefix(f, "id", m->name) &&
            endpoint_filter_matches_prefix(f, "name", m->name) &&
            endpoint_filter_equals(f, "names", m->name) &&
            endpoint_filter_matches_labels(f,
                                           json_object_get(json_object_get(one, "Spec"), "Labels")))
            create_push(list, json_incref(one));
        json_decref(one);
    }
    call_respond(c, 200, list);
}

void docker_list_secrets_or_configs(struct call *c) {
    struct contents *x = init_call_data(c);
    x->filters = call_parse_filters(c, ",id,label,name,names,");
    if (x->filters) request_secrets_and_configs(c, respond_list);
}

/* Returns NULL after sending an error response. */
static const Orlop__ContentInfo *find_secret_or_config(struct call *c) {
    const struct contents *x = c->data;
    for (size_t i = 0; i < x->all->n_contents; i++) {
        const Orlop__ContentInfo *m = x->all->contents[i];
        if (str_eq(m->kind, c->kind) && str_eq(m->name, c->name)) return m;
    }
    call_refuse(c, 404, "%s %s not found", c->kind, c->name);
    return NULL;
}

static void respond_content(struct call *c) {
    const Orlop__ContentInfo *m = find_secret_or_config(c);
    if (m) call_respond(c, 200, content_to_json(m));
}

void docker_inspect_secret_or_config(struct call *c) {
    (void) init_call_data(c);
    request_secrets_and_configs(c, respond_content);
}

/* --- writes ------------------------------------------------------------------------------------ */

/* Returns false after sending an error response. */
static bool parse_body(struct call *c) {
    struct contents *x = c->data;
    if (!call_parse_json_body(c, members)) return false;
    const char *coded = schema_text(c->body, "Data");
    const size_t n = strlen(coded);
    uint8_t *data = need(arena_alloc(&c->arena, n + 1));
    const ssize_t len = base64_decode(coded, n, 0, data, n);
    if (len < 0) {
        call_refuse(c, 400, "Data must be base64");
        return false;
    }
    x->sent.data = (ProtobufCBinaryData){.len = (size_t) len, .data = data};
    x->sent.name = call_strdup(c, schema_text(c->body, "Name"));
    x->sent.labels =
        docker_json_to_key_values(c, json_object_get(c->body, "Labels"), &x->sent.n_labels);
    return true;
}

static void send_create_request(struct call *c, bool compare, void (*next)(struct call *c)) {
    struct contents *x = c->data;
    Orlop__ContentCreateRequest q = ORLOP__CONTENT_CREATE_REQUEST__INIT;
    q.request = call_next_request_id(c);
    q.content = &x->sent;
    q.compare = compare;
    call_request(c, ORLOP__METHOD__CONTENT_CREATE, &q, &x->written);
    call_then(c, next);
}

static void respond_created(struct call *c) {
    call_respond(c, 201, json_pack("{s:s}", "ID", ((struct contents *) c->data)->sent.name));
}

void docker_create_secret_or_config(struct call *c) {
    (void) init_call_data(c);
    if (parse_body(c)) send_create_request(c, false, respond_created);
}

static void respond_unchanged(struct call *c) {
    call_respond_text(c, 200, "text/plain", "");
}

/* `docker stack deploy` updates every secret and config, so accept an update that changes
 * nothing. */
static void compare(struct call *c) {
    const struct contents *x = c->data;
    const Orlop__ContentInfo *m = find_secret_or_config(c);
    if (!m || !docker_check_object_version(c, (uint64_t) m->created_unix_ms)) return;
    json_auto_t *has = docker_json_string_map(m->labels, m->n_labels),
                *wanted = docker_json_string_map(x->sent.labels, x->sent.n_labels);
    if (!str_eq(x->sent.name, m->name) || !json_equal(has, wanted))
        call_refuse(c, 400, "Name and Labels of a %s cannot be changed; create a new one", c->kind);
    else if (x->sent.data.len)
        send_create_request(c, true, respond_unchanged);
    else
        respond_unchanged(c);
}

void docker_update_secret_or_config(struct call *c) {
    (void) init_call_data(c);
    if (parse_body(c)) request_secrets_and_configs(c, compare);
}

static void respond_removed(struct call *c) {
    call_respond_text(c, 204, "text/plain", "");
}

void docker_remove_secret_or_config(struct call *c) {
    struct contents *x = init_call_data(c);
    Orlop__ContentRemoveRequest q = ORLOP__CONTENT_REMOVE_REQUEST__INIT;
    q.request = call_next_request_id(c);
    q.name = c->name;
    q.config = x->sent.config;
    call_request(c, ORLOP__METHOD__CONTENT_REMOVE, &q, &x->written);
    call_then(c, respond_removed);
}
