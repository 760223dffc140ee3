// SPDX-License-Identifier: Apache-2.0
/* `orlop init` commits the CA and this scheduler to Raft, saves its certificate in STATE/cluster, then listens. If
 * interrupted, it resumes when run again. */
#include "ca.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "internal.h"
#include "load.h"
#include "member_list.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/identity/members.h"
#include "proto/identity/role.h"
#include "rekey.h"
#include "renew.h"
#include "scheduler/core/roles.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/identity/users.h"
#include "sign.h"

/* --- cluster information ---------------------------------------------------------------------- */

static unsigned count_principals_using_ca(const struct state *s, const char *ca) {
    const Orlop__StoredPrincipal *p;
    unsigned n = 0;
    for (size_t i = 0; (p = identities_next(&s->identities.principals, &i));)
        n += !p->removed_unix_ms && str_eq(p->ca, ca);
    return n;
}

static int fill_cas(const struct state *s, struct arena *a, Orlop__Cluster *m) {
    const Orlop__StoredCa *ca;
    m->cas = arena_alloc(a, IDENTITIES_CAS_MAX * sizeof(void *));
    if (!m->cas) return -ENOMEM;
    for (size_t i = 0; (ca = identities_next(&s->identities.cas, &i));) {
        Orlop__ClusterCa *out = m->cas[m->n_cas++] = pb_new(a, cluster_ca);
        if (!out) return -ENOMEM;
        out->name = ca->name;
        out->created_unix_ms = ca->created_unix_ms;
        out->in_use = count_principals_using_ca(s, ca->name);
    }
    return 0;
}

static int fill_principals(const struct state *s, struct arena *a, Orlop__Cluster *m) {
    const struct map *table = &s->identities.principals;
    const Orlop__StoredPrincipal *p;
    m->principals = arena_alloc(a, (map_len(table) + 1) * sizeof(void *));
    if (!m->principals) return -ENOMEM;
    for (size_t i = 0; (p = identities_next(table, &i));) {
        if (p->removed_unix_ms) continue;
        Orlop__PrincipalInfo *out = m->principals[m->n_principals++] = pb_new(a, principal_info);
        if (!out) return -ENOMEM;
        out->name = p->name;
        out->role = p->role;
        out->ca = p->ca;
        out->joined_unix_ms = p->joined_unix_ms;
        out->tenant = p->tenant;
        out->user = users_of_principal(p);
        out->deploy_app = p->deploy_app;
        out->apps = p->apps;
        out->n_apps = p->n_apps;
        out->sign_in_until_unix_ms = p->sign_in_until_unix_ms;
        out->build = p->build;
        out->keeps_key = identities_has_pinned_key(p);
    }
    return 0;
}

static void respond_with_cluster_info(struct sched *s, struct bus_stream *stream, bool was_there) {
    Orlop__Cluster m = ORLOP__CLUSTER__INIT;
    uint8_t pin[CERT_PIN_LEN];
    struct arena a;
    struct err err = {0};
    arena_init(&a, 64 << 20);
    int r = cert_pem_fingerprint(identities_ca(&s->state)->cert, pin, &err);
    m.pin = (ProtobufCBinaryData){sizeof pin, pin};
    m.was_there = was_there;
    const Orlop__Members *members = member_list_to_message(s->cluster, &a);
    if (!r && !members) r = -ENOMEM;
    if (!r) r = fill_cas(&s->state, &a, &m);
    if (!r) r = fill_principals(&s->state, &a, &m);
    if (!r) {
        m.members = members->members;
        m.n_members = members->n_members;
        bus_respond_pb(stream, &m.base);
    } else {
        bus_fail(stream, r, "%s", err.text[0] ? err.text : "out of memory");
    }
    arena_fini(&a);
}

void ca_handle_cluster_show(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    if (identities_ca(&s->state))
        respond_with_cluster_info(s, stream, true);
    else
        bus_fail(stream, -ENOENT, "the cluster is not initialized; run 'orlop init' first");
}

