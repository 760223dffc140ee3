// SPDX-License-Identifier: Apache-2.0
/* ROUTE_LOGS: merges the newest matching requests of all route nodes. */
#include <errno.h>

#include "api.h"
#include "proto/model/check_bounds.h"
#include "proto/model/request_counts.h"
#include "scheduler/api/scope.h"
#include "scheduler/state/apps/names.h"

struct logs_call {
    Orlop__RouteLogsRequest request;
    Orlop__RouteLogs merged;
    Orlop__RequestRecord *
        *buffers[2]; /* of `tail` records; each merge fills the other one from its end */
    size_t merges;
    const char *missing[ROUTE_NODES_MAX];
};

static Orlop__RequestRecord *copy_record_from_node(struct gather *g,
                                                   const Orlop__RequestRecord *from, char *node) {
    Orlop__RequestRecord *m = arena_copy(&g->arena, &from->base);
    if (!m) return NULL;
    m->app += tenant_bare(m->app) - m->app;
    m->node = node;
    return m;
}

static void merge_records(struct gather *g, const Orlop__RouteLogs *from, char *node) {
    struct logs_call *call = g->ctx;
    Orlop__RouteLogs *to = &call->merged;
    Orlop__RequestRecord **out = call->buffers[call->merges++ % 2];
    size_t ours = to->n_requests, theirs = from->n_requests, at = call->request.tail, bytes = 0;
    while (at && bytes < REQUEST_TAIL_BYTES && (ours || theirs)) {
        Orlop__RequestRecord *m = NULL;
        if (!theirs || (ours && to->requests[ours - 1]->time_unix_ms >
                                    from->requests[theirs - 1]->time_unix_ms))
            m = to->requests[--ours];
        else if (names_app(call->request.app, from->requests[--theirs]->app))
            m = copy_record_from_node(g, from->requests[theirs], node);
        if (!m) continue;
        out[--at] = m;
        bytes += orlop__request_record__get_packed_size(m);
    }
    to->more |= from->more || ours || theirs;
    to->requests = out + at;
    to->n_requests = call->request.tail - at;
}

static void on_node_logs(struct gather *g, const char *node, const void *message) {
    struct logs_call *call = g->ctx;
    char *name = arena_strdup(&g->arena, node);
    if (g->arena.exhausted) return;
    if (message)
        merge_records(g, message, name);
    else
        call->missing[call->merged.n_missing_nodes++] = name;
}

/* A removed app or service may still have a log, so a name is wrong only if nothing is found. */
static void respond_logs(struct gather *g) {
    const struct logs_call *call = g->ctx;
    const Orlop__RouteLogsRequest *q = &call->request;
    const struct app *a = state_app(&g->sched->state, q->app);
    bool empty = !call->merged.n_requests && !call->merged.n_missing_nodes;
    if (empty && !a)
        bus_fail(g->client, -ENOENT, "there is no app %.64s", tenant_bare(q->app));
    else if (empty && *q->service && !map_get(&a->services, q->service))
        bus_fail(g->client, -ENOENT, "no such service: %s", q->service);
    else
        bus_respond_pb(g->client, &call->merged.base);
}

static int check_logs_request(const Orlop__RouteLogsRequest *q, struct err *why) {
    if (!*tenant_bare(q->app)) return err_say(why, -EINVAL, "the request names no app");
    if (strlen(q->service) > CHECK_NAME_MAX)
        return err_say(why, -ENOENT, "no such service: the name is too long");
    if (q->tail > REQUEST_TAIL_MAX)
        return err_say(why, -EINVAL, "`tail` can be at most %d", REQUEST_TAIL_MAX);
    return 0;
}

void api__route_logs(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct gather_ops ops = {sizeof(struct logs_call), on_node_logs, respond_logs,
                                          NULL};
    Orlop__RouteLogsRequest q = *(const Orlop__RouteLogsRequest *) (const void *) req;
    struct err why = {0};
    if (check_logs_request(&q, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    /* Nodes know a tenant by its name, which an earlier tenant may have had. */
    int64_t created_ms = scope_tenant_start_ms(s, q.app);
    if (q.since_unix_ms < created_ms) q.since_unix_ms = created_ms;
    if (!q.tail) q.tail = REQUEST_TAIL_DEFAULT;
    pb_forget_unknown(&q.base);
    struct gather *g = gather_open(s, stream, q.app, &ops);
    if (!g) return;
    struct logs_call *call = g->ctx;
    call->request = q;
    call->request.app = arena_strdup(&g->arena, q.app);
    call->request.service = arena_strdup(&g->arena, q.service);
    orlop__route_logs__init(&call->merged);
    call->merged.missing_nodes = call->missing;
    for (size_t i = 0; i < 2; i++)
        call->buffers[i] = arena_alloc(&g->arena, q.tail * sizeof *call->buffers[i]);
    traffic_query_proxies(g, ORLOP__TRAFFIC_METHOD__ROUTE_LOGS, &call->request.base,
                          &orlop__route_logs__descriptor);
}
