// SPDX-License-Identifier: Apache-2.0
#include "join.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "internal.h"
#include "member_list.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/seal.h"
#include "proto/identity/token.h"
#include "proto/model/tenant.h"
#include "proto/model/upgrade.h"
#include "sign.h"

enum { SUFFIX_MAX = 5 /* "-1000" */, TRIES_MAX = 20 };

/* --- names ----------------------------------------------------------------------------------- */

static bool is_name_unused(const struct state *s, const char *name) {
    return !identities_find(s, name) && !state_node(s, name);
}

/* Replaces invalid characters with '-'. '@' is allowed because users are named user@host. */
static size_t sanitize_name(const char *wanted, char ret[static CERT_NAME_MAX + 1]) {
    size_t n = 0;
    for (; wanted[n] && n < CERT_NAME_MAX - SUFFIX_MAX; n++) {
        bool good = isalnum((unsigned char) wanted[n]) || strchr("-_.@", wanted[n]);
        ret[n] = good ? wanted[n] : '-';
    }
    if (n == 0) n = (size_t) snprintf(ret, CERT_NAME_MAX + 1, "node");
    ret[n] = 0;
    return n;
}

bool join_choose_unique_name(const struct state *s, const char *wanted,
                             char ret[static CERT_NAME_MAX + 1]) {
    size_t n = sanitize_name(wanted, ret);
    for (unsigned i = 2; !is_name_unused(s, ret); i++) {
        if (i > JOIN_NAMES_MAX) return false;
        snprintf(ret + n, SUFFIX_MAX + 1, "-%u", i);
    }
    return true;
}

/* --- joining --------------------------------------------------------------------------------- */

struct join_call {
    struct sched *sched;
    struct bus_stream *stream; /* NULL once the caller has disconnected */
    bool proposed, keeps_key;
    unsigned tries;
    uint8_t hash[TOKEN_HASH_LEN], key[CERT_KEY_LEN];
    char wanted[CERT_NAME_MAX + 1];
    char request[CERT_PEM_MAX];
};

static void free_join_if_finished(struct join_call *c) {
    if (!c->stream && !c->proposed) mem_free(c);
}

static void join_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct join_call *c = ctx;
    (void) err;
    c->stream = NULL;
    free_join_if_finished(c);
}

/* Sends P its certificate, the CAs and the member list. A scheduler also gets the log's encryption
 * keys. */
static void send_join_response(struct join_call *c, const Orlop__StoredPrincipal *p) {
    struct sched *s = c->sched;
    Orlop__JoinAnswer m = ORLOP__JOIN_ANSWER__INIT;
    uint8_t key[SEAL_KEY_LEN];
    struct arena a;
    struct err err = {0};
    arena_init(&a, 1 << 20);
    auto_free char *cert = NULL, *cas = sign_trusted_ca_bundle(&s->state);
    m.members = (Orlop__Members *) (uintptr_t) member_list_to_message(s->cluster, &a);
    int r = cas && m.members ? 0 : err_set(&err, -ENOMEM, "cannot respond to a join request");
    if (!r) r = sign_issue_certificate(&s->state, p, c->request, &cert, &err);
    if (!r && role_of_name(p->role) == ROLE_SCHEDULER) {
        r = seal_get_or_create_key(s->seal, key, &err);
        m.key = (ProtobufCBinaryData){sizeof key, key};
        m.more_keys.data = (uint8_t *) (uintptr_t) seal_other_keys(s->seal, &m.more_keys.len);
    }
    m.name = p->name;
    m.role = p->role;
    m.cert = cert;
    m.cas = cas;
    m.time_unix_ms = clock_unix_ms();
    Orlop__Pools pools;
    pools_to_pb(&s->state.pools, &pools);
    if (s->state.pools.chosen) m.pools = &pools;
    if (r == 0)
        bus_respond_pb(c->stream, &m.base);
    else
        bus_fail(c->stream, r, "%s", err.text);
    explicit_bzero(key, sizeof key);
    arena_fini(&a);
}

static void try_join(struct join_call *c);

static void join_applied(void *ctx, int status, uint64_t) {
    struct join_call *c = ctx;
    c->proposed = false;
    if (c->stream && status < 0)
        bus_fail(c->stream, -EAGAIN, "cannot write to the Raft log now; retry");
    else if (c->stream)
        try_join(c);
    free_join_if_finished(c);
}

static int propose_principal(struct join_call *c) {
    char name[CERT_NAME_MAX + 1];
    Orlop__StoredPrincipal p = ORLOP__STORED_PRINCIPAL__INIT;
    Orlop__EntryPrincipal e = ORLOP__ENTRY_PRINCIPAL__INIT;
    if (!join_choose_unique_name(&c->sched->state, c->wanted, name)) return -ENOSPC;
    if (getrandom(&p.id, sizeof p.id, 0) != sizeof p.id) return -EIO;
    p.name = name;
    p.role = role_name(ROLE_NODE); /* apply uses the token's role */
    p.key = (ProtobufCBinaryData){sizeof c->key, c->key};
    p.ca = identities_ca(&c->sched->state)->name;
    if (c->keeps_key) {
        p.only_key = p.key;
    } else {
        p.keys = &p.key;
        p.n_keys = 1;
    }
    e.principal = &p;
    e.token = (ProtobufCBinaryData){sizeof c->hash, c->hash};
    int r = sched_propose_one(c->sched, ORLOP__ENTRY__WHAT_PRINCIPAL, &e, join_applied, c);
    c->proposed = r == 0;
    return r;
}