/* --- a new CA -------------------------------------------------------------------------------- */

struct new_ca {
    Orlop__StoredCa m;
    char *cert, *key, *joined;
    struct cert_info info;
};

static void new_ca_fini(struct new_ca *c) {
    mem_free(c->cert);
    mem_free(c->joined);
    cert_wipe_and_free_key(c->key);
}

/* OLD is the CA being replaced, which cross-signs the new one, or NULL. */
static int new_ca_init(struct new_ca *c, const Orlop__StoredCa *old, int64_t now_ms,
                       struct err *err) {
    *c = (struct new_ca){.m = ORLOP__STORED_CA__INIT};
    int r = cert_new_key(&c->key, err);
    if (!r) r = cert_new_ca(c->key, &c->cert, err);
    if (!r) r = cert_inspect(c->cert, &c->info, err);
    if (!r && old) r = cert_cross_sign(c->cert, old->cert, old->key, &c->joined, err);
    if (r < 0) return r;
    c->m.name = c->info.name;
    c->m.cert = c->cert;
    c->m.key = c->key;
    if (c->joined) c->m.joined = c->joined;
    c->m.created_unix_ms = now_ms;
    return 0;
}

/* --- init ------------------------------------------------------------------------------------ */

struct init_call {
    struct sched *sched;
    struct bus_stream *stream; /* NULL once the caller has disconnected */
    char address[sizeof((struct member *) 0)->address];
    char node[CERT_NAME_MAX + 1];
    bool proposed, again;
};

static void free_init_if_finished(struct init_call *c) {
    if (!c->stream && !c->proposed) mem_free(c);
}

static void init_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct init_call *c = ctx;
    (void) err;
    c->stream = NULL;
    free_init_if_finished(c);
}

/* Uses this machine's existing node name, or else its host name. */
static void choose_own_node_name(const struct sched *s, char ret[static CERT_NAME_MAX + 1]) {
    *ret = 0;
    map_each (const struct node, n, &s->state.nodes) {
        if (n->up || !*ret) snprintf(ret, CERT_NAME_MAX + 1, "%s", n->name);
        if (n->up) return;
    }
    if (!*ret && gethostname(ret, CERT_NAME_MAX) < 0) snprintf(ret, CERT_NAME_MAX + 1, "node");
}

static int save_members(const struct init_call *c, const char *dir, struct err *err) {
    Orlop__Member m = ORLOP__MEMBER__INIT, *list[] = {&m};
    Orlop__Members all = ORLOP__MEMBERS__INIT;
    m.id = store_id(c->sched->store);
    m.node = c->node;
    m.address = c->address;
    all.members = list;
    all.n_members = 1;
    return members_save(dir, &all, err);
}

/* Issues SELF's next certificate into STATE/cluster. The key is reused because the log records it:
 * if all certificates expired during an outage, no new key could be committed before they are
 * renewed. */
static int issue_and_save_own_cert(const struct cluster *c, const Orlop__StoredPrincipal *self,
                                   struct err *err) {
    const struct state *s = &c->sched->state;
    auto_free char *cas = sign_trusted_ca_bundle(s), *request = NULL, *cert = NULL;
    if (!cas) return err_set(err, -ENOMEM, "cannot write STATE/cluster");
    char *key = NULL;
    int r = c->identity ? identity_export_key_pem(c->identity, &key, err) : cert_new_key(&key, err);
    if (!r) r = cert_create_csr(key, &request, err);
    if (!r) r = sign_issue_certificate(s, self, request, &cert, err);
    if (!r) r = identity_save(c->dir, cas, cert, key, err);
    cert_wipe_and_free_key(key);
    return r;
}

static int save_members_and_own_cert(struct init_call *c, struct err *err) {
    const struct cluster *cluster = c->sched->cluster;
    const Orlop__StoredPrincipal *self = identities_find(&c->sched->state, c->node);
    if (!self) return err_say(err, -EIO, "%s is missing from the cluster state", c->node);
    int r = save_members(c, cluster->dir, err);
    return r < 0 ? r : issue_and_save_own_cert(cluster, self, err);
}

