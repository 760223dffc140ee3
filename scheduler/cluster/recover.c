// SPDX-License-Identifier: Apache-2.0
/* Recovery from quorum loss: one survivor continues as the only scheduler. To prevent split brain, the caller must
 * name all others, and none of them may be reachable. README.md describes the return of a lost scheduler. */
#include "recover.h"

#include <errno.h>
#include <signal.h>
#include <string.h>

#include "cluster.h"
#include "internal.h"
#include "member_list.h"
#include "proto/base/buf.h"
#include "proto/base/log.h"
#include "proto/base/str.h"
#include "scheduler/state/release/standby_owner.h"
#include "worker_stub.h"

static bool has_standby(const struct state *s) {
    void *app, *service;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &app);)
        for (size_t k = 0; map_next(&((const struct app *) app)->services, &k, NULL, &service);)
            if (standby_owner_def(service)) return true;
    return false;
}

/* Raft's configuration may still have a scheduler that has left the member list. Nothing connects to that one. */
bool recover_peer_could_fail_over(void *sched) {
    const struct state *s = &((const struct sched *) sched)->state;
    return s->n_members > 1 && has_standby(s);
}

/* The leader may have committed the entry without telling us. It would then return as a scheduler that neither waits for
 * this one nor contacts it, and run its stale copies. A member list that is newer than the entry has its outcome. */
bool recover_is_demoted(const struct cluster *c, const struct store_view *v) {
    const bool is_unlisted = c->n_book && !member_list_find(c, 0, member_list_own_name(c));
    return c->removed || is_unlisted || v->removal_idx > c->book_idx;
}

static bool is_in_raft_config(const struct store_view *v) {
    for (size_t i = 0; i < v->n; i++)
        if (v->members[i].id == v->self) return true;
    return false;
}

static bool leads_without_followers(const struct store_view *v) {
    for (const struct store_member *m = v->members; m < v->members + v->n; m++)
        if (m->id != v->self && (m->role == STORE_VOTER || m->heard)) return false;
    return v->leader == v->self;
}

static bool is_declared_lost(const Orlop__MemberRecoverRequest *q, const char *node) {
    for (size_t i = 0; i < q->n_lost; i++)
        if (str_eq(q->lost[i], node)) return true;
    return false;
}

/* One whose release is too old counts too: it could form a majority with others like it. */
static bool is_member_reachable(const struct store_view *v, uint64_t id) {
    for (size_t i = 0; i < v->n; i++)
        if (v->members[i].id == id) return v->members[i].silent_ms < STORE_SILENT_MS;
    return false;
}

/* Lists the other schedulers that Q does not name, such as "m2, m3". */
static void list_not_declared_lost(const struct cluster *c, const Orlop__MemberRecoverRequest *q,
                                   struct buf *ret) {
    for (size_t i = 0; i < c->n_book; i++) {
        const char *node = c->book[i].node;
        if (str_eq(node, member_list_own_name(c)) || is_declared_lost(q, node)) continue;
        buf_printf(ret, "%s%s", ret->len ? ", " : "", node);
    }
}

static int check_may_take_over(const struct cluster *c, const struct store_view *v,
                               struct err *why) {
    /* The only voter leads without the others, but would wait for them after its next restart. */
    if (v->leader && !leads_without_followers(v))
        return err_say(why, -EINVAL,
                       "nothing to recover: the cluster has a leader; see 'orlop node ls'");
    if (v->n == 1 && is_in_raft_config(v))
        return err_say(why, -EINVAL, "nothing to recover: this is the only scheduler");
    if (recover_is_demoted(c, v) || worker_stub_needed(&c->sched->paths))
        return err_say(why, -EPERM,
                       "%s cannot take over: it was demoted, so the other schedulers would return "
                       "as a second cluster. Use one of them; if all are lost, restore the cluster "
                       "from a backup",
                       member_list_own_name(c));
    if (!is_in_raft_config(v))
        return err_say(why, -EPERM,
                       "%s cannot take over: it has not received the cluster's state since it "
                       "joined. Use another scheduler; if all are lost, restore the cluster from a "
                       "backup",
                       member_list_own_name(c));
    return 0;
}

static int check_others_are_lost(const struct cluster *c, const struct store_view *v,
                                 const Orlop__MemberRecoverRequest *q, struct err *why) {
    for (size_t i = 0; i < c->n_book; i++)
        if (c->book[i].id != v->self && is_member_reachable(v, c->book[i].id))
            return err_say(why, -EBUSY,
                           "scheduler %s is still reachable; shut it down permanently first",
                           c->book[i].node);
    for (size_t i = 0; i < q->n_lost; i++)
        if (!member_list_find(c, 0, q->lost[i]) || str_eq(q->lost[i], member_list_own_name(c)))
            return err_say(why, -ENOENT, "%s is not one of the other schedulers", q->lost[i]);
    struct buf names;
    buf_init(&names, ERR_TEXT_MAX);
    list_not_declared_lost(c, q, &names);
    int r = names.len ? err_say(why, -EINVAL,
                                "this permanently removes %s; if none of them will return, confirm "
                                "each with --lost",
                                buf_str(&names))
                      : 0;
    buf_fini(&names);
    return r;
}

void cluster_recover(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    Orlop__WriteAnswer m = ORLOP__WRITE_ANSWER__INIT;
    struct store_view v = {0};
    struct err why = {0};
    if (s->store) store_get_membership_status(s->store, &v);
    int r = check_may_take_over(s->cluster, &v, &why);
    if (r == 0) r = check_others_are_lost(s->cluster, &v, (const void *) req, &why);
    if (r == 0 && !s->ready && bus_conn_peer(bus_stream_conn(stream)).uid == (uid_t) -1)
        r = err_say(&why, -EPERM,
                    "a scheduler without a quorum cannot check for revoked certificates; run "
                    "'orlop recover' on its node");
    if (r == 0) r = store_request_quorum_recovery(s->store, &why);
    if (r < 0) {
        bus_fail(stream, r, "%s", why.text);
        return;
    }
    store_stop_participating(s->store); /* a response would let the old leader lead again */
    log_warn("cluster.recover", "next=\"restart as the only scheduler\"");
    bus_respond_pb(stream, &m.base);
    (void) raise(SIGTERM); /* shut down cleanly; the anchor restarts the scheduler */
}
