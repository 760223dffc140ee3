// SPDX-License-Identifier: Apache-2.0
/* Records each request that changes something, and serves AUDIT_LIST. A write to the cluster state carries its record
 * in its own log entry (api/write.h), so the two are committed together and a retry records nothing. Any other request,
 * such as an exec, gets a separate entry once its handler has accepted it. problems/audit_log.h stores the records. */
#include <errno.h>
#include <stdio.h>

#include "audit_target.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/list_limit.h"
#include "proto/model/method.h"
#include "scheduler/api/scope.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/problems/limits.h"
#include "scheduler/problems/problems.h"
#include "scheduler/raft/store.h"
#include "scheduler/state/identity/members.h"

enum { LIST_RECORDS_MAX = 10000, USER_MAX = 160 };

struct auditor {
    Orlop__AuditRecord *record; /* of the request that is being handled */
};

/* NULL for a method that only Orlop itself calls. */
static const char *audit_action_name(uint32_t method) {
    static const struct {
        uint32_t method;
        const char *name;
    } names[] = {
#define PUBLIC(number, name, ...) {number, name},
#define INTERNAL(...)
#include "proto/model/methods.def"
        {ORLOP__BUILD_METHOD__BUILD_RUN, "image-build"}, /* has no HTTP endpoint */
    };
    for (size_t i = 0; i < array_len(names); i++)
        if (names[i].method == method) return names[i].name;
    return NULL;
}

/* The name of this scheduler's node while its agent is not connected, as after a restart or an election. */
static const char *own_node_name(const struct sched *s) {
    const struct member *m = state_member(&s->state, store_id(s->store));
    const char *name = NULL;
    size_t i = 0;
    if (m) return m->node;
    return map_len(&s->state.nodes) == 1 && map_next(&s->state.nodes, &i, &name, NULL) ? name
                                                                                       : "unknown";
}

/* Returns the role. A scheduler's certificate stands for a local user of its node, whose request it has forwarded. */
static const char *identify_caller(const struct sched *s, struct bus_stream *stream,
                                   const struct scope *q, char user[static USER_MAX]) {
    char name[STATE_NAME_MAX];
    const struct task *t = *q->task ? state_task(&s->state, q->task) : NULL;
    if (t) {
        snprintf(user, USER_MAX, "container %.140s", state_task_name(t, name));
        return AUDIT_ROLE_CONTAINER;
    }
    if (q->role != ROLE_NONE && q->role != ROLE_SCHEDULER) {
        snprintf(user, USER_MAX, "%s", *q->user ? q->user : q->caller);
        return role_name(q->role);
    }
    const char *node = *q->caller ? q->caller : forward_local_node(s, stream);
    snprintf(user, USER_MAX, "local %s%s%.100s", q->local_user, *q->local_user ? "@" : "",
             node ? node : own_node_name(s));
    return role_name(ROLE_ADMIN);
}

/* The tenant that the request acts for, or on. */
static const char *affected_tenant(const struct scope *q, const ProtobufCMessage *req) {
    const Orlop__TenantSetRequest *set = (const void *) req;
    const char *name = q->tenant;
    if (req->descriptor == &orlop__tenant_set_request__descriptor && set->wanted)
        name = set->wanted->name;
    if (req->descriptor == &orlop__tenant_remove_request__descriptor)
        name = ((const Orlop__TenantRemoveRequest *) req)->name;
    return strlen(name) < TENANT_NAME_MAX ? name : "";
}

static ProtobufCBinaryData pack_record(Orlop__AuditRecord *record) {
    Orlop__Journal j = ORLOP__JOURNAL__INIT;
    ProtobufCBinaryData packed = {0};
    j.audit = &record;
    j.n_audit = 1;
    packed.data = pb_pack(&j.base, &packed.len);
    return packed;
}