/* Advertises the corrected address from now on. */
static void adopt_address(struct init_call *c) {
    struct cluster *cluster = c->sched->cluster;
    snprintf(cluster->address, sizeof cluster->address, "%s", c->address);
    cluster__sync_member_list(cluster);
    if (c->stream) respond_with_cluster_info(c->sched, c->stream, false);
}

static void finish_init(struct init_call *c) {
    struct err err = {0};
    int r = save_members_and_own_cert(c, &err);
    if (!r) r = cluster_load_identity_and_listen(c->sched->cluster, &err);
    if (!r)
        ca_renew_and_continue_rotation(
            c->sched->cluster); /* records this scheduler's key in the log */
    if (r < 0) log_error("cluster.init", "error=\"%s\"", err.text);
    if (c->stream && r < 0)
        bus_fail(c->stream, r, "%s", err.text);
    else if (c->stream)
        respond_with_cluster_info(c->sched, c->stream, false);
}

static void init_applied(void *ctx, int status, uint64_t) {
    struct init_call *c = ctx;
    c->proposed = false;
    if (status == 0 && c->again)
        adopt_address(c);
    else if (status == 0)
        finish_init(c);
    else if (c->stream)
        bus_fail(c->stream, status, "cannot write to the Raft log now; retry");
    free_init_if_finished(c);
}

/* The first scheduler joins without a token, so its join key is all zeros. */
static int propose_init(struct init_call *c, struct err *err) {
    struct sched *s = c->sched;
    struct new_ca ca;
    uint8_t no_key[CERT_KEY_LEN] = {0};
    Orlop__StoredPrincipal self = ORLOP__STORED_PRINCIPAL__INIT;
    Orlop__EntryPrincipal ep = ORLOP__ENTRY_PRINCIPAL__INIT;
    Orlop__EntryCa ec = ORLOP__ENTRY_CA__INIT;
    Orlop__Entry entries[2] = {ORLOP__ENTRY__INIT, ORLOP__ENTRY__INIT};
    Orlop__Entry *list[] = {&entries[0], &entries[1]};
    int r = new_ca_init(&ca, NULL, sched_now_ms(s), err);
    if (!r && getrandom(&self.id, sizeof self.id, 0) != sizeof self.id)
        r = err_set(err, -EIO, "cannot generate a random ID");
    self.name = c->node;
    self.role = role_name(ROLE_SCHEDULER);
    self.key = (ProtobufCBinaryData){sizeof no_key, no_key};
    self.ca = ca.m.name;
    ec.add = &ca.m;
    ep.principal = &self;
    entries[0].what_case = ORLOP__ENTRY__WHAT_CA;
    entries[0].ca = &ec;
    entries[1].what_case = ORLOP__ENTRY__WHAT_PRINCIPAL;
    entries[1].principal = &ep;
    if (!r) {
        r = sched_propose(s, list, 2, init_applied, c);
        c->proposed = r == 0;
        if (r < 0)
            (void) err_say(err, r, "the scheduler cannot accept changes now; nothing was changed");
    }
    new_ca_fini(&ca);
    return r;
}

/* The only scheduler may correct its advertised address, since no other scheduler depends on it
 * yet. */
static bool is_address_correction(const struct sched *s, const Orlop__ClusterInitRequest *q) {
    const struct state *st = &s->state;
    return q->given && st->n_members == 1 && st->members[0].id == store_id(s->store) &&
           !str_eq(st->members[0].address, q->address);
}

static int propose_address(struct init_call *c, struct err *err) {
    Orlop__Member m = ORLOP__MEMBER__INIT;
    Orlop__EntryMember e = ORLOP__ENTRY_MEMBER__INIT;
    m.id = store_id(c->sched->store);
    m.node = c->node;
    m.address = c->address;
    e.member = &m;
    int r = sched_propose_one(c->sched, ORLOP__ENTRY__WHAT_MEMBER, &e, init_applied, c);
    c->proposed = r == 0;
    return r < 0 ? err_say(err, r, "the scheduler cannot accept changes now; nothing was changed")
                 : 0;
}

