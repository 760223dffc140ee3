// SPDX-License-Identifier: Apache-2.0
/* STATE/cluster/key rotates with the CA, so that a former scheduler cannot read later copies of the log. The leader
 * generates a key and sends it to each scheduler (LOG_KEY). Once all have it, an EntryCa names it, and all encrypt
 * with it. The key itself is never logged. While a scheduler is unreachable, the old key stays and the leader
 * retries. */
#include "rekey.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "member_list.h"
#include "peers.h"
#include "proto/base/log.h"
#include "proto/base/str.h"
#include "proto/identity/role.h"
#include "proto/identity/seal.h"
#include "scheduler/core/roles.h"
#include "scheduler/raft/store.h"

static void propose_switch_to_new_key(struct cluster *c) {
    uint8_t name[SEAL_NAME_LEN];
    Orlop__EntryCa e = ORLOP__ENTRY_CA__INIT;
    seal_key_id(c->rekey.key, name);
    e.log_key = (ProtobufCBinaryData){sizeof name, name};
    e.log_key_of = c->rekey.ca;
    int r = sched_propose_one(c->sched, ORLOP__ENTRY__WHAT_CA, &e, NULL, NULL);
    if (r < 0) log_debug("log.key", "error=%d next=\"retry\"", r);
}

static void on_key_sent(void *ctx, struct bus_stream *, const struct err *err) {
    struct cluster *c = ctx;
    if (err->code) c->rekey.failed = true;
    if (err->code && err->code != c->rekey.told) {
        log_warn("log.key", "error=\"%s\" next=\"keep the current key and retry\"", err->text);
        c->rekey.told = err->code;
    }
    if (--c->rekey.open || c->closing) return;
    if (!c->rekey.failed && c->sched->ready) propose_switch_to_new_key(c);
}

/* A holder of the old CA's key can forge any name, so the peer's key is checked against the log. */
static struct bus_conn *verified_conn_to_scheduler(const struct cluster *c, const char *node) {
    const struct member *m = member_list_find(c, 0, node);
    struct bus_conn *conn = m ? peers_request_conn(c, m->id) : NULL;
    const Orlop__StoredPrincipal *row;
    if (!conn) return NULL;
    struct bus_peer peer = bus_conn_peer(conn);
    return roles_find_valid_principal(c->sched, &peer, &row, NULL) == 0 ? conn : NULL;
}

/* Schedulers that have joined and are not in Raft yet count, too: they will read the log. */
static const Orlop__StoredPrincipal *next_other_scheduler(const struct cluster *c, size_t *i) {
    const Orlop__StoredPrincipal *p;
    while ((p = identities_next(&c->sched->state.identities.principals, i)))
        if (!p->removed_unix_ms && role_of_name(p->role) == ROLE_SCHEDULER &&
            !str_eq(p->name, member_list_own_name(c)))
            return p;
    return NULL;
}

/* Generates one key per CA, and reuses it on retries. */
static int make_key(struct cluster *c, const char *ca, struct err *err) {
    if (!str_eq(c->rekey.ca, ca) && getrandom(c->rekey.key, SEAL_KEY_LEN, 0) != SEAL_KEY_LEN)
        return err_set(err, -EIO, "cannot generate a key");
    snprintf(c->rekey.ca, sizeof c->rekey.ca, "%s", ca);
    return seal_add_key(c->sched->seal, c->rekey.key, err);
}

static void send_key_to_all(struct cluster *c) {
    static const struct bus_stream_ops ops = {.closed = on_key_sent};
    const Orlop__StoredPrincipal *p;
    struct bus_stream *out;
    Orlop__LogKey m = ORLOP__LOG_KEY__INIT;
    m.key = (ProtobufCBinaryData){SEAL_KEY_LEN, c->rekey.key};
    c->rekey.failed = false;
    for (size_t i = 0; (p = next_other_scheduler(c, &i));) {
        struct bus_conn *conn = verified_conn_to_scheduler(c, p->name);
        int r = conn ? bus_request_pb(conn, ORLOP__METHOD__LOG_KEY, &m.base, &ops, c, &out) : -1;
        c->rekey.open += r == 0;
        c->rekey.failed = c->rekey.failed || r < 0;
    }
    if (!c->rekey.open && !c->rekey.failed)
        propose_switch_to_new_key(c); /* this is the only scheduler */
}

static bool all_connected(const struct cluster *c) {
    const Orlop__StoredPrincipal *p;
    for (size_t i = 0; (p = next_other_scheduler(c, &i));)
        if (!verified_conn_to_scheduler(c, p->name)) return false;
    return true;
}

void rekey_advance_rotation(struct cluster *c) {
    const Orlop__StoredCa *ca = identities_ca(&c->sched->state);
    struct err err = {0};
    int r = 0;
    if (!c->sched->seal) return;
    if (ca->log_key.len == SEAL_NAME_LEN) { /* ENOKEY after restoring another cluster's backup */
        r = seal_activate_key(c->sched->seal, ca->log_key.data, &err);
        if (r < 0 && r != -ENOKEY) log_warn("log.key", "error=\"%s\"", err.text);
        return;
    }
    if (!ca->new_log_key || !c->sched->ready || c->rekey.open || !all_connected(c)) return;
    r = make_key(c, ca->name, &err);
    if (r < 0)
        log_warn("log.key", "error=\"%s\" next=\"keep the current key\"", err.text);
    else
        send_key_to_all(c);
}

/* Unlike Raft traffic, this requires a scheduler that the local state knows. A forged one could
 * fill the disk with keys. */
void rekey_handle_new_key(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__LogKey *m = (const void *) req;
    const Orlop__Empty yes = ORLOP__EMPTY__INIT;
    struct err err = {0};
    const struct bus_peer peer = bus_conn_peer(bus_stream_conn(stream));
    const Orlop__StoredPrincipal *row;
    int r = roles_find_valid_principal(s, &peer, &row, &err);
    if (!r)
        r = m->key.len == SEAL_KEY_LEN && s->seal ? seal_add_key(s->seal, m->key.data, &err)
                                                  : -EINVAL;
    if (r < 0)
        bus_fail(stream, r, "%s",
                 err.code ? err.text : "the Raft log encryption key must be 32 bytes");
    else
        bus_respond_pb(stream, &yes.base);
}
