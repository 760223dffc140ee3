// SPDX-License-Identifier: Apache-2.0
#include "api.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bearer.h"
#include "caller.h"
#include "consent.h"
#include "deployer.h"
#include "developer.h"
#include "manifest_rewrite.h"
#include "problems.pb-c.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/fair_share.h"
#include "proto/model/upgrade.h"
#include "redact.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/cluster/renew.h"
#include "scheduler/core/feature.h"
#include "scheduler/core/method.h"
#include "scheduler/fanout/gather.h"
#include "scheduler/session/agent_state.h"
#include "scope.h"
#include "socket.h"
#include "write.h"

/* Of the list F. Whatever texts a tenant sends count as names that are searched for, unless they are known not to be. */
static size_t most_of(const ProtobufCFieldDescriptor *f, bool of_tenant) {
    static const char *const others[] = {"argv", "env", "left_out", "tasks"};
    if (f->type != PROTOBUF_C_TYPE_STRING)
        return of_tenant && f->descriptor == &orlop__scale_to__descriptor ? API_TENANT_NAMES_MAX
                                                                          : SIZE_MAX;
    for (size_t i = 0; i < array_len(others); i++)
        if (str_eq(f->name, others[i])) return API_NAMES_MAX;
    return of_tenant ? API_TENANT_NAMES_MAX : API_NAMES_MAX;
}

/* Each name that a request has may be looked for among all that there is. */
static int count_names(const ProtobufCMessage *m, bool of_tenant, struct err *why) {
    int r = 0;
    for (unsigned i = 0; !r && i < m->descriptor->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->descriptor->fields[i];
        const char *at = (const char *) m + f->offset, *n = (const char *) m + f->quantifier_offset;
        bool many = f->label == PROTOBUF_C_LABEL_REPEATED;
        size_t most = most_of(f, of_tenant);
        if (many && *(const size_t *) (const void *) n > most)
            r = err_say(why, -E2BIG, "a request can contain at most %zu names", most);
        const ProtobufCMessage *part = NULL;
        if (!many && f->type == PROTOBUF_C_TYPE_MESSAGE &&
            !(f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF))
            part = *(ProtobufCMessage *const *) (const void *) at;
        if (part) r = count_names(part, of_tenant, why);
    }
    return r;
}

/* A viewer or a container of no tenant reads: no rate holds for these. */
static bool is_onlooker(const struct method *m, const struct scope *q) {
    return !q->own && (q->looks || *q->task) && m->need == NEED_READ;
}

static size_t budget_of(const struct method *m, const struct scope *q) {
    bool has_app = m->number == ORLOP__METHOD__APP_APPLY || m->number == ORLOP__METHOD__APP_RUN ||
                   m->number == ORLOP__METHOD__DRY_RUN;
    if (m->number == ORLOP__SOURCE_METHOD__SOURCE_HOOK) return API_HOOK_BYTES;
    if (m->need == NEED_NOTHING) return API_ANONYMOUS_BYTES;
    if (is_onlooker(m, q) && m->by == BY_NODE && m->number != ORLOP__METHOD__LOGS)
        return API_VIEWER_BYTES;
    return (q->own || q->looks || *q->task) && !has_app ? API_TENANT_BYTES : API_BUDGET_BYTES;
}

static size_t length_of(const struct list *l) {
    size_t n = 0;
    list_each (it, l) n++;
    return n;
}

