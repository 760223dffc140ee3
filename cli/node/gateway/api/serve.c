// SPDX-License-Identifier: Apache-2.0
/* Dashboard files and the OpenAPI document need no token. For other requests:
 * check Host and Origin -> verify the token (once per connection) -> parse the body -> handler
 * This verification only protects the parsers and connection slots. The scheduler authorizes every request. */
#include "serve.h"

#include <errno.h>

#include "cli/compose/zone_file.h"
#include "cli/core/cli.h"
#include "cli/docker/dump.h"
#include "cli/node/gateway/server/http_rate_limit.h"
#include "e2b/e2b.h"
#include "handlers.h"
#include "http_auth.h"
#include "message.h"
#include "metrics.pb-c.h"
#include "openapi.h"
#include "proto/base/clock.h"
#include "proto/model/sandbox.h"
#include "reply.h"
#include "scheme.h"
#include "snapshot_api.pb-c.h"
#include "source_hook.h"
#include "sso.pb-c.h"
#include "token_recheck.h"
#include "www.h"

struct endpoint {
    struct api_call
        call; /* a name that starts with "/" is a full path, and is omitted from OpenAPI */
    api_handler *handler;
    bool open; /* the endpoint needs no token */
};

static api_handler serve_openapi;

/* Endpoints that the gateway implements itself. Columns: name, method (0), flow, writes, viewers,
 * tenants, request, response. */
static const struct endpoint local_endpoints[] = {
    {{"/metrics", 0, FLOW_DOWNLOAD, false, true, true, &orlop__metrics_request__descriptor, NULL},
     scrape_metrics,
     false},
    {{"/metrics/targets", 0, FLOW_ONE, false, true, false, &orlop__empty__descriptor, NULL},
     scrape_targets,
     false},
    {{API_ROOT "openapi.json", 0, FLOW_ONE, false, true, true, &orlop__empty__descriptor, NULL},
     serve_openapi,
     true},
    {{"login", 0, FLOW_ONE, true, true, true, &orlop__login_request__descriptor,
      &orlop__token_answer__descriptor},
     session_login,
     true},
    {{"sign-in-start", 0, FLOW_ONE, true, true, true, &orlop__sign_in_start_request__descriptor,
      &orlop__sign_in_start__descriptor},
     session_start_sign_in,
     true},
    {{"sign-in", 0, FLOW_ONE, true, true, true, &orlop__sign_in_request__descriptor,
      &orlop__token_answer__descriptor},
     session_sign_in,
     true},
    {{"context-invite", 0, FLOW_ONE, true, false, false, &orlop__empty__descriptor,
      &orlop__context_invitation__descriptor},
     session_invite_context,
     false},
    {{"deploy", 0, FLOW_ONE, true, false, true, &orlop__deploy_request__descriptor,
      &orlop__deploy_answer__descriptor},
     deploy_begin,
     false},
    {{"rollback", 0, FLOW_ONE, true, false, true, &orlop__rollback_request__descriptor,
      &orlop__rollback_answer__descriptor},
     rollback_begin,
     false},
    {{"variable-import", 0, FLOW_ONE, true, false, true,
      &orlop__variable_import_request__descriptor, &orlop__variable_import_answer__descriptor},
     variable_import_begin,
     false},
    {{"logout", 0, FLOW_ONE, true, true, true, &orlop__empty__descriptor,
      &orlop__empty__descriptor},
     session_logout,
     false},
    {{"whoami", 0, FLOW_ONE, false, true, true, &orlop__empty__descriptor,
      &orlop__token_info__descriptor},
     session_whoami,
     false},
    {{"token-make", 0, FLOW_ONE, true, false, false, &orlop__token_make_request__descriptor,
      &orlop__token_answer__descriptor},
     session_make_token,
     false},
};

void serve_init_and_preload(int listener, const struct http_ops *ops) {
    scheme_init(listener, ops->proxied);
    www_load();
    zone_file_preload_all();
}

/* --- routing ---------------------------------------------------------------------------------- */

