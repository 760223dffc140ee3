// SPDX-License-Identifier: Apache-2.0
/* Endpoints for whoami, login links, sign-in, logout and token creation. Secrets are generated here; the scheduler stores
 * hashes. */
#include <errno.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "handlers.h"
#include "reply.h"
#include "scheme.h"
#include "sso.pb-c.h"

enum { INVITATION_MS = 10 * 60 * 1000 };

struct session {
    struct token fresh;
    uint8_t hash[TOKEN_HASH_LEN];
    const Orlop__TokenInfo *info;
    const Orlop__WriteAnswer *written;
    const Orlop__SignInStart *start;
    const Orlop__Cluster *cluster;
};

static struct session *alloc_session_state(struct call *c) {
    return c->data = need(arena_alloc(&c->arena, sizeof(struct session)));
}

static Orlop__OwnTokenRequest own_token_request(struct call *c) {
    Orlop__OwnTokenRequest q = ORLOP__OWN_TOKEN_REQUEST__INIT;
    q.secret = (ProtobufCBinaryData){sizeof c->bearer.secret, c->bearer.secret};
    return q;
}

void session_request_token_info(struct call *c, const Orlop__TokenInfo **ret) {
    Orlop__OwnTokenRequest q = own_token_request(c);
    call_request(c, ORLOP__METHOD__TOKEN_SHOW, &q, ret);
}

static void reply_token_info(struct call *c) {
    reply_message(c, &((struct session *) c->data)->info->base);
}

void session_whoami(struct call *c, const struct api_call *, ProtobufCMessage *) {
    session_request_token_info(c, &alloc_session_state(c)->info);
    call_then(c, reply_token_info);
}

/* Generates a secret in S and returns its hash. */
static ProtobufCBinaryData make_secret(struct session *s) {
    ensure(token_generate_secret(&s->fresh, NULL) ==
           0); /* a small read of random bytes cannot be short */
    token_api_hash(s->fresh.secret, s->hash);
    return (ProtobufCBinaryData){sizeof s->hash, s->hash};
}

static void reply_token(struct call *c) {
    const struct session *s = c->data;
    Orlop__TokenAnswer m = ORLOP__TOKEN_ANSWER__INIT;
    char text[TOKEN_TEXT_MAX], id[TOKEN_ID_MAX];
    token_api_format(s->fresh.secret, text);
    (void) token_id(s->hash, id);
    m.token = text;
    m.id = id;
    reply_message(c, &m.base);
}

void session_login(struct call *c, const struct api_call *, ProtobufCMessage *request) {
    const Orlop__LoginRequest *login = (void *) request;
    Orlop__OwnTokenRequest q = own_token_request(c);
    if (token_api_parse(login->link, c->bearer.secret) < 0) {
        call_fail(c,
                  &(struct err){.code = -ENOKEY,
                                .text = "invalid login link: run 'orlop dashboard' for a new one"});
        return;
    }
    struct session *s = alloc_session_state(c);
    q.request = call_next_request_id(c);
    q.hash = make_secret(s);
    call_request(c, ORLOP__METHOD__TOKEN_EXCHANGE, &q, &s->written);
    call_then(c, reply_token);
}

static void reply_logged_out(struct call *c) {
    http_deauthenticate(c->http);
    call_respond(c, 200, json_object());
}

void session_logout(struct call *c, const struct api_call *, ProtobufCMessage *) {
    Orlop__OwnTokenRequest q = own_token_request(c);
    q.request = call_next_request_id(c);
    call_request(c, ORLOP__METHOD__TOKEN_END, &q, &alloc_session_state(c)->written);
    call_then(c, reply_logged_out);
}

