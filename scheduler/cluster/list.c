// SPDX-License-Identifier: Apache-2.0
/* Handlers that list and remove schedulers. */
#include <errno.h>

#include "cluster.h"
#include "internal.h"
#include "member_list.h"
#include "members.h"
#include "proto/base/mem.h"
#include "proto/model/write_outcome.h"

enum { ANSWER_BYTES = 1 << 20 };

static int fill_members(const struct cluster *c, const struct store_view *v, struct arena *a,
                        Orlop__MemberListAnswer *ret) {
    const Orlop__Members *m = member_list_to_message(c, a);
    Orlop__MemberInfo *infos = arena_alloc(a, (STATE_MEMBERS_MAX + 1) * sizeof *infos);
    ret->members = arena_alloc(a, (STATE_MEMBERS_MAX + 1) * sizeof *ret->members);
    if (!m || !infos || !ret->members) return -ENOMEM;
    for (size_t i = 0; i < m->n_members; i++) {
        Orlop__MemberInfo *o = ret->members[ret->n_members++] = &infos[i];
        orlop__member_info__init(o);
        o->member = m->members[i];
        for (size_t k = 0; k < v->n; k++) {
            if (v->members[k].id != m->members[i]->id) continue;
            o->voter = v->members[k].role == STORE_VOTER;
            o->heard = v->members[k].heard;
            o->leads = v->leader == v->members[k].id;
        }
    }
    return 0;
}

void cluster_list_schedulers(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    Orlop__MemberListAnswer m = ORLOP__MEMBER_LIST_ANSWER__INIT;
    struct store_view v = {0};
    struct arena a;
    char text[256];
    arena_init(&a, ANSWER_BYTES);
    if (s->store) store_get_membership_status(s->store, &v);
    m.note = cluster_quorum_warning(&v, text, sizeof text);
    if (fill_members(s->cluster, &v, &a, &m) < 0)
        bus_fail(stream, -ENOMEM, "out of memory");
    else
        bus_respond_pb(stream, &m.base);
    arena_fini(&a);
}

/* --- removal --------------------------------------------------------------------------------- */

struct removal {
    struct sched *sched;
    struct bus_stream *stream; /* NULL once the caller has disconnected */
    uint64_t id;
    bool proposed;
};

static void free_removal_if_finished(struct removal *r) {
    if (!r->stream && !r->proposed) mem_free(r);
}

static void removal_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct removal *r = ctx;
    (void) err;
    r->stream = NULL;
    free_removal_if_finished(r);
}

static void removal_applied(void *ctx, int status, uint64_t idx) {
    struct removal *r = ctx;
    Orlop__Version v = ORLOP__VERSION__INIT;
    Orlop__WriteAnswer m = ORLOP__WRITE_ANSWER__INIT;
    r->proposed = false;
    v.inc = r->sched->state.inc;
    v.idx = idx;
    m.version = &v;
    if (r->stream && status < 0)
        bus_fail(r->stream, -EAGAIN, WRITE_OUTCOME_TEXT);
    else if (r->stream && state_member(&r->sched->state, r->id))
        bus_fail(r->stream, -EBUSY, "cannot remove the only scheduler; add another one first");
    else if (r->stream)
        bus_respond_pb(r->stream, &m.base);
    free_removal_if_finished(r);
}

void cluster_remove_scheduler(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    static const struct bus_stream_ops ops = {.closed = removal_closed};
    const Orlop__MemberRemoveRequest *q = (const void *) req;
    const struct member *old = state_member_on(&s->state, q->node);
    if (!old) {
        bus_fail(stream, -ENOENT, "%s is not a scheduler", q->node);
        return;
    }
    struct err why = {0};
    if (members_prepare_removal(s->cluster, old->id, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    struct removal *r = mem_zalloc(sizeof *r);
    if (!r) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *r = (struct removal){.sched = s, .stream = stream, .id = old->id};
    bus_stream_accept(stream, &ops, r);
    Orlop__Member m = ORLOP__MEMBER__INIT;
    Orlop__EntryMember e = ORLOP__ENTRY_MEMBER__INIT;
    m.id = old->id;
    e.member = &m;
    e.remove = true;
    r->proposed = sched_propose_one(s, ORLOP__ENTRY__WHAT_MEMBER, &e, removal_applied, r) == 0;
    if (!r->proposed) bus_fail(stream, -EAGAIN, "the scheduler cannot accept changes now");
}
