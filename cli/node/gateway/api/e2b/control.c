// SPDX-License-Identifier: Apache-2.0
#include "control.h"

#include <errno.h>
#include <openssl/hmac.h>

#include "cli/core/cli.h"
#include "cli/node/gateway/api/http_auth.h"
#include "cli/node/gateway/api/reply.h"
#include "convert.h"
#include "e2b.h"
#include "listing.h"

enum { FORKS_MAX = 100, FORKS_AT_ONCE = 8 };

/* --- errors and responses --- */

static json_t *error_json(unsigned status, const char *text) {
    auto_free char *plain = need(mem_strdup(text));
    str_make_printable(plain, "");
    return need(json_pack("{s:i, s:s}", "code", (int) status, "message", plain));
}

void e2b_respond_error(struct call *c, unsigned status, const char *text) {
    if (status == 401) http_deauthenticate(c->http);
    call_respond(c, status, error_json(status, text));
}

/* The SDK's "not enough space" is about a guest's disk. */
static unsigned status_of_error(const struct err *err) {
    return err->code == -EALREADY ? 409 : err->code == -ENOSPC ? 503 : reply_http_status(err->code);
}

static const char *text_of_error(const struct err *err) {
    return *err->text ? err->text : err_text(err->code);
}

void e2b_refuse(struct call *c, const struct err *err) {
    e2b_respond_error(c, status_of_error(err), text_of_error(err));
}

/* Browsers and curl resolve every name below "localhost" to the loopback address. */
static void derive_sandbox_domain(const char *host, char ret[static CONTROL_DOMAIN_MAX]) {
    const char *port = host ? strrchr(host, ':') : NULL;
    if (!host || http_auth_is_loopback(host))
        snprintf(ret, CONTROL_DOMAIN_MAX, "localhost%s", port && !strchr(port, ']') ? port : "");
    else
        snprintf(ret, CONTROL_DOMAIN_MAX, "%s",
                 host + (str_starts(host, "api.") ? strlen("api.") : 0));
    str_make_printable(ret, "");
}

void control_call_then(struct call *c, Orlop__SandboxMethod method, const ProtobufCMessage *request,
                       void (*next)(struct call *c)) {
    call_request_untyped(c, method, request, &((struct control *) c->data)->response);
    call_then(c, next);
}

void control_respond_empty(struct call *c) {
    call_respond_text(c, 204, NULL, "");
}

static void respond_created(struct call *c) {
    const struct control *x = c->data;
    call_respond(c, 201, e2b_sandbox_json(x->response, x->domain));
}

static void respond_connected(struct call *c) {
    const struct control *x = c->data;
    const Orlop__SandboxInfo *m = x->response;
    call_respond(c, m->was_paused ? 201 : 200, e2b_sandbox_json(m, x->domain));
}

static void respond_details(struct call *c) {
    const struct control *x = c->data;
    const Orlop__SandboxInfoList *list = x->response;
    if (list->n_sandboxes == 1)
        call_respond(c, 200, e2b_sandbox_json(list->sandboxes[0], x->domain));
    else
        e2b_respond_error(c, 404, "no such sandbox");
}

static void respond_sandboxes(struct call *c) {
    const struct control *x = c->data;
    e2b_list_sandboxes(c, x->response, x->domain);
}

static void respond_snapshots(struct call *c) {
    e2b_list_snapshots(c, ((struct control *) c->data)->response);
}

static void respond_snapshot(struct call *c) {
    call_respond(c, 201, e2b_snapshot_json(((struct control *) c->data)->response));
}

/* --- sandboxes --- */

/* A sandbox's ID follows from the ID of its request, and opens its ports. So the token is hashed too. */
static Orlop__RequestId *request_id_of_key(struct call *c, const char *key) {
    uint8_t hash[EVP_MAX_MD_SIZE];
    auto_free char *text = need(mem_printf("sandbox %s %s", c->bearer.tenant, key));
    ensure(HMAC(EVP_sha256(), c->bearer.secret, sizeof c->bearer.secret, (const uint8_t *) text,
                strlen(text), hash, NULL) != NULL);
    memcpy(c->id, hash, sizeof c->id);
    orlop__request_id__init(&c->request_id);
    c->request_id.client = (ProtobufCBinaryData){.len = sizeof c->id, .data = c->id};
    c->request_id.number = 1;
    return &c->request_id;
}