static bool matches_path(const struct api_call *call, const char *path) {
    if (*call->name == '/') return str_eq(call->name, path);
    return str_starts(path, API_ROOT) && str_eq(call->name, path + strlen(API_ROOT));
}

/* Returns the call at PATH, or NULL. Sets RET's handler and `open` flag. */
static const struct api_call *find_call(const char *path, struct endpoint *ret) {
    static api_handler *const by_flow[] = {
        [FLOW_ONE] = api_forward_unary,         [FLOW_MANY] = sse_begin,
        [FLOW_INTERACTIVE] = websocket_begin,   [FLOW_UPLOAD] = api_forward_upload,
        [FLOW_DOWNLOAD] = api_forward_download, [FLOW_PIPE] = websocket_begin};
    for (size_t i = 0; i < array_len(local_endpoints); i++) {
        *ret = local_endpoints[i];
        if (matches_path(&local_endpoints[i].call, path)) return &local_endpoints[i].call;
    }
    for (const struct api_call *call = api_calls; call->name; call++) {
        *ret = (struct endpoint){.handler = by_flow[call->flow]};
        if (call->method == ORLOP__SNAPSHOT_METHOD__APP_CLONE) ret->handler = clone_begin;
        if (matches_path(call, path)) return call;
    }
    return NULL;
}

static void serve_openapi(struct call *c, const struct api_call *, ProtobufCMessage *) {
    static struct buf text; /* cached, because this endpoint needs no token */
    if (!text.len) {
        json_t *document = openapi_new();
        for (size_t i = 0; i < array_len(local_endpoints); i++)
            if (*local_endpoints[i].call.name != '/')
                openapi_add(document, &local_endpoints[i].call, local_endpoints[i].open);
        for (const struct api_call *call = api_calls; call->name; call++)
            openapi_add(document, call, false);
        buf_init(&text, HTTP_RESPONSE_MAX);
        dump_json(document, &text);
        json_decref(document);
    }
    call_respond_text(c, 200, "application/json", buf_str(&text));
}

/* --- request handling ------------------------------------------------------------------------- */

struct admission {
    const struct api_call *what;
    api_handler *handler;
    const Orlop__TokenInfo *who;
};

static ProtobufCMessage *read_request(struct call *c, const struct api_call *what, struct arena *a,
                                      struct err *err) {
    struct strv query = {0};
    size_t len = http_body_len(c->http);
    bool in_query = !str_eq(http_method(c->http), "POST") || what->flow == FLOW_UPLOAD;
    ProtobufCMessage *m = NULL;
    http_query_all(c->http, &query);
    if (in_query ? len : query.n)
        (void) err_say(err, -EINVAL,
                       "send fields in the query for GET and uploads, otherwise in the body");
    else if (in_query)
        m = message_parse_query(what->request, &query, a, err);
    else
        m = message_parse_json(what->request, http_body(c->http), len, a, err);
    strv_fini(&query);
    return m;
}

/* Small requests from viewers are exempt from the rate limit. Large ones are not: parsing one from
 * every viewer connection would take many seconds. */
static const char *rate_limit_group(const struct call *c, bool socket) {
    const char *group = http_group(c->http);
    bool small = !socket && http_body_len(c->http) <= SERVE_SMALL_BODY;
    return small && str_eq(group, HTTP_RATE_VIEWERS) ? "" : group;
}

static void call_handler(struct call *c) {
    const struct admission *in = c->data;
    bool socket = api_call_is_socket(in->what);
    struct err err = {0};
    struct arena a;
    struct http_rate_work work;
    c->data = NULL;
    snprintf(c->group, sizeof c->group, "%s", rate_limit_group(c, socket));
    if (http_rate_admit(c->group, clock_mono_ns(), &err) < 0) {
        call_fail(c, &err);
        return;
    }
    http_rate_start_cpu_timer(&work, c->group);
    arena_init(&a, MESSAGE_BYTES);
    const bool reads_itself = socket || !in->what->request;
    ProtobufCMessage *m = reads_itself ? NULL : read_request(c, in->what, &a, &err);
    if (m || reads_itself)
        in->handler(c, in->what, m);
    else
        call_fail(c, &err);
    arena_fini(&a);
    http_rate_charge_cpu_timer(&work);
}

