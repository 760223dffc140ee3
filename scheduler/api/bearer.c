// SPDX-License-Identifier: Apache-2.0
#include "bearer.h"

#include <errno.h>

#include "handlers.h"
#include "http.pb-c.h"
#include "proto/identity/token.h"
#include "scheduler/cluster/cluster.h"
#include "write.h"

static_assert((int) TOKEN_HASH_LEN == (int) CERT_KEY_LEN, "a peer has its token's hash as its key");

/* Returns NULL if no valid token has SECRET. */
static const Orlop__StoredToken *find_token_by_secret(struct sched *s, ProtobufCBinaryData secret,
                                                      uint8_t ret_hash[static TOKEN_HASH_LEN]) {
    memset(ret_hash, 0, TOKEN_HASH_LEN);
    if (secret.len != TOKEN_SECRET_LEN) return NULL;
    token_api_hash(secret.data, ret_hash);
    return identities_find_bearer_token(&s->state, ret_hash, sched_now_ms(s));
}

static bool is_login_link(const Orlop__StoredToken *t) {
    return t && t->kind == ORLOP__TOKEN_KIND__TOKEN_LINK;
}

int bearer_authenticate_request(struct sched *s, struct arena *a, struct bus_peer *peer,
                                struct scope *q, struct err *why) {
    const Orlop__ForBearer *m = arena_unpack(a, &orlop__for_bearer__descriptor, q->body, q->len);
    char id[TOKEN_ID_MAX];
    *peer = (struct bus_peer){.uid = (uid_t) -1, .bears = true};
    if (!m) return err_say(why, -EBADMSG, "malformed request");
    const Orlop__StoredToken *t = find_token_by_secret(s, m->secret, peer->key);
    if (!t || is_login_link(t)) return err_say(why, -ENOKEY, BEARER_UNKNOWN);
    peer->role = role_of_name(t->role);
    snprintf(peer->name, sizeof peer->name, "token %s", token_id(peer->key, id));
    q->method = m->method;
    q->body = m->body.data;
    q->len = m->body.len;
    return 0;
}

/* A follower may not have applied a new token yet. */
static void forward_to_leader(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    size_t len;
    auto_free uint8_t *body = pb_pack(req, &len);
    if (body)
        cluster_forward_to_leader(s->cluster, stream, ORLOP__METHOD__TOKEN_SHOW, body, len);
    else
        bus_fail(stream, -ENOMEM, "out of memory");
}

void bearer_handle_token_show(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    const Orlop__OwnTokenRequest *r = (const void *) req;
    uint8_t hash[TOKEN_HASH_LEN];
    char id[TOKEN_ID_MAX];
    Orlop__TokenInfo m;
    const Orlop__StoredToken *t = find_token_by_secret(s, r->secret, hash);
    if (t && !is_login_link(t)) {
        api__fill_token_info(&s->state, t, id, &m);
        bus_respond_pb(stream, &m.base);
    } else if (!t && !s->ready) {
        forward_to_leader(s, stream, req);
    } else {
        bus_fail(stream, -ENOKEY, BEARER_UNKNOWN);
    }
}

static void respond_ok(struct bus_stream *stream) {
    static const Orlop__WriteAnswer done = ORLOP__WRITE_ANSWER__INIT;
    bus_respond_pb(stream, &done.base);
}

/* This method has no rate limit, so it only writes a log entry if that consumes the login link. */
void bearer_exchange_login_link(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *req) {
    const Orlop__OwnTokenRequest *r = (const void *) req;
    Orlop__TokenCreateRequest m = ORLOP__TOKEN_CREATE_REQUEST__INIT;
    uint8_t link[TOKEN_HASH_LEN];
    char id[TOKEN_ID_MAX];
    if (r->hash.len == TOKEN_HASH_LEN &&
        identities_find_bearer_token(&s->state, r->hash.data, sched_now_ms(s))) {
        respond_ok(stream); /* a retry of a completed exchange */
        return;
    }
    if (!is_login_link(find_token_by_secret(s, r->secret, link))) {
        bus_fail(stream, -ENOKEY, IDENTITIES_NO_LINK);
        return;
    }
    if (r->hash.len != TOKEN_HASH_LEN ||
        map_get(&s->state.identities.tokens, token_id(r->hash.data, id))) {
        bus_fail(stream, -EINVAL, "invalid or duplicate session token hash");
        return;
    }
    m.request = r->request;
    m.kind = ORLOP__TOKEN_KIND__TOKEN_SESSION;
    m.role = role_name(ROLE_VIEWER); /* the link's role overrides this */
    m.hash = r->hash;
    m.link = (ProtobufCBinaryData){sizeof link, link};
    m.ttl_ms = (int64_t) BEARER_SESSION_DAYS * 24 * 3600 * 1000;
    api__write(s, stream, ORLOP__ENTRY__WHAT_TOKEN_CREATE, &m.base, m.request);
}

/* Logout only revokes session tokens. An API token may be in use elsewhere. */
void bearer_revoke_session(struct sched *s, struct bus_stream *stream,
                           const ProtobufCMessage *req) {
    const Orlop__OwnTokenRequest *r = (const void *) req;
    Orlop__TokenRemoveRequest m = ORLOP__TOKEN_REMOVE_REQUEST__INIT;
    uint8_t hash[TOKEN_HASH_LEN];
    char id[TOKEN_ID_MAX];
    const Orlop__StoredToken *t = find_token_by_secret(s, r->secret, hash);
    if (!t || t->kind != ORLOP__TOKEN_KIND__TOKEN_SESSION) {
        respond_ok(stream);
        return;
    }
    m.request = r->request;
    m.id = token_id(hash, id);
    api__write(s, stream, ORLOP__ENTRY__WHAT_TOKEN_REMOVE, &m.base, m.request);
}