/* Prepares the record in s->audit. A write request moves it into its own Raft entry. */
static int begin_record(struct sched *s, struct bus_stream *stream, const struct method *m,
                        const struct scope *q, const ProtobufCMessage *req, struct arena *a) {
    /* The excluded methods are called for each connection or heartbeat, and would displace the other records. */
    bool changes = m->effect == METHOD_WRITES && m->number != ORLOP__METHOD__PORT_FORWARD &&
                   m->number != ORLOP__SANDBOX_METHOD__SANDBOX_CONNECT &&
                   m->number != ORLOP__SANDBOX_METHOD__SANDBOX_TIMEOUT;
    const char *action = changes ? audit_action_name(m->number) : NULL;
    if (!action || !s->ready) return 0;
    struct {
        Orlop__AuditRecord m;
        char user[USER_MAX], target[AUDIT_TARGET_MAX];
    } *r = arena_alloc(a, sizeof *r);
    if (!r) return -ENOMEM;
    orlop__audit_record__init(&r->m);
    audit_target(&s->state, q->tenant, req, r->target);
    r->m.time_unix_ms = clock_unix_ms();
    r->m.role = identify_caller(s, stream, q, r->user);
    r->m.user = r->user;
    if (!str_eq(r->user, q->caller)) r->m.credential = q->credential;
    r->m.tenant = affected_tenant(q, req);
    r->m.action = action;
    r->m.target = r->target;
    r->m.result = "applied";
    const ProtobufCBinaryData packed = pack_record(&r->m);
    if (!packed.data) return -ENOMEM;
    s->audit = packed;
    ((struct auditor *) feature_data(s, &audit_feature))->record = &r->m;
    return 0;
}

static void on_logged(void *, int status, uint64_t) {
    if (status < 0) log_warn("audit.lost", "error=\"%s\"", err_text(status));
}

/* The request does not wait for the entry: an exec must work on a full disk, to free it. */
static void propose_record_if_not_written(struct sched *s, const struct bus_stream *stream) {
    Orlop__EntryJournal e = ORLOP__ENTRY_JOURNAL__INIT;
    auto_free uint8_t *untaken = s->audit.data;
    s->audit = (ProtobufCBinaryData){0};
    if (!untaken || bus_has_failed(stream)) return;
    Orlop__AuditRecord *record = ((struct auditor *) feature_data(s, &audit_feature))->record;
    record->result = "started";
    e.data = pack_record(record);
    int r = e.data.data ? sched_propose_one(s, ORLOP__ENTRY__WHAT_JOURNAL, &e, on_logged, NULL)
                        : -ENOMEM;
    if (r < 0) on_logged(NULL, r, 0);
    mem_free(e.data.data);
}

static bool is_selected(const Orlop__AuditListRequest *q, const Orlop__AuditRecord *m) {
    return m->time_unix_ms >= q->since_unix_ms &&
           (!q->until_unix_ms || m->time_unix_ms <= q->until_unix_ms) &&
           (!*q->tenant || str_eq(m->tenant, q->tenant));
}

static void list_records(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__AuditListRequest *q = (const void *) req;
    const struct audit_log *log = &s->problems->journal.audit;
    Orlop__AuditList m = ORLOP__AUDIT_LIST__INIT;
    SCOPED_ARENA(a, AUDIT_LIST_BYTES);
    if (!(m.records = audit_log_list(log, &a))) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }

    for (size_t i = 0; i < log->n; i++)
        if (is_selected(q, m.records[i])) m.records[m.n_records++] = m.records[i];
    if (m.n_records > LIST_RECORDS_MAX) m.omitted = (uint32_t) (m.n_records - LIST_RECORDS_MAX);
    m.records += m.omitted;
    m.n_records -= m.omitted;
    LIST_TRUNCATE(&m, records, LIST_LAST);
    if (log->dropped_ms >= q->since_unix_ms) m.dropped_until_unix_ms = log->dropped_ms;
    bus_respond_pb(stream, &m.base);
}

/* Older records do not count, because new ones replace them. */
static void check_record_limit(struct sched *s, const struct problem_sink *to) {
    static const struct limit_def limit = {
        "audit-records", "audit records of the last 30 days",
        "export them regularly with `orlop audit --since TIME --format json`; at the limit, the "
        "oldest records are dropped"};
    const struct audit_log *log = &s->problems->journal.audit;
    struct limit_usage usage = {log->n, AUDIT_RECORDS_MAX};
    if (limit_is_near(usage))
        usage.used = audit_log_count_since(log, to->now_ms - AUDIT_RETENTION_MS);
    limit_check(to, &limit, usage);
}

static const struct method_binding methods[] = {
    {ORLOP__PROBLEMS_METHOD__AUDIT_LIST, .handler = list_records},
    {0},
};

const struct feature audit_feature = {
    .methods = methods,
    .data_size = sizeof(struct auditor),
    .before_request = begin_record,
    .cluster_problems = check_record_limit,
    .after_request = propose_record_if_not_written,
};