/* Anyone who has seen a certificate request can replay it. The certificate is useless without the
 * private key, but a scheduler's response also has the log key, so it needs a scheduler token. */
static int check_may_repeat_join(const Orlop__StoredPrincipal *p, const Orlop__StoredToken *t,
                                 struct err *why) {
    if (role_of_name(p->role) != ROLE_SCHEDULER || role_of_name(t->role) == ROLE_SCHEDULER)
        return 0;
    return err_say(
        why, -EACCES,
        "this node started joining as a scheduler, but the token is not a scheduler token");
}

/* Responds if the key is already in the log, from this request or an interrupted one whose token
 * may be spent. Otherwise proposes it and runs again, since a concurrent join may take the name or
 * token. */
static void try_join(struct join_call *c) {
    const struct state *s = &c->sched->state;
    const Orlop__StoredToken *t;
    struct err err = {0};
    const Orlop__StoredPrincipal *p =
        identities_find_key(s, (ProtobufCBinaryData){sizeof c->key, c->key});
    ProtobufCBinaryData hash = {sizeof c->hash, c->hash};
    int r = identities_check_join_token(s, hash, sched_now_ms(c->sched), &t, &err);
    if (p && t && (r = check_may_repeat_join(p, t, &err)) == 0) {
        send_join_response(c, p);
        return;
    }
    if (!r) r = identities_check_member_limit(s, t->tenant, &err);
    if (!r && ++c->tries > TRIES_MAX)
        r = err_say(&err, -EAGAIN, "too many concurrent joins, or the cluster is full; retry");
    if (!r && (r = propose_principal(c)) < 0)
        (void) err_say(&err, r, "the scheduler cannot accept changes now; nothing was changed");
    if (r < 0) bus_fail(c->stream, r, "%s", err.text);
}

/* Returns 0 if the token is valid. *RET is also set for a spent or expired token. */
static int find_token(struct sched *s, const uint8_t *secret, uint8_t hash[static TOKEN_HASH_LEN],
                      const Orlop__StoredToken **ret, struct err *why) {
    token_hash(secret, hash);
    return identities_check_join_token(&s->state, (ProtobufCBinaryData){TOKEN_HASH_LEN, hash},
                                       sched_now_ms(s), ret, why);
}

bool join_has_valid_cluster_token(struct sched *s, const uint8_t *body, size_t len) {
    uint8_t hash[TOKEN_HASH_LEN];
    const Orlop__StoredToken *t;
    struct arena a;
    arena_init(&a, 2 * BUS_ANON_FRAME_MAX);
    const Orlop__JoinRequest *q = arena_unpack(&a, &orlop__join_request__descriptor, body, len);
    bool invited = q && q->secret.len == TOKEN_SECRET_LEN &&
                   find_token(s, q->secret.data, hash, &t, NULL) == 0 && !*t->tenant;
    arena_fini(&a);
    return invited;
}

/* Joins can be repeated and each costs a signature, so spent tokens and tenants' tokens are rate
 * limited. */
static bool passes_rate_limit(struct sched *s, const Orlop__StoredToken *t, bool spent) {
    char id[TOKEN_ID_MAX], who[TENANT_NAME_MAX + TOKEN_ID_MAX + 1];
    if (!spent && !*t->tenant) return true;
    snprintf(who, sizeof who, "%s %s", t->tenant, *t->tenant ? "" : token_id(t->hash.data, id));
    return cert_limit_admits(&s->cluster->strangers, who, clock_mono_ns());
}

/* Refuses a machine before it spends the token: it could not open a session. */
static int check_joining_release(const struct state *s, const Orlop__StoredToken *t,
                                 const Orlop__JoinRequest *q, struct err *why) {
    const enum role role = role_of_name(t->role);
    if (role != ROLE_NODE && role != ROLE_SCHEDULER) return 0;
    char name[CERT_NAME_MAX + 1];
    sanitize_name(q->name, name);
    return upgrade_check_node(name, q->state_version ? q->state_version : STATE_VERSION_PREVIOUS,
                              s->rules, why);
}

void join_handle_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct bus_stream_ops ops = {.closed = join_closed};
    const Orlop__JoinRequest *q = (const void *) req;
    struct err err = {0};
    struct join_call *c = mem_zalloc(sizeof *c);
    if (!c) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *c = (struct join_call){.sched = s, .stream = stream, .keeps_key = q->keeps_key};
    bus_stream_accept(stream, &ops, c);
    snprintf(c->wanted, sizeof c->wanted, "%s", q->name);
    snprintf(c->request, sizeof c->request, "%s", q->request);
    if (q->secret.len != TOKEN_SECRET_LEN) {
        bus_fail(stream, -EINVAL, "invalid token: the secret must be %d bytes", TOKEN_SECRET_LEN);
        return;
    }
    /* Cheap checks come first. A spent token is not rejected yet: this may be the retry of an
     * interrupted join. */
    const Orlop__StoredToken *t;
    int r = find_token(s, q->secret.data, c->hash, &t, &err);
    if (!t)
        bus_fail(stream, r, "%s", err.text);
    else if (!passes_rate_limit(s, t, r < 0))
        bus_fail(stream, -EAGAIN, "too many join requests with this kind of token; retry");
    else if (check_joining_release(&s->state, t, q, &err) < 0)
        bus_fail(stream, -ENOTSUP, "%s", err.text);
    else if (cert_csr_key_hash(c->request, c->key, &err) < 0)
        bus_fail(stream, -EBADMSG, "%s", err.text);
    else
        try_join(c);
}