static int create_sandbox(struct call *c, struct control *, struct err *err) {
    Orlop__SandboxCreateRequest q = ORLOP__SANDBOX_CREATE_REQUEST__INIT;
    if (e2b_parse_create_request(&c->arena, c->body, &q, err) < 0) return -EINVAL;
    const char *key = http_header(c->http, "Idempotency-Key");
    q.request = str_empty(key) ? call_next_request_id(c) : request_id_of_key(c, key);
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_CREATE, &q.base, respond_created);
    return 0;
}

static int list_sandboxes(struct call *c, struct control *x, struct err *err) {
    if (!*x->request.id && e2b_read_sandbox_page(c, &x->request.page, err) < 0) return -EINVAL;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_LIST, &x->request.base,
                      *x->request.id ? respond_details : respond_sandboxes);
    return 0;
}

static int kill_sandbox(struct call *c, struct control *x, struct err *err) {
    (void) err;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_REMOVE, &x->request.base,
                      control_respond_empty);
    return 0;
}

static int read_options(struct call *c, struct control *x, const char *known, struct err *err) {
    bool memory = true;
    if (e2b_reject_unknown_members(c->body, known, err) < 0 ||
        e2b_read_timeout(c->body, &x->request.timeout_ms, err) < 0 ||
        e2b_read_flag(c->body, "memory", &memory, err) < 0)
        return -EINVAL;
    x->request.without_memory = !memory;
    return 0;
}

static int connect_sandbox(struct call *c, struct control *x, struct err *err) {
    if (read_options(c, x, "timeout memory", err) < 0) return -EINVAL;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_CONNECT, &x->request.base,
                      respond_connected);
    return 0;
}

/* In E2B, a paused sandbox has no timeout to be found. */
static void refuse_timeout(struct call *c, const struct err *err) {
    e2b_respond_error(c, err->code == -EBUSY ? 404 : status_of_error(err), text_of_error(err));
}

static int set_timeout(struct call *c, struct control *x, struct err *err) {
    if (read_options(c, x, "timeout", err) < 0) return -EINVAL;
    if (!json_is_integer(json_object_get(c->body, "timeout"))) /* 0 would end the sandbox */
        return err_say(err, -EINVAL, "`timeout` is required");
    c->refuse = refuse_timeout;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_TIMEOUT, &x->request.base,
                      control_respond_empty);
    return 0;
}

/* To the SDK, 409 means that the sandbox is paused already. */
static void refuse_pause(struct call *c, const struct err *err) {
    const unsigned status = status_of_error(err);
    e2b_respond_error(c, status == 409 && err->code != -EALREADY ? 503 : status,
                      text_of_error(err));
}

static int pause_sandbox(struct call *c, struct control *x, struct err *err) {
    if (read_options(c, x, "memory", err) < 0) return -EINVAL;
    c->refuse = refuse_pause;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_PAUSE, &x->request.base,
                      control_respond_empty);
    return 0;
}

static int update_network(struct call *c, struct control *x, struct err *err) {
    if (e2b_read_network_update(&c->arena, c->body, &x->request.network, err) < 0) return -EINVAL;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_NETWORK, &x->request.base,
                      control_respond_empty);
    return 0;
}

static uint64_t query_number(const struct call *c, const char *name, uint64_t otherwise) {
    const char *text = http_query(c->http, name);
    uint64_t n;
    return text && str_to_u64(text, INT64_MAX, &n) == 0 ? n : otherwise;
}

static void relay_metrics(struct call *c) {
    const Orlop__SandboxInfo *m = ((struct control *) c->data)->response;
    char target[80];
    snprintf(target, sizeof target, "/metrics?start=%ju&end=%ju",
             (uintmax_t) query_number(c, "start", 0),
             (uintmax_t) query_number(c, "end", INT64_MAX));
    if (str_eq(m->state, "running"))
        e2b_relay_get(c, m->id, m->access_token, target);
    else
        call_respond(c, 200, json_array());
}

static int get_metrics(struct call *c, struct control *x, struct err *err) {
    (void) err;
    x->request.only_token = true;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_CONNECT, &x->request.base, relay_metrics);
    return 0;
}

