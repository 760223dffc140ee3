// SPDX-License-Identifier: Apache-2.0
/* RENEW has three forms. Without a CSR, it returns the current CAs and records which one signed the caller's
 * certificate. With a CSR for the caller's key, it issues a certificate.
 * With a name, it logs a CA or key on behalf of another scheduler. */
#include "renew.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "internal.h"
#include "member_list.h"
#include "peers.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/core/roles.h"
#include "sign.h"

enum { MEMBERS_BUDGET = 64 << 10 };

struct note {
    const char *ca;          /* "": unchanged */
    ProtobufCBinaryData key; /* empty: unchanged */
    bool keeps;              /* KEY is the member's only, permanent key */
};

/* --- recording a member's CA and keys in the log ---------------------------------------------- */

static int propose_principal_update(struct sched *s, const Orlop__StoredPrincipal *p,
                                    const struct note *n, sched_cb cb, void *ctx) {
    Orlop__StoredPrincipal m = *p;
    Orlop__EntryPrincipal e = ORLOP__ENTRY_PRINCIPAL__INIT;
    m.ca = n->ca;
    ProtobufCBinaryData key = n->key;
    m.keys = &key;
    m.n_keys = key.len > 0;
    m.only_key = n->keeps ? key : (ProtobufCBinaryData){0};
    e.principal = &m;
    return sched_propose_one(s, ORLOP__ENTRY__WHAT_PRINCIPAL, &e, cb, ctx);
}

/* Returns -EAGAIN if no leader is known or connected. */
static int send_principal_update_to_leader(const struct sched *s, const Orlop__StoredPrincipal *p,
                                           const struct note *n, const struct bus_stream_ops *ops,
                                           void *ctx) {
    struct store_view v = {0};
    struct bus_stream *out;
    Orlop__RenewRequest q = ORLOP__RENEW_REQUEST__INIT;
    if (s->store) store_get_membership_status(s->store, &v);
    struct bus_conn *leader = v.leader ? peers_request_conn(s->cluster, v.leader) : NULL;
    q.name = p->name;
    q.ca = n->ca;
    ProtobufCBinaryData key = n->key;
    q.keys = &key;
    q.n_keys = key.len > 0;
    q.keeps_key = n->keeps;
    return leader ? bus_request_pb(leader, ORLOP__METHOD__RENEW, &q.base, ops, ctx, &out) : -EAGAIN;
}

/* An uncommitted update of a member's CA or keys. It is tracked so that the member's further requests do not propose it
 * again. */
struct open_note {
    struct cluster *cluster;
    char what[CERT_NAME_MAX + sizeof " 111"]; /* the member's name and the kind of note */
};

static void free_pending_update(struct open_note *o) {
    (void) map_del(&o->cluster->notes, o->what);
    mem_free(o);
}

static void on_principal_update_applied(void *ctx, int, uint64_t) {
    free_pending_update(ctx);
}

static void on_principal_update_sent(void *ctx, struct bus_stream *, const struct err *err) {
    (void) err;
    free_pending_update(ctx);
}

static int submit_update_unless_pending(struct sched *s, const Orlop__StoredPrincipal *p,
                                        const struct note *n) {
    static const struct bus_stream_ops ops = {.closed = on_principal_update_sent};
    struct open_note now = {.cluster = s->cluster};
    snprintf(now.what, sizeof now.what, "%s %d%d%d", p->name, *n->ca != 0, n->key.len > 0,
             n->keeps);
    if (map_get(&s->cluster->notes, now.what)) return 0;
    struct open_note *o = mem_dup(&now, sizeof now);
    if (!o) return -ENOMEM;
    int r = map_set(&s->cluster->notes, o->what, o);
    if (!r)
        r = s->ready ? propose_principal_update(s, p, n, on_principal_update_applied, o)
                     : send_principal_update_to_leader(s, p, n, &ops, o);
    if (r < 0) free_pending_update(o);
    return r;
}

/* Records P's CA and key in the Raft log. The old CA is removed once all members use the newest. */
void renew_record_ca_and_key(struct sched *s, const Orlop__StoredPrincipal *p, const char *ca,
                             const uint8_t key[static CERT_KEY_LEN], bool keeps) {
    struct note n = {.ca = "", .keeps = keeps && !identities_has_pinned_key(p)};
    if (!str_eq(p->ca, ca) && str_eq(identities_ca(&s->state)->name, ca)) n.ca = ca;
    if (n.keeps || (!p->only_key.len && !identities_has_key(p, key)))
        n.key = (ProtobufCBinaryData){CERT_KEY_LEN, (uint8_t *) (uintptr_t) key};
    if (!*n.ca && !n.key.len) return;
    int r = submit_update_unless_pending(s, p, &n);
    if (r < 0) log_debug("identity.note", "name=\"%s\" error=%d", p->name, r);
}

void renew_record_key(struct sched *s, const struct bus_peer *peer) {
    if (peer->role == ROLE_NONE) return;
    const Orlop__StoredPrincipal *p = identities_find(&s->state, peer->name);
    if (p && p->id == peer->id && !identities_has_recorded_keys(p))
        renew_record_ca_and_key(s, p, "", peer->key, false);
}

/* --- certificates ---------------------------------------------------------------------------- */