void ca_handle_cluster_init(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req) {
    static const struct bus_stream_ops ops = {.closed = init_closed};
    const Orlop__ClusterInitRequest *q = (const void *) req;
    struct err err = {0};
    if (s->cluster->identity && !is_address_correction(s, q)) {
        respond_with_cluster_info(s, stream, true);
        return;
    }
    struct init_call *c = mem_zalloc(sizeof *c);
    if (!c) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    c->sched = s;
    c->stream = stream;
    snprintf(c->address, sizeof c->address, "%s", q->address);
    bus_stream_accept(stream, &ops, c);
    c->again = s->cluster->identity != NULL;
    if (c->again) {
        snprintf(c->node, sizeof c->node, "%s", s->state.members[0].node);
        int r = propose_address(c, &err);
        if (r < 0) bus_fail(stream, r, "%s", err.text);
        return;
    }
    if (identities_ca(&s->state)) { /* an interrupted init, or a restored backup */
        const Orlop__StoredPrincipal *first = identities_first_scheduler(&s->state);
        snprintf(c->node, sizeof c->node, "%s", first ? first->name : "");
        finish_init(c);
        return;
    }
    choose_own_node_name(s, c->node);
    int r = propose_init(c, &err);
    if (r < 0) bus_fail(stream, r, "%s", err.text);
}

/* --- our own certificate --------------------------------------------------------------------- */

/* After a start the state is that of the last Raft snapshot, which may be from before a rotation. A certificate signed
 * from it would be of a CA that the others have dropped, or would make us trust that CA again. */
static bool state_predates_own_cert(const struct cluster *c) {
    const struct state *s = &c->sched->state;
    const char *issuer = identity_info(c->identity)->issuer;
    if (c->sched->ready) return false;
    return !map_get(&s->identities.cas, issuer) ||
           (str_eq(issuer, identities_ca(s)->name) &&
            identity_n_cas(c->identity) < map_len(&s->identities.cas));
}

static bool renewal_is_due(const struct cluster *c) {
    const struct cert_info *i = identity_info(c->identity);
    const struct state *s = &c->sched->state;
    int64_t now_s = clock_unix_ms() / 1000;
    return !str_eq(i->issuer, identities_ca(s)->name) ||
           identity_n_cas(c->identity) != map_len(&s->identities.cas) || now_s < i->from_s ||
           cert_is_past_half_life(i, now_s);
}

static bool is_peer_known(void *ctx, const struct bus_peer *p) {
    const Orlop__StoredPrincipal *row;
    return !*p->name || roles_find_valid_principal(ctx, p, &row, NULL) != -EAGAIN;
}

void ca_disconnect_unknown_peers(struct cluster *c) {
    bus_disconnect_unless(c->sched->bus, is_peer_known, c->sched);
}

static void renew_own_cert(struct cluster *c, const Orlop__StoredPrincipal *self) {
    struct err err = {0};
    int r = issue_and_save_own_cert(c, self, &err);
    if (!r) r = cluster_load_identity_and_listen(c, &err);
    if (!r) ca_disconnect_unknown_peers(c);
    if (!r) c->renewed = true;
    if (r < 0)
        log_warn("identity.renew", "error=\"%s\" next=\"retry in a minute\"", err.text);
    else
        log_info("identity.renewed", "ca=\"%s\"", identity_info(c->identity)->issuer);
}

static void ca_dropped(void *ctx, int, uint64_t) {
    struct cluster *c = ctx;
    c->dropping = false;
}