/* Viewers and containers of no tenant have no shares of their own: together they leave the last eighth of the places. */
static int check_places(const struct sched *s, const struct scope *q, struct err *why) {
    size_t taken = 0, most = API_WATCHES_MAX;
    if (q->own || !(q->looks || *q->task)) return 0;
    if (q->method == ORLOP__METHOD__EVENTS) taken = length_of(&s->event_readers);
    if (q->method == ORLOP__METHOD__APP_STATUS || q->method == ORLOP__METHOD__TASK_INSPECT ||
        q->method == ORLOP__METHOD__OVERVIEW)
        taken = length_of(&s->held);
    if (q->method == ORLOP__METHOD__LOGS) {
        taken = s->n_log_readers;
        most = API_LOGS_MAX;
    }
    if (q->method == ORLOP__METHOD__METRICS || q->method == ORLOP__METHOD__USAGE_HISTORY) {
        taken = fair_share_count(&s->gatherings, "").group;
        most = GATHERINGS_MAX / 2;
    }
    if (taken < most - shares_one(most)) return 0;
    return err_say(
        why, -EBUSY,
        "%zu requests of this kind are open, the limit for viewers and containers; retry later",
        taken);
}

static const struct method_binding *find_in(const struct method_binding *b, uint32_t number) {
    while (b->number && b->number != number) b++;
    return b->number ? b : NULL;
}

static const Orlop__RequestId *request_id_of(const ProtobufCMessage *req) {
    const ProtobufCFieldDescriptor *f =
        protobuf_c_message_descriptor_get_field_by_name(req->descriptor, "request");
    return *(Orlop__RequestId *const *) (const void *) ((const char *) req + f->offset);
}

static void dispatch(struct sched *s, struct bus_stream *stream, const struct method *m,
                     const ProtobufCMessage *req) {
    const struct method_binding *b = find_in(s->methods, m->number);
    feature_each (f, methods) b = b ? b : find_in(f->methods, m->number);
    if (m->stub)
        m->stub(s, stream, req);
    else if (!b)
        bus_fail(stream, -ENOSYS, "schedulers do not serve this method");
    else if (b->handler)
        b->handler(s, stream, req);
    else
        api__write(s, stream, b->entry, req, request_id_of(req));
}

static int restrict_deployer(const struct sched *s, struct bus_stream *stream,
                             const struct scope *q, ProtobufCMessage *req, struct arena *a,
                             struct err *why) {
    SCOPED_ARENA(arena, CONSEQUENCES_BUDGET_BYTES);
    struct consequences denied = {.arena = &arena};
    const int r = deployer_restrict_request(&s->state, q, req, a, &denied, why);
    if (r < 0 && denied.n)
        consent_send_denial(&s->state, stream, manifest_deployment_in(req), &denied);
    return r;
}