/* The guest has the log, so a paused sandbox cannot show it. */
static void relay_logs(struct call *c) {
    const Orlop__SandboxInfo *m = ((struct control *) c->data)->response;
    char target[80];
    snprintf(target, sizeof target, "/logs?start=%ju", (uintmax_t) query_number(c, "start", 0));
    if (str_eq(m->state, "running"))
        e2b_relay_get(c, m->id, m->access_token, target);
    else
        e2b_respond_error(c, 409, "only a running sandbox can show its log");
}

static int get_logs(struct call *c, struct control *x, struct err *err) {
    (void) err;
    x->request.only_token = true;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_CONNECT, &x->request.base, relay_logs);
    return 0;
}

static int create_snapshot(struct call *c, struct control *x, struct err *err) {
    Orlop__SandboxSnapshotRequest q = ORLOP__SANDBOX_SNAPSHOT_REQUEST__INIT;
    if (read_options(c, x, "name memory", err) < 0 ||
        e2b_read_text(&c->arena, c->body, "name", &q.name, err) < 0)
        return -EINVAL;
    q.request = call_next_request_id(c);
    q.id = x->request.id;
    q.without_memory = x->request.without_memory;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_SNAPSHOT, &q.base, respond_snapshot);
    return 0;
}

static int list_snapshots(struct call *c, struct control *, struct err *err) {
    static const Orlop__SandboxTemplateRequest all = ORLOP__SANDBOX_TEMPLATE_REQUEST__INIT;
    (void) err;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_LIST, &all.base,
                      respond_snapshots);
    return 0;
}

/* --- forks: one temporary snapshot, and sandboxes from it --- */

struct forks {
    uint64_t wanted, begun;
    const Orlop__SandboxInfo *made[FORKS_MAX];
    struct err errors[FORKS_MAX], removal_error; /* the snapshot expires if its removal fails */
    const Orlop__Empty *removed;
};

static void respond_forks(struct call *c) {
    const struct control *x = c->data;
    const struct forks *f = x->more;
    json_t *all = need(json_array());
    for (size_t i = 0; i < f->wanted; i++) {
        const struct err *err = &f->errors[i];
        json_t *one =
            f->made[i] ? json_pack("{s:o}", "sandbox", e2b_sandbox_json(f->made[i], x->domain))
                       : json_pack("{s:o}", "error", error_json(status_of_error(err), err->text));
        ensure(json_array_append_new(all, one) == 0);
    }
    call_respond(c, 201, all);
}

static void create_forks(struct call *c) {
    const struct control *x = c->data;
    struct forks *f = x->more;
    Orlop__SandboxCreateRequest q = ORLOP__SANDBOX_CREATE_REQUEST__INIT;
    Orlop__SandboxTemplateRequest removal = ORLOP__SANDBOX_TEMPLATE_REQUEST__INIT;
    q.template_ = removal.name = ((const Orlop__SandboxTemplateInfo *) x->response)->id;
    q.timeout_ms = x->request.timeout_ms;
    q.fork = true;
    if (f->begun == f->wanted) {
        call_try(c, ORLOP__SANDBOX_METHOD__SANDBOX_TEMPLATE_REMOVE, &removal, &f->removed,
                 &f->removal_error);
        call_then(c, respond_forks);
        return;
    }
    for (int i = 0; i < FORKS_AT_ONCE && f->begun < f->wanted; i++, f->begun++) {
        q.request = call_next_request_id(c);
        call_try(c, ORLOP__SANDBOX_METHOD__SANDBOX_CREATE, &q, &f->made[f->begun],
                 &f->errors[f->begun]);
    }
    call_then(c, create_forks);
}

static int fork_sandbox(struct call *c, struct control *x, struct err *err) {
    Orlop__SandboxSnapshotRequest q = ORLOP__SANDBOX_SNAPSHOT_REQUEST__INIT;
    struct forks *f = x->more = need(arena_alloc(&c->arena, sizeof *f));
    f->wanted = 1;
    if (read_options(c, x, "timeout count", err) < 0 ||
        e2b_read_number(c->body, "count", FORKS_MAX, &f->wanted, err) < 0)
        return -EINVAL;
    q.request = call_next_request_id(c);
    q.id = x->request.id;
    q.temporary = true;
    control_call_then(c, ORLOP__SANDBOX_METHOD__SANDBOX_SNAPSHOT, &q.base, create_forks);
    return 0;
}