static void drop_unused_ca(struct cluster *c) {
    const struct state *s = &c->sched->state;
    size_t i = 0;
    if (map_len(&s->identities.cas) < 2 || !c->sched->ready || c->dropping) return;
    const Orlop__StoredCa *oldest = identities_next(&s->identities.cas, &i);
    if (identities_ca_still_in_use(s, oldest->name)) return;
    Orlop__EntryCa e = ORLOP__ENTRY_CA__INIT;
    e.drop = oldest->name;
    c->dropping = sched_propose_one(c->sched, ORLOP__ENTRY__WHAT_CA, &e, ca_dropped, c) == 0;
}

void ca_renew_and_continue_rotation(struct cluster *c) {
    struct sched *s = c->sched;
    if (!c->identity || !identities_ca(&s->state)) return;
    const struct cert_info *own = identity_info(c->identity);
    const Orlop__StoredPrincipal *self = identities_find(&s->state, own->name);
    if (own->role != ROLE_SCHEDULER || !self || self->id != own->id) return;
    if (renewal_is_due(c) && !state_predates_own_cert(c)) renew_own_cert(c, self);
    own = identity_info(c->identity);
    renew_record_ca_and_key(s, self, own->issuer, own->key, true);
    drop_unused_ca(c);
    rekey_advance_rotation(c);
}

/* --- rotation -------------------------------------------------------------------------------- */

struct rotate_call {
    struct sched *sched;
    struct bus_stream *stream; /* NULL once the caller has disconnected */
    bool proposed;
};

static void free_rotate_if_finished(struct rotate_call *c) {
    if (!c->stream && !c->proposed) mem_free(c);
}

static void rotate_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct rotate_call *c = ctx;
    (void) err;
    c->stream = NULL;
    free_rotate_if_finished(c);
}

/* Tells the nodes to renew now. Otherwise they would notice the new CA only after several minutes. */
static void request_node_renewals(struct sched *s) {
    static const struct bus_stream_ops no_callbacks = {0};
    const char *name;
    struct bus_stream *out;
    for (size_t i = 0; map_next(&s->state.nodes, &i, &name, NULL);) {
        struct bus_conn *conn = agents_conn(s->agents, name);
        if (conn)
            (void) bus_request(conn, ORLOP__METHOD__RENEW, NULL, 0, &no_callbacks, NULL, &out);
    }
}

static void rotate_applied(void *ctx, int status, uint64_t) {
    struct rotate_call *c = ctx;
    c->proposed = false;
    if (status == 0) request_node_renewals(c->sched);
    if (c->stream && status == 0)
        respond_with_cluster_info(c->sched, c->stream, false);
    else if (c->stream)
        bus_fail(c->stream, status, "cannot write to the Raft log now; check 'orlop ca ls'");
    free_rotate_if_finished(c);
}

static int propose_rotation(struct rotate_call *c, struct err *err) {
    struct sched *s = c->sched;
    struct new_ca ca;
    Orlop__EntryCa e = ORLOP__ENTRY_CA__INIT;
    int r = new_ca_init(&ca, identities_ca(&s->state), sched_now_ms(s), err);
    e.add = &ca.m;
    ca.m.new_log_key = true;
    if (!r) {
        r = sched_propose_one(s, ORLOP__ENTRY__WHAT_CA, &e, rotate_applied, c);
        c->proposed = r == 0;
        if (r < 0)
            (void) err_say(err, r, "the scheduler cannot accept changes now; nothing was changed");
    }
    new_ca_fini(&ca);
    return r;
}

void ca_rotate(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct bus_stream_ops ops = {.closed = rotate_closed};
    struct err err = {0};
    (void) req;
    if (!identities_ca(&s->state) || map_len(&s->state.identities.cas) == IDENTITIES_CAS_MAX) {
        ca_handle_cluster_show(s, stream, req); /* a rotation is in progress, or there is no CA */
        return;
    }
    struct rotate_call *c = mem_zalloc(sizeof *c);
    if (!c) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *c = (struct rotate_call){.sched = s, .stream = stream};
    bus_stream_accept(stream, &ops, c);
    int r = propose_rotation(c, &err);
    if (r < 0) bus_fail(stream, r, "%s", err.text);
}
