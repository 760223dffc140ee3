// SPDX-License-Identifier: Apache-2.0
/* USAGE_HISTORY: sums the history of all nodes, since a replica may have run on any of them. */
#include <errno.h>

#include "api.h"
#include "proto/base/clock.h"
#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "proto/model/series.h"
#include "scheduler/api/scope.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/fanout/gather.h"

/* The newest step is left out until all nodes have sampled it; otherwise the sum would dip. */
enum { HISTORY_SETTLE_MS = 2000, HISTORY_SILENT_MAX = 1000 };

struct history_call {
    const Orlop__UsageHistoryRequest *request;
    Orlop__UsageHistoryRequest of_nodes;
    struct series sums;
    const char *silent[HISTORY_SILENT_MAX];
    size_t n_silent;
};

/* Nodes identify a tenant by name, and a removed tenant may have had that name within the last
 * hour. */
static void clamp_to_tenant_age(struct sched *s, Orlop__UsageHistoryRequest *q) {
    int64_t age_s = (sched_now_ms(s) - scope_tenant_start_ms(s, q->app)) / 1000 + 1;
    if (age_s < (q->seconds ? q->seconds : SERIES_POINTS * SERIES_STEP_MS / 1000))
        q->seconds = (uint32_t) age_s;
}

static void init_sums(struct gather *g) {
    struct history_call *h = g->ctx;
    uint32_t step_ms = series_step_ms();
    if (h->request->hours) {
        h->of_nodes = *h->request;
        h->of_nodes.now_unix_ms = clock_unix_ms();
        h->of_nodes.since_unix_ms = scope_tenant_start_ms(g->sched, h->request->app);
        series_init_window(&h->sums, &h->of_nodes, &g->arena);
        return;
    }
    uint32_t settle_ms = step_ms < HISTORY_SETTLE_MS ? step_ms : HISTORY_SETTLE_MS;
    series_init(&h->sums, h->request, &g->arena, step_ms, (clock_unix_ms() - settle_ms) / step_ms,
                series_point_count(h->request, step_ms));
    h->of_nodes = *h->request;
    clamp_to_tenant_age(g->sched, &h->of_nodes);
}

/* A tenant must not learn about nodes that run none of its tasks. */
static bool node_is_visible(const struct state *s, const char *node, const char *app) {
    const struct node *n = state_node(s, node);
    const struct tenant_id tenant = tenant_of(app);
    if (!tenant.set || !n) return n != NULL;
    list_each (it, &n->tasks)
        if (tenant_eq(&tenant, &list_entry(it, struct task, node_link)->service->app->owner))
            return true;
    return false;
}

/* A node's history includes tasks that have left it, so forged series cannot be detected. To keep
 * an untrusted node from filling the response, it may add one series per task, plus a margin. */
static size_t series_limit_for(const struct sched *s, const char *node, const struct series *sums) {
    const struct node *n = state_node(&s->state, node);
    const size_t max = series_max_for(sums->points);
    size_t limit = sums->answer.n_series + max / 8;
    if (forward_is_scheduler_node(s, node)) return max;
    if (n)
        list_each (it, &n->tasks) limit++;
    return limit < max ? limit : max;
}

static void on_node_history(struct gather *g, const char *node, const void *message) {
    struct history_call *h = g->ctx;
    const Orlop__UsageHistoryAnswer *m = message;
    h->sums.most = series_limit_for(g->sched, node, &h->sums);
    if (m && m->n_series <= SERIES_MAX && series_merge(&h->sums, m, node)) return;
    if (h->n_silent < HISTORY_SILENT_MAX &&
        node_is_visible(&g->sched->state, node, h->request->app))
        h->silent[h->n_silent++] = arena_strdup(&g->arena, node);
}

static void respond_history(struct gather *g) {
    struct history_call *h = g->ctx;
    h->sums.answer.silent_nodes = h->silent;
    h->sums.answer.n_silent_nodes = h->n_silent;
    bus_respond_pb(g->client, &h->sums.answer.base);
}

static void history_fini(struct gather *g) {
    series_fini(&((struct history_call *) g->ctx)->sums);
}

static int check_history(const struct state *s, const Orlop__UsageHistoryRequest *q,
                         struct err *why) {
    bool machines = q->by == ORLOP__USAGE_HISTORY_REQUEST__BY__NODES;
    if ((unsigned) q->by > ORLOP__USAGE_HISTORY_REQUEST__BY__NODES)
        return err_say(why, -EINVAL, "unsupported value of `by` in the usage history request");
    if (tenant_of(q->app).set && (machines || *q->node))
        return err_say(why, -EPERM, "node metrics are not available to tenants");
    if (machines && (*q->app || *q->service || q->slot))
        return err_say(why, -EINVAL, "node metrics cannot be filtered by app, service or replica");
    if (q->hours > SERIES_LONG_HOURS)
        return err_say(why, -EINVAL, "the history has at most %d hours", SERIES_LONG_HOURS);
    if (q->hours && (q->slot || q->by == ORLOP__USAGE_HISTORY_REQUEST__BY__CONTAINERS))
        return err_say(why, -EINVAL, "only the last hour is kept for each replica");
    if (strlen(q->service) > CHECK_NAME_MAX)
        return err_say(why, -ENOENT, "no such service: the name is too long");
    if (*q->node && !state_node(s, q->node))
        return err_say(why, -ENOENT, "no such node: %.64s", q->node);
    return 0;
}

void api__usage_history(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct gather_ops ops = {sizeof(struct history_call), on_node_history,
                                          respond_history, history_fini};
    Orlop__UsageHistoryRequest q = *(const Orlop__UsageHistoryRequest *) (const void *) req;
    struct err why = {0};
    const char *node;
    if (check_history(&s->state, &q, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    struct gather *g = gather_open(s, stream, q.app, &ops);
    if (!g) return;
    struct history_call *h = g->ctx;
    pb_forget_unknown(&q.base);
    q.max_series = SERIES_MAX; /* a node of release 0.6 would stop at 500 */
    h->request = arena_copy(&g->arena, &q.base);
    if (h->request)
        init_sums(g);
    else
        g->arena.exhausted = true;
    if (*q.node) gather_add_node(g, q.node);
    for (size_t i = 0; !*q.node && map_next(&s->state.nodes, &i, &node, NULL);)
        gather_add_node(g, node);
    gather_send(g, ORLOP__METHOD__USAGE_HISTORY, &h->of_nodes.base,
                &orlop__usage_history_answer__descriptor);
}
