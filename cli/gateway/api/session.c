// SPDX-License-Identifier: Apache-2.0
/* Endpoints for whoami, login links, logout and token creation. Secrets are generated here; the scheduler stores
 * hashes. */
#include <errno.h>

#include "bus.pb-c.h"
#include "cli/core/cli.h"
#include "handlers.h"
#include "reply.h"

struct session {
    struct token fresh;
    uint8_t hash[TOKEN_HASH_LEN];
    const Orlop__TokenInfo *info;
    const Orlop__WriteAnswer *written;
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

void session_whoami(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    (void) what, (void) request;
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

void session_login(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    const Orlop__LoginRequest *login = (void *) request;
    Orlop__OwnTokenRequest q = own_token_request(c);
    (void) what;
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

void session_logout(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    Orlop__OwnTokenRequest q = own_token_request(c);
    (void) what, (void) request;
    q.request = call_next_request_id(c);
    call_request(c, ORLOP__METHOD__TOKEN_END, &q, &alloc_session_state(c)->written);
    call_then(c, reply_logged_out);
}

void session_make_token(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    const Orlop__TokenMakeRequest *params = (void *) request;
    Orlop__TokenCreateRequest q = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    struct session *s = alloc_session_state(c);
    (void) what;
    q.request = call_next_request_id(c);
    q.kind = ORLOP__TOKEN_KIND__TOKEN_API;
    q.role = params->role;
    q.user = params->user;
    q.deploy_app = params->deploy_app;
    q.ttl_ms = params->ttl_ms;
    q.hash = make_secret(s);
    call_request(c, ORLOP__METHOD__TOKEN_CREATE, &q, &s->written);
    call_then(c, reply_token);
}