/* An empty REQUEST returns the CAs without a certificate. */
static void send_response(const struct sched *s, struct bus_stream *stream,
                          const Orlop__StoredPrincipal *p, const char *request) {
    Orlop__RenewAnswer m = ORLOP__RENEW_ANSWER__INIT;
    struct err err = {0};
    auto_free char *cert = NULL, *cas = sign_trusted_ca_bundle(&s->state);
    int r = cas ? 0 : err_set(&err, -ENOMEM, "cannot renew a certificate");
    if (!r && *request) r = sign_issue_certificate(&s->state, p, request, &cert, &err);
    if (r < 0) {
        bus_fail(stream, r, "%s", err.text);
        return;
    }
    m.ca = identities_ca(&s->state)->name;
    m.cas = cas;
    m.role = p->role;
    m.time_unix_ms = clock_unix_ms();
    if (cert) m.cert = cert;
    SCOPED_ARENA(a, MEMBERS_BUDGET);
    if (s->cluster)
        m.members = (Orlop__Members *) (uintptr_t) member_list_to_message(s->cluster, &a);
    bus_respond_pb(stream, &m.base);
}

/* Another scheduler's request, which waits for its log entry to commit. */
struct renewal {
    struct sched *sched;
    struct bus_stream *stream; /* NULL once the caller has disconnected */
    bool pending;
    uint64_t id;
    char name[CERT_NAME_MAX + 1];
};

static void free_renewal_if_finished(struct renewal *c) {
    if (!c->stream && !c->pending) mem_free(c);
}

static void renewal_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct renewal *c = ctx;
    (void) err;
    c->stream = NULL;
    free_renewal_if_finished(c);
}

static void on_renewal_applied(void *ctx, int status, uint64_t) {
    struct renewal *c = ctx;
    const Orlop__StoredPrincipal *p = identities_find(&c->sched->state, c->name);
    c->pending = false;
    if (c->stream && status < 0)
        bus_fail(c->stream, -EAGAIN, "cannot issue a certificate now; retry");
    else if (c->stream && (!p || p->id != c->id))
        bus_fail(c->stream, -EKEYREVOKED, "%s was removed from this cluster", c->name);
    else if (c->stream)
        send_response(c->sched, c->stream, p, "");
    free_renewal_if_finished(c);
}

/* Commits N, an update of P's CA or key, then responds. */
static void respond_after_commit(struct sched *s, struct bus_stream *stream,
                                 const Orlop__StoredPrincipal *p, const struct note *n) {
    static const struct bus_stream_ops ops = {.closed = renewal_closed};
    struct renewal *c = mem_zalloc(sizeof *c);
    if (!c) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    c->sched = s;
    c->stream = stream;
    c->id = p->id;
    snprintf(c->name, sizeof c->name, "%s", p->name);
    bus_stream_accept(stream, &ops, c);
    int r = propose_principal_update(s, p, n, on_renewal_applied, c);
    c->pending = r == 0;
    if (r < 0) bus_fail(stream, -EAGAIN, "the cluster has no leader yet; retry");
}

/* --- requests -------------------------------------------------------------------------------- */

/* Another scheduler reports a member's CA or keys. It can sign certificates itself, so none is
 * issued. */
static void handle_peer_principal_update(struct sched *s, struct bus_stream *stream,
                                         const struct bus_peer *peer,
                                         const Orlop__RenewRequest *q) {
    struct note n = {.ca = q->ca, .keeps = q->keeps_key && q->n_keys};
    struct err why = {0};
    const Orlop__StoredPrincipal *p = identities_find(&s->state, q->name);
    int r = roles_check(s, peer, NEED_PEER, &why);
    if (!r && (*q->request || q->n_keys > 1))
        r = err_say(&why, -EPERM, "a member can only renew its own certificate");
    if (!r && !s->ready) r = err_say(&why, -EAGAIN, "this scheduler is not the leader");
    if (!r && !p) r = err_say(&why, -EKEYREVOKED, "%s was removed from this cluster", q->name);
    if (r < 0) {
        bus_fail(stream, r, "%s", why.text);
        return;
    }
    if (str_eq(p->ca, n.ca) || !str_eq(identities_ca(&s->state)->name, n.ca)) n.ca = "";
    if (q->n_keys) n.key = q->keys[0];
    if (*n.ca || n.key.len)
        respond_after_commit(s, stream, p, &n);
    else
        send_response(s, stream, p, "");
}

/* All users of a tenant share one rate limit. */
static int check_rate_limit(struct sched *s, const Orlop__StoredPrincipal *p, struct err *why) {
    char who[CERT_NAME_MAX + TENANT_NAME_MAX];
    snprintf(who, sizeof who, "%s %s", p->tenant, *p->tenant ? "" : p->name);
    if (cert_limit_admits(&s->cluster->renewals, who, clock_mono_ns())) return 0;
    return err_say(why, -EBUSY,
                   "too many certificate renewals; the current certificate stays in use");
}

/* A certificate for another key would be rejected, and the caller would have discarded its working one. */
static int check_same_key(const struct bus_peer *peer, const char *request, struct err *why) {
    uint8_t key[CERT_KEY_LEN];
    const int r = cert_csr_key_hash(request, key, why);
    if (r < 0 || memcmp(key, peer->key, sizeof key) == 0) return r;
    return err_say(
        why, -EPERM,
        "%s cannot change its key; upgrade Orlop on its machine to renew the certificate",
        peer->name);
}

void renew_handle_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__RenewRequest *q = (const void *) req;
    struct bus_peer peer = bus_conn_peer(bus_stream_conn(stream));
    const Orlop__StoredPrincipal *p;
    struct err why = {0};
    if (*q->name) {
        handle_peer_principal_update(s, stream, &peer, q);
        return;
    }
    int r = roles_find_valid_principal(s, &peer, &p, &why);
    if (!r && *q->request) r = check_rate_limit(s, p, &why);
    if (!r && *q->request) r = check_same_key(&peer, q->request, &why);
    if (r < 0) {
        bus_fail(stream, r, "%s", why.text);
        return;
    }
    renew_record_ca_and_key(s, p, q->ca, peer.key, q->keeps_key);
    send_response(s, stream, p, q->request);
}
