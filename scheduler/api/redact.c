// SPDX-License-Identifier: Apache-2.0
#include "redact.h"

#include <errno.h>
#include <string.h>

#include "proto/base/str.h"
#include "proto/model/sandbox.h"

static const char nothing[] = "";

static const ProtobufCFieldDescriptor *
find_without_values_field(const ProtobufCMessageDescriptor *desc) {
    return protobuf_c_message_descriptor_get_field_by_name(desc, "without_values");
}

void redact_request_set_flag(ProtobufCMessage *m) {
    const ProtobufCFieldDescriptor *f = find_without_values_field(m->descriptor);
    if (f) *(protobuf_c_boolean *) (void *) ((char *) m + f->offset) = 1;
}

int redact_encoded_request_set_flag(struct arena *a, const ProtobufCMessageDescriptor *desc,
                                    struct scope *q) {
    if (!find_without_values_field(desc)) return 0;
    ProtobufCMessage *m = arena_unpack(a, desc, q->body, q->len);
    if (!m) return -EBADMSG;
    redact_request_set_flag(m);
    size_t len = protobuf_c_message_get_packed_size(m);
    uint8_t *body = arena_alloc(a, len);
    if (!body) return -ENOMEM;
    protobuf_c_message_pack(m, body);
    q->body = body;
    q->len = len;
    return 0;
}

static void blank_words(const char **words, size_t from, size_t n) {
    for (size_t i = from; i < n; i++) words[i] = nothing;
}

void redact_options(Orlop__KeyValue **list, size_t n) {
    for (size_t i = 0; i < n; i++) list[i]->value = nothing;
}

static void blank_hooks(Orlop__Hook **list, size_t n) {
    for (size_t i = 0; i < n; i++) {
        blank_words(list[i]->command, 1, list[i]->n_command);
        redact_options(list[i]->environment, list[i]->n_environment);
    }
}

static void blank_route(const Orlop__RouteOptions *o) {
    if (!o) return;
    redact_options(o->request_headers, o->n_request_headers);
    if (o->basic_auth) blank_words(o->basic_auth->users, 0, o->basic_auth->n_users);
    if (o->forward_auth) o->forward_auth->path = nothing;
}

Orlop__Service *redact_service(struct arena *a, const Orlop__Service *def) {
    Orlop__Service *s = arena_copy(a, &def->base);
    if (!s) return NULL;
    if (strlen(s->sandbox) > SANDBOX_SHORT_ID_LEN)
        str_writable(s->sandbox)[SANDBOX_SHORT_ID_LEN] = 0;
    redact_options(s->environment, s->n_environment);
    s->origin = NULL; /* a weak password could be guessed from its digest */
    blank_words(s->entrypoint, 1, s->n_entrypoint);
    blank_words(s->command, 0, s->n_command); /* even the first word may be an argument */
    if (s->healthcheck) blank_words(s->healthcheck->test, 1, s->healthcheck->n_test);
    blank_hooks(s->post_start, s->n_post_start);
    blank_hooks(s->pre_stop, s->n_pre_stop);
    for (size_t i = 0; i < s->n_routes; i++) blank_route(s->routes[i]->options);
    if (s->snapshot) blank_hooks(&s->snapshot->before, s->snapshot->before != NULL);
    if (s->snapshot) blank_hooks(&s->snapshot->after, s->snapshot->after != NULL);
    return s;
}

/* Omits the digest too: a short password could be brute-forced from it. */
static Orlop__Content *redact_secret_or_config(struct arena *a, const Orlop__Content *c) {
    Orlop__Content *ret = pb_new(a, content);
    if (!ret) return NULL;
    ret->name = c->name;
    ret->external = c->external;
    return ret;
}

static Orlop__Volume *blank_volume(struct arena *a, const Orlop__Volume *v) {
    Orlop__Volume *ret = arena_copy(a, &v->base);
    if (ret) redact_options(ret->options, ret->n_options);
    return ret;
}

bool redact_app(const Orlop__App *app, struct arena *a, Orlop__App *ret) {
    *ret = *app;
    ret->n_logins = 0;
    ret->services = arena_alloc(a, (app->n_services + 1) * sizeof(void *));
    ret->volumes = arena_alloc(a, (app->n_volumes + 1) * sizeof(void *));
    ret->secrets = arena_alloc(a, (app->n_secrets + 1) * sizeof(void *));
    ret->configs = arena_alloc(a, (app->n_configs + 1) * sizeof(void *));
    bool ok = ret->services && ret->volumes && ret->secrets && ret->configs;
    for (size_t i = 0; ok && i < app->n_services; i++)
        ok = (ret->services[i] = redact_service(a, app->services[i])) != NULL;
    for (size_t i = 0; ok && i < app->n_volumes; i++)
        ok = (ret->volumes[i] = blank_volume(a, app->volumes[i])) != NULL;
    for (size_t i = 0; ok && i < app->n_secrets; i++)
        ok = (ret->secrets[i] = redact_secret_or_config(a, app->secrets[i])) != NULL;
    for (size_t i = 0; ok && i < app->n_configs; i++)
        ok = (ret->configs[i] = redact_secret_or_config(a, app->configs[i])) != NULL;
    return ok;
}

char *redact_command(struct arena *a, const char *command) {
    size_t n = strcspn(command, " ");
    if (*command == '-' || memchr(command, '=', n)) n = 0; /* an argument, not a program */
    char *ret = arena_alloc(a, n + 1);
    if (ret) memcpy(ret, command, n);
    if (ret) ret[n] = 0;
    return ret;
}