static void on_token_verified(struct call *c) {
    const Orlop__TokenInfo *who = ((struct admission *) c->data)->who;
    const enum role role = role_of_name(who->role);
    bool admin =
        role == ROLE_ADMIN || role == ROLE_DEVELOPER || (role == ROLE_SANDBOXES && !*who->tenant);
    unsigned max_connections = admin          ? HTTP_CONNECTIONS_MAX
                               : *who->tenant ? SERVE_OF_TENANT
                                              : SERVE_OF_VIEWERS;
    if (!http_mark_authenticated(c->http,
                                 admin          ? ""
                                 : *who->tenant ? who->tenant
                                                : HTTP_RATE_VIEWERS,
                                 max_connections)) {
        call_fail(c, &(struct err){.code = -EMFILE,
                                   .text = "too many open connections for this tenant or role"});
        return;
    }
    token_recheck_add(c);
    call_handler(c);
}

static void authenticate_and_dispatch(struct call *c, const struct http_auth_headers *h,
                                      const struct api_call *what, const struct endpoint *e) {
    struct admission *in = c->data = need(arena_alloc(&c->arena, sizeof *in));
    struct err err = {0};
    *in = (struct admission){.what = what, .handler = e->handler};
    if (!e->open)
        (void) http_auth_read_bearer(h, c->bearer.secret, c->bearer.tenant, &err);
    else if (http_body_len(c->http) > SERVE_LOGIN_MAX)
        (void) err_say(&err, -E2BIG, "the request body is too large");
    if (err.code) {
        call_fail(c, &err);
        return;
    }
    c->bearer.is = !e->open;
    if (what->flow == FLOW_UPLOAD) call_forward_request_body(c, true);
    if (str_starts(http_group(c->http), E2B_GROUP_PREFIX)) http_deauthenticate(c->http);
    bool verified = e->open || http_is_authenticated(c->http);
    if (!verified) session_request_token_info(c, &in->who);
    call_then(c, verified ? call_handler : on_token_verified);
}

static void authenticate_e2b_control(struct call *c, struct http_auth_headers h) {
    static const struct endpoint e = {
        {.name = "e2b", .flow = FLOW_ONE}, e2b_handle_control_request, false};
    const char *key = http_header(c->http, "X-API-Key");
    const bool prefixed = key && str_starts(key, SANDBOX_KEY_PREFIX);
    char bearer[2 * TOKEN_TEXT_MAX];
    snprintf(bearer, sizeof bearer, "Bearer %s%.100s", prefixed ? TOKEN_API_PREFIX : "",
             key ? key + (prefixed ? strlen(SANDBOX_KEY_PREFIX) : 0) : "");
    if (key) h.authorization = bearer;
    http_set_header(c->http, "Cache-Control", "no-store");
    authenticate_and_dispatch(c, &h, &e.call, &e);
    explicit_bzero(bearer, sizeof bearer);
}

static bool is_webhook(const struct http_request *r) {
    return str_eq(http_method(r), "POST") && str_starts(http_path(r), SOURCE_HOOK_PATH);
}