/* --- routing --- */

/* Each path may also begin with "/v2" or "/v3". */
static const struct {
    const char *method, *pattern;
    control_handler *handler;
} routes[] = {
    {"POST", "/sandboxes", create_sandbox},
    {"GET", "/sandboxes", list_sandboxes},
    {"GET", "/sandboxes/*/metrics", get_metrics},
    {"GET", "/sandboxes/*/logs", get_logs},
    {"GET", "/sandboxes/*", list_sandboxes},
    {"DELETE", "/sandboxes/*", kill_sandbox},
    {"POST", "/sandboxes/*/connect", connect_sandbox},
    {"POST", "/sandboxes/*/resume", connect_sandbox},
    {"POST", "/sandboxes/*/timeout", set_timeout},
    {"POST", "/sandboxes/*/pause", pause_sandbox},
    {"POST", "/sandboxes/*/fork", fork_sandbox},
    {"POST", "/sandboxes/*/snapshots", create_snapshot},
    {"PUT", "/sandboxes/*/network", update_network},
    {"GET", "/snapshots", list_snapshots},
    {"GET", "/templates", templates_list},
    {"POST", "/templates", builds_create},
    {"GET", "/templates/aliases/*", templates_find_alias},
    {"POST", "/templates/tags", templates_assign_tags},
    {"DELETE", "/templates/tags", templates_remove_tags},
    {"GET", "/templates/*/tags", templates_list_tags},
    {"GET", "/templates/*/files/*", builds_offer_upload},
    {"POST", "/templates/*/builds/*", builds_start},
    {"GET", "/templates/*/builds/*/status", builds_get_status},
    {"DELETE", "/templates/*", templates_delete},
};

static const char *unversioned_path(const struct http_request *r) {
    const char *path = http_path(r);
    return path + (str_starts(path, "/v2/") || str_starts(path, "/v3/") ? strlen("/v2") : 0);
}

bool e2b_is_control_call(const struct http_request *r) {
    return http_header(r, "X-API-Key") || str_starts(unversioned_path(r), "/sandboxes");
}

/* A "*" stands for one segment of the path. The ID of a snapshot in E2B can contain a slash, so one at the end of a DELETE
 * stands for the rest. */
static bool match_route(struct call *c, const char *pattern, struct control *x) {
    const bool deletes = str_eq(http_method(c->http), "DELETE");
    const char *path = unversioned_path(c->http);
    size_t n = 0;
    for (; *pattern; pattern++) {
        if (*pattern != '*') {
            if (*pattern != *path++) return false;
            continue;
        }

        const size_t len = strcspn(path, deletes && !pattern[1] ? "" : "/");
        if (!len) return false;
        x->args[n] = need(arena_strndup(&c->arena, path, len));
        str_make_printable(x->args[n++], "");
        path += len;
    }
    if (!*path && n) x->request.id = x->args[0];
    return !*path;
}

static control_handler *find_handler(struct call *c, struct control *x) {
    for (size_t i = 0; i < array_len(routes); i++)
        if (str_eq(routes[i].method, http_method(c->http)) && match_route(c, routes[i].pattern, x))
            return routes[i].handler;
    return NULL;
}

static int dispatch_control(struct call *c, struct control *x, struct err *err) {
    const char *text = http_body(c->http);
    control_handler *handler = find_handler(c, x);
    if (!handler)
        return err_say(err, -ENOSYS,
                       "Orlop does not support %.10s %.100s; see `orlop help sandboxes`",
                       http_method(c->http), http_path(c->http));
    c->body = *text ? json_loadb(text, http_body_len(c->http), JSON_REJECT_DUPLICATES, NULL)
                    : json_object();
    if (!json_is_object(c->body))
        return err_say(err, -EINVAL, "the body must be a JSON object without NUL characters");
    derive_sandbox_domain(http_header(c->http, "Host"), x->domain);
    return handler(c, x, err);
}

void e2b_handle_control_request(struct call *c, const struct api_call *, ProtobufCMessage *) {
    struct control *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    struct err err = {0};
    orlop__sandbox_request__init(&x->request);
    if (dispatch_control(c, x, &err) < 0) call_fail(c, &err);
}
