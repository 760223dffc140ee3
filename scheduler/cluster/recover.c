// SPDX-License-Identifier: Apache-2.0
/* Recovery from quorum loss: one survivor continues as the only scheduler. To prevent split brain, the caller must
 * name all others, and none of them may be reachable. README.md describes the return of a lost scheduler. */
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

bool cluster_has_standby(void *sched) {
    const struct state *s = &((const struct sched *) sched)->state;
    void *app, *service;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &app);)
        for (size_t k = 0; map_next(&((const struct app *) app)->services, &k, NULL, &service);)
            if (standby_owner_def(service)) return true;
    return false;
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

static int check_recovery(const struct cluster *c, const struct store_view *v,
                          const Orlop__MemberRecoverRequest *q, struct err *why) {
    if (v->n < 2) return err_say(why, -EINVAL, "nothing to recover: this is the only scheduler");
    if (v->leader)
        return err_say(why, -EINVAL,
                       "nothing to recover: the cluster has a leader; see 'orlop node ls'");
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
    int r = check_recovery(s->cluster, &v, (const void *) req, &why);
    if (r == 0 && bus_conn_peer(bus_stream_conn(stream)).uid == (uid_t) -1)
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