static void answer_request(struct sched *s, struct bus_stream *stream, const struct method *m,
                           const struct scope *admitted) {
    struct scope confined = *admitted, *q = &confined;
    struct arena arena;
    struct err why = {0};
    struct cpu_budget_work work;
    if (check_places(s, q, &why) < 0 || scope_begin_cpu_budget(s, q, &work, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    arena_init(&arena, budget_of(m, q));
    ProtobufCMessage *req = arena_unpack(&arena, m->request, q->body, q->len);
    int r = req ? count_names(req, q->own, &why) : -EBADMSG;
    if (arena.over && q->own) r = arena_error(&arena, "a tenant's request", &why);
    if (r == 0) r = caller_check_release(q, req, &why);
    if (r == 0 && s->ready) r = upgrade_check_request(m->number, req, s->state.rules, &why);
    if (r == 0 && m->need != NEED_NOTHING) r = developer_choose_app(&s->state, m, q, req, &why);
    if (r == 0 && q->looks) redact_request_set_flag(req);
    if (r == 0) r = scope_apply_tenant(q->tenant, req, &arena, &why);
    if (r == 0 && *q->task) r = socket_restrict_request(s, q, req, &arena, &why);
    if (r == 0) caller_set_request_fields(&s->state, q, req);
    if (r == 0) r = manifest_rewrite(&s->state, q, stream, req, &arena, &why);
    if (r == 0 && (q->role == ROLE_DEPLOYER || *q->deploy_app) && m->need != NEED_NOTHING)
        r = restrict_deployer(s, stream, q, req, &arena, &why);
    feature_each (f, before_request)
        if (r == 0 && f->before_request(s, stream, m, q, req, &arena) < 0)
            r = err_say(&why, -ENOMEM, "out of memory");
    s->scope = q;
    s->for_another = !q->own;
    s->for_onlooker = is_onlooker(m, q);
    if (r == 0)
        dispatch(s, stream, m, req);
    else
        bus_fail(stream, r, "%s", why.code ? why.text : "malformed request");
    feature_each (f, after_request) f->after_request(s, stream);
    s->scope = NULL;
    s->for_another = s->for_onlooker = false;
    arena_fini(&arena);
    cpu_budget_end(s, &work, CPU_BUDGET_REQUESTS);
}

bool api__leads(const struct sched *s, struct bus_stream *stream) {
    if (!s->ready) bus_fail(stream, -EAGAIN, "the leader has changed; retry");
    return s->ready;
}

/* --- reads ----------------------------------------------------------------------------------- */

struct read_call {
    struct sched *sched;
    struct bus_stream *stream; /* NULL: the client is gone */
    const struct method *method;
    struct scope request;
    uint8_t body[];
};

static void read_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    (void) stream;
    (void) err;
    ((struct read_call *) ctx)->stream = NULL;
}

static void read_confirmed(void *ctx, int status) {
    static const struct bus_stream_ops nobody = {0};
    struct read_call *r = ctx;
    if (r->stream) bus_stream_accept(r->stream, &nobody, NULL);
    if (r->stream && status == 0 && r->sched->ready)
        answer_request(r->sched, r->stream, r->method, &r->request);
    else if (r->stream)
        bus_fail(r->stream, -EAGAIN, "the leader has changed; retry");
    mem_free(r);
}

static void read_later(struct sched *s, struct bus_stream *stream, const struct method *m,
                       const struct scope *q) {
    static const struct bus_stream_ops ops = {.closed = read_closed};
    struct read_call *r = mem_alloc(sizeof *r + q->len);
    if (!r) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *r = (struct read_call){.sched = s, .stream = stream, .method = m, .request = *q};
    if (q->len) memcpy(r->body, q->body, q->len);
    r->request.body = r->body;
    int e = store_confirm_leadership(s->store, read_confirmed, r);
    if (e == 0) {
        bus_stream_accept(stream, &ops, r);
        return;
    }
    mem_free(r);
    bus_fail(stream, e, "the leader has changed; retry");
}

/* --- requests -------------------------------------------------------------------------------- */

/* For a tenant the role of its people is enough. */
static enum roles_need need_of(const struct method *m, bool for_tenant) {
    if (!m) return NEED_NOTHING; /* it is refused as unknown */
    return for_tenant && m->need == NEED_WRITE && m->tenants == TENANTS_MAY ? NEED_TENANT : m->need;
}

/* May PEER ask Q? Q is taken out of FOR_TENANT, and marked for who must not see values. *RET: its row; NULL: it has none. */
static int let_in(const struct sched *s, const struct bus_peer *peer, struct scope *q,
                  struct arena *a, const struct method **ret, struct err *why) {
    bool wrapped = q->method == ORLOP__METHOD__FOR_TENANT;
    const struct method *m = method_lookup(q->method);
    /* First of all: which tenants there are is nothing for strangers. */
    const enum roles_need need = developer_may_delegate(&s->state, peer, q->method)
                                     ? NEED_READ
                                     : need_of(m, peer->role == ROLE_TENANT_VIEWER);
    int r = roles_check(s, peer, need, why);
    const unsigned source_rights = deployer_source_rights(peer);
    if (r == 0 && peer->role == ROLE_DEPLOYER && m && m->need != NEED_NOTHING)
        r = deployer_check_method(ROLE_DEPLOYER, q->method, why);
    if (r == 0) r = scope_resolve_tenant(s, peer, a, q, why);
    if (r == 0 && wrapped) {
        m = method_lookup(q->method);
        r = roles_check(s, peer, need_of(m, true), why);
    }
    if (r == 0 && m && m->need != NEED_NOTHING) r = roles_check_method(peer->role, q->method, why);
    if (r == 0 && m && peer->role == ROLE_DEVELOPER) r = developer_check_method(m, q, why);
    if (r < 0) return r;
    if (peer->bears && peer->role && !source_rights && m &&
        m->flow == FLOW_INTERNAL) /* their handlers ask who is at the other end */
        return err_say(why, -EPERM, "API tokens cannot call this method");
    /* Not decoded yet: that takes time, which a tenant beyond its share does not have. */
    q->looks = m && m->need == NEED_READ &&
               (peer->role == ROLE_DEVELOPER || roles_check(s, peer, NEED_WRITE, NULL) < 0);
    *ret = m;
    return 0;
}

/* People want to see who is there most when too few are. */
static bool is_answered_here(const struct sched *s, const struct method *m) {
    if (m->by != BY_LEADER_OR_THIS || s->ready) return m->by == BY_THIS;
    /* After a restart, the state is empty until a leader says which entries are committed. Only
     * the status can report that as unknown. The state of an older release needs a leader to migrate it. */
    const bool can_respond = map_len(&s->state.nodes)
                                 ? s->state.rules >= STATE_VERSION_PREVIOUS
                                 : m->number == ORLOP__PROBLEMS_METHOD__CLUSTER_STATUS;
    return can_respond && cluster_has_lost_quorum(s->cluster);
}

/* Requests that diagnose the cluster also work while the link to the leader is down. */
static bool may_relay(const struct method *m, const struct scope *q) {
    return m->by == BY_LEADER_OR_THIS && !*q->task;
}

/* ASKED: as it came from PEER. Q: as it was let in here. */
static void pass_on(struct sched *s, struct bus_stream *stream, const struct method *m,
                    const struct bus_peer *peer, struct scope *asked, struct scope *q,
                    struct arena *a) {
    bool is_member = *peer->name && m->need != NEED_NOTHING;
    if (is_member && m->need == NEED_NODE) { /* the leader would take it for this machine's */
        bus_fail(stream, -EAGAIN, "the leader has changed; retry");
        return;
    }
    bool any_path = may_relay(m, q);
    if (is_member) q = asked;
    if (!is_member && q->looks && redact_encoded_request_set_flag(a, m->request, q) < 0)
        bus_fail(stream, -EBADMSG, "malformed request");
    else if ((is_member ? caller_wrap_with_identity(a, peer, q)
                        : caller_wrap_with_local_user(a, q)) < 0)
        bus_fail(stream, -ENOMEM, "out of memory");
    else if (any_path)
        cluster_forward_allowing_relay(s->cluster, stream, q->method, q->body, q->len);
    else
        cluster_forward_to_leader(s->cluster, stream, q->method, q->body, q->len);
}

/* As it came: the leader looks the token up by itself. */
static void pass_on_borne(struct sched *s, struct bus_stream *stream, const struct scope *came) {
    cluster_forward_to_leader(s->cluster, stream, came->method, came->body, came->len);
}

/* *ASKER: on entry who is at the other end; for whom that one asks, if it may, with Q taken out. */
static int find_asker(struct sched *s, struct arena *a, struct bus_peer *asker, struct scope *q,
                      struct err *why) {
    if (q->method == ORLOP__METHOD__FOR_MEMBER) return caller_unwrap_forwarded(s, a, asker, q, why);
    if (q->method != ORLOP__METHOD__FOR_BEARER) return 0;
    int r = asker->bears ? 0 : roles_check(s, asker, NEED_PEER, why); /* the API's worker, else */
    return r < 0 ? r : bearer_authenticate_request(s, a, asker, q, why);
}

static int admit(struct sched *s, const struct scope *q, bool writes, struct err *why) {
    int r = 0;
    feature_each (f, admit_request) r = r ? r : f->admit_request(s, q, writes, why);
    return r;
}

/* A tenant's container asks at the cost of its tenant, whatever it asks: else it would use up what those of others have. */
static int afford(struct sched *s, const struct bus_peer *peer, const struct method *m,
                  const struct scope *q, struct err *why) {
    if (*q->task && q->own) return m->by == BY_THIS ? admit(s, q, false, why) : 0;
    enum agents_share share = *q->task ? AGENTS_SHARE_CONTAINERS : AGENTS_SHARE_REQUESTS;
    if (peer->role != ROLE_NODE || agents_within_rate(s->agents, peer, share, q->len)) return 0;
    return err_say(why, -EAGAIN, "node %s exceeded its request rate limit; retry", peer->name);
}

/* Followers, nodes and the API's worker ask for many by one connection. All people and containers of a tenant are one. */
static void name_asker(struct bus_stream *stream, const struct bus_peer *asker,
                       const struct scope *q) {
    char tenant[TENANT_NAME_MAX + 1];
    snprintf(tenant, sizeof tenant, "%s" SCOPE_TENANT_SUFFIX, q->tenant);
    bus_stream_count_for(stream, q->own ? tenant : asker->name);
}

static void take(struct sched *s, struct bus_stream *stream, struct scope *q, struct arena *a) {
    struct bus_peer peer = bus_conn_peer(bus_stream_conn(stream));
    struct err why = {0};
    const struct method *m = NULL;
    struct bus_peer asker = peer;
    bool for_task = q->method == ORLOP__METHOD__FOR_TASK;
    const struct scope came = *q;
    int r = find_asker(s, a, &asker, q, &why);
    if (r == -ENOKEY && !s->ready) { /* it may be new */
        pass_on_borne(s, stream, &came);
        return;
    }
    struct scope asked = *q;
    if (r == 0)
        r = for_task ? socket_authorize(s, stream, &peer, q, a, &m, &why)
                     : let_in(s, &asker, q, a, &m, &why);
    if (r == 0) r = afford(s, &peer, m, q, &why);
    if (r < 0) {
        bus_fail(stream, r, "%s", why.text);
        return;
    }
    renew_record_key(s, &peer);
    name_asker(stream, &asker, q);
    caller_identify(&s->state, &asker, m, q);
    if (!m)
        bus_fail(stream, -ENOSYS, "the scheduler does not support method %u", q->method);
    else if (m->by != BY_THIS && (r = admit(s, q, m->effect == METHOD_WRITES, &why)) < 0)
        bus_fail(stream, r, "%s",
                 why.text); /* by a follower, too: all share its way to the leader */
    else if (is_answered_here(s, m))
        answer_request(s, stream, m, q);
    else if (!s->ready && may_relay(m, q) && (asker.bears || peer.role == ROLE_SCHEDULER))
        /* Unchanged, so that the leader authorizes the original caller. */
        cluster_forward_allowing_relay(s->cluster, stream, came.method, came.body, came.len);
    else if (!s->ready && asker.bears)
        pass_on_borne(s, stream, &came);
    else if (!s->ready)
        pass_on(s, stream, m, &peer, &asked, q, a);
    else if (m->effect == METHOD_READS)
        read_later(s, stream, m, q);
    else
        answer_request(s, stream, m, q);
}

static void on_request(void *ctx, struct bus_conn *c, struct bus_stream *stream, uint32_t number,
                       const uint8_t *body, size_t len) {
    struct scope q = {.method = number, .body = body, .len = len};
    struct arena a;
    (void) c;
    arena_init(&a, 2 * BUS_FRAME_MAX);
    take(ctx, stream, &q, &a);
    arena_fini(&a);
}

static void on_up(void *ctx, struct bus_conn *c) {
    struct bus_peer peer = bus_conn_peer(c);
    if (*peer.name && !roles_is_member(ctx, &peer)) bus_conn_revoke(c);
}

static void on_down(void *ctx, struct bus_conn *c, const struct err *why) {
    (void) ctx;
    (void) c;
    log_debug("api.closed", "why=\"%s\"", why->text);
}

const struct bus_conn_ops api_conn_ops = {.up = on_up, .down = on_down, .request = on_request};