static void route_request(struct call *c) {
    const struct http_request *r = c->http;
    const struct http_auth_headers h = {
        http_header(r, "Host"),           http_header(r, "Origin"),
        http_header(r, "Sec-Fetch-Site"), http_header(r, "Authorization"),
        http_header(r, "Orlop-Tenant"),   http_header(r, "Sec-WebSocket-Protocol")};
    bool get = str_eq(http_method(r), "GET"), post = str_eq(http_method(r), "POST");
    struct endpoint e;
    const struct api_call *what = find_call(http_path(r), &e);
    c->arena.budget = REPLY_ARENA_BYTES;
    const bool e2b = !what && e2b_is_control_call(r);
    if (e2b) c->refuse = e2b_refuse;
    if (e2b_is_guest_call(r)) {
        e2b_relay(c); /* its credentials are in the request, so no origin can misuse any */
    } else if (e2b_is_archive_upload(r)) {
        e2b_upload_archive(c);
    } else if (is_webhook(r)) {
        source_hook_forward(c); /* a webhook also carries its own credentials */
    } else if (!scheme_is_secure() && !http_auth_is_loopback(h.host)) {
        call_fail(c, &(struct err){-EPERM,
                                   "without TLS, the Host header must be 127.0.0.1 or localhost"});
    } else if (!what && !e2b && (get || str_eq(http_method(r), "HEAD"))) {
        www_serve(c); /* no origin check: any site may link to the dashboard */
    } else if (!http_auth_same_origin(&h, scheme_is_secure())) {
        reply_error_with_status(c, 403, -EPERM, "requests from other sites are refused");
    } else if (e2b) {
        authenticate_e2b_control(c, h);
    } else if (!what) {
        reply_error_with_status(c, 404, -ENOENT, "no such endpoint");
    } else if (get ? !api_call_takes_get(what) : !post || api_call_is_socket(what)) {
        const char *allowed = api_call_is_socket(what)   ? "GET"
                              : api_call_takes_get(what) ? "GET, POST"
                                                         : "POST";
        http_set_header(c->http, "Allow", allowed);
        reply_error_with_status(c, 405, -EINVAL, "%s accepts only %s", what->name, allowed);
    } else {
        http_set_header(c->http, "Cache-Control", "no-store");
        authenticate_and_dispatch(c, &h, what, &e);
    }
}

static void on_api_request(void *ctx, struct http_request *http) {
    struct orlop *o = ctx;
    o->refuse = reply_send_error;
    o->refuses_harm = true;
    call_begin(o, http, "", route_request);
}

static void route_webhook_request(struct call *c) {
    if (is_webhook(c->http))
        source_hook_forward(c);
    else
        reply_error_with_status(c, 404, -ENOENT, "no such endpoint");
}

static void on_webhook_request(void *ctx, struct http_request *http) {
    struct orlop *o = ctx;
    o->refuse = reply_send_error;
    o->refuses_harm = true;
    call_begin(o, http, "", route_webhook_request);
}

static void route_guest_request(struct call *c) {
    if (e2b_is_guest_call(c->http))
        e2b_relay(c);
    else
        e2b_respond_error(c, 404, "no such sandbox");
}

static void on_guest_request(void *ctx, struct http_request *http) {
    struct orlop *o = ctx;
    o->refuse = e2b_refuse;
    call_begin(o, http, "", route_guest_request);
}

static bool is_upload(const struct http_request *r) {
    struct endpoint e;
    const struct api_call *what = find_call(http_path(r), &e);
    return e2b_is_guest_call(r) || e2b_is_archive_upload(r) ||
           (what && what->flow == FLOW_UPLOAD && str_eq(http_method(r), "POST"));
}

static const char *const security_headers[][2] = {
    {"Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src "
                                "'self'; font-src 'self'; connect-src 'self'; "
                                "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                                "require-trusted-types-for 'script'"},
    {"X-Content-Type-Options", "nosniff"},
    {"Referrer-Policy", "no-referrer"},
    {"Cross-Origin-Opener-Policy", "same-origin"},
    {"Cross-Origin-Resource-Policy", "same-origin"},
    {NULL, NULL},
};

const struct http_ops serve_ops = {.request = on_api_request,
                                   .streams = is_upload,
                                   .headers = security_headers,
                                   .strangers = true,
                                   .complain = reply_format_error};

const struct http_ops serve_proxied_ops = {.request = on_api_request,
                                           .streams = is_upload,
                                           .headers = security_headers,
                                           .strangers = true,
                                           .proxied = true,
                                           .complain = reply_format_error};

const struct http_ops serve_webhook_ops = {.request = on_webhook_request,
                                           .headers = security_headers,
                                           .strangers = true,
                                           .proxied = true,
                                           .complain = reply_format_error};

const struct http_ops serve_guest_ops = {.request = on_guest_request,
                                         .streams = e2b_is_guest_call,
                                         .headers = security_headers,
                                         .strangers = true,
                                         .proxied = true,
                                         .complain = reply_format_error};