void session_make_token(struct call *c, const struct api_call *, ProtobufCMessage *request) {
    const Orlop__TokenMakeRequest *params = (void *) request;
    Orlop__TokenCreateRequest q = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    struct session *s = alloc_session_state(c);
    q.request = call_next_request_id(c);
    q.kind = ORLOP__TOKEN_KIND__TOKEN_API;
    q.role = params->role;
    q.user = params->user;
    q.deploy_app = params->deploy_app;
    q.apps = params->apps;
    q.n_apps = params->n_apps;
    q.ttl_ms = params->ttl_ms;
    q.hash = make_secret(s);
    call_request(c, ORLOP__METHOD__TOKEN_CREATE, &q, &s->written);
    call_then(c, reply_token);
}

/* --- sign-in --------------------------------------------------------------------------------- */

/* The provider accepts only the addresses that are registered there, so a forged Host header gains nothing. */
static char *dashboard_address(struct call *c) {
    const char *host = http_header(c->http, "Host");
    auto_free char *url = need(mem_printf("%s://%.300s/", scheme_name(), host ? host : ""));
    str_make_printable(url, "");
    return call_strdup(c, url);
}

static void reply_sign_in_start(struct call *c) {
    reply_message(c, &((struct session *) c->data)->start->base);
}

void session_start_sign_in(struct call *c, const struct api_call *, ProtobufCMessage *request) {
    Orlop__SignInStartRequest *q = (void *) request;
    q->redirect_uri = dashboard_address(c);
    call_request(c, ORLOP__SSO_METHOD__SIGN_IN_START, q, &alloc_session_state(c)->start);
    call_then(c, reply_sign_in_start);
}

void session_sign_in(struct call *c, const struct api_call *, ProtobufCMessage *request) {
    Orlop__SignInRequest *q = (void *) request;
    struct session *s = alloc_session_state(c);
    q->redirect_uri = dashboard_address(c);
    q->request = call_next_request_id(c);
    q->hash = make_secret(s);
    call_request(c, ORLOP__SSO_METHOD__SIGN_IN_FINISH, q, &s->written);
    call_then(c, reply_token);
}

/* --- a context with the caller's rights ------------------------------------------------------ */

static void reply_invitation(struct call *c) {
    const struct session *s = c->data;
    Orlop__ContextInvitation m = ORLOP__CONTEXT_INVITATION__INIT;
    char text[TOKEN_TEXT_MAX];
    token_format(&s->fresh, text);
    m.token = text;
    m.hosts = need(arena_alloc(&c->arena, (s->cluster->n_members + 1) * sizeof *m.hosts));
    for (; m.n_hosts < s->cluster->n_members; m.n_hosts++)
        m.hosts[m.n_hosts] = s->cluster->members[m.n_hosts]->address;
    reply_message(c, &m.base);
}

static void create_invitation(struct call *c) {
    struct session *s = c->data;
    Orlop__TokenCreateRequest q = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    if (s->cluster->pin.len != sizeof s->fresh.pin) {
        call_fail(c,
                  &(struct err){-EINVAL,
                                "this node does not accept contexts yet: run 'orlop init' on it"});
        return;
    }
    (void) make_secret(s);
    memcpy(s->fresh.pin, s->cluster->pin.data, sizeof s->fresh.pin);
    token_hash(s->fresh.secret, s->hash);

    q.request = call_next_request_id(c);
    q.hash = (ProtobufCBinaryData){sizeof s->hash, s->hash};
    q.role = s->info->role;
    q.user = s->info->user;
    q.apps = s->info->apps;
    q.n_apps = s->info->n_apps;
    q.ttl_ms = INVITATION_MS;
    q.uses = 1;
    call_request(c, ORLOP__METHOD__TOKEN_CREATE, &q, &s->written);
    call_then(c, reply_invitation);
}

void session_invite_context(struct call *c, const struct api_call *, ProtobufCMessage *) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    struct session *s = alloc_session_state(c);
    session_request_token_info(c, &s->info);
    call_request(c, ORLOP__METHOD__CLUSTER_SHOW, &q, &s->cluster);
    call_then(c, create_invitation);
}
