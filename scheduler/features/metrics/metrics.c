// SPDX-License-Identifier: Apache-2.0
/* METRICS: the scheduler's metrics, then the nodes'. Container ownership comes from the state, not from the node. */
#include <errno.h>

#include "api.h"
#include "metric_names.h"
#include "metrics.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/linux/self_usage.h"
#include "scheduler/api/describe.h"
#include "scheduler/fanout/gather.h"
#include "scheduler/features/backups/state/backups.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/ingress/route_status.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/features/ingress/state/routes.h"
#include "scheduler/features/jobs/state/jobs.h"
#include "scheduler/features/snapshots/snap_health.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/features/standby/health.h"
#include "scheduler/features/syslog/reports.h"
#include "scheduler/features/traffic/api.h"
#include "scheduler/features/webhooks/notifier.h"
#include "scheduler/problems/problems.h"
#include "scheduler/state/rules.h"

enum { METRICS_CPU_PERIOD_US = 100000 }; /* nominal: only quota / period matters */

struct scrape {
    struct exposition_table tables[METRICS__TABLES];
    struct exposition_cursor place;
    Orlop__NodeCountersRequest request;
    char of[TENANT_FULL_MAX]; /* "<tenant>@", or "" for all tenants */
};

#define ADD_ROW(g, table, ...)                                                                     \
    exposition_add(&((struct scrape *) (g)->ctx)->tables[table], &(g)->arena,                      \
                   (const char *const[]){__VA_ARGS__, NULL})

static bool is_visible(const struct gather *g, const struct app *a) {
    const struct scrape *x = g->ctx;
    return !*x->of || tenant_same(x->of, a->name);
}

/* --- the cluster ------------------------------------------------------------------------------ */

static void add_scheduler(struct gather *g, const char *name) {
    const struct sched_plans *plans = &g->sched->plans;
    int64_t *v = ADD_ROW(g, METRICS_OF_SCHEDULER, "scheduler", name);
    if (!v) return;
    v[M_CPU] = self_cpu_usec();
    v[M_RESIDENT] = self_resident_bytes();
    v[M_PLANS] = (int64_t) plans->n;
    v[M_PLANS_CPU] = (int64_t) plans->cpu_us;
    for (size_t i = 0; i < SCHED_PLAN_BUCKETS; i++) v[M_WITHIN + i] = (int64_t) plans->within[i];
}

/* A standalone scheduler is not in the member table. */
static const char *member_name(const struct state *s, uint64_t id) {
    for (size_t i = 0; i < s->n_members; i++)
        if (s->members[i].id == id) return s->members[i].node;
    return s->n_members ? NULL : "local";
}

static void add_schedulers(struct gather *g) {
    struct sched *s = g->sched;
    struct store_view view = {0};
    if (s->store) store_get_membership_status(s->store, &view);
    int64_t *v = ADD_ROW(g, METRICS_OF_CLUSTER, NULL);
    if (v) v[M_HAS_LEADER] = s->ready;
    if (v) v[M_TERM] = (int64_t) view.term;
    if (v) v[M_APPLIED] = (int64_t) s->state.applied_idx;
    if ((v = ADD_ROW(g, METRICS_OF_BUILD, "version", ORLOP_VERSION))) *v = 1;
    for (size_t i = 0; i < view.n; i++) {
        const struct store_member *m = &view.members[i];
        const char *name = member_name(&s->state, m->id);
        if (!name || !(v = ADD_ROW(g, METRICS_OF_MEMBERS, "scheduler", name))) continue;
        v[M_HEARD] = m->heard;
        v[M_LEADS] = s->ready && m->id == view.self;
        v[M_VOTES] = m->role == STORE_VOTER;
        if (m->id == view.self) add_scheduler(g, name);
    }
}

static void add_webhooks(struct gather *g) {
    const char *name;
    for (size_t i = 0; map_next(&g->sched->state.webhooks, &i, &name, NULL);) {
        Orlop__WebhookInfo info = ORLOP__WEBHOOK_INFO__INIT;
        int64_t *v = ADD_ROW(g, METRICS_OF_WEBHOOKS, "webhook", name);
        if (!v) return;
        notifier_stats(feature_data(g->sched, &webhooks_feature), name, &info);
        v[M_DELIVERED] = (int64_t) info.delivered;
        v[M_DROPPED] = (int64_t) info.dropped;
        v[M_WAITING] = info.waiting;
    }
}

static void add_backups(struct gather *g) {
    const Orlop__BackupState *m = backups_get(&g->sched->state);
    int64_t *v = m ? ADD_ROW(g, METRICS_OF_BACKUPS, NULL) : NULL;
    if (v) *v = m->record->success_unix_ms / 1000;
}

static void add_problems(struct gather *g, const char *tenant) {
    struct problem_cursor at = {0};
    int64_t all = 0, critical = 0, *v;
    for (const Orlop__Problem *m; (m = problems_next(g->sched, &at));) {
        if (*tenant && !str_eq(tenant, m->tenant)) continue;
        v = ADD_ROW(g, METRICS_OF_PROBLEMS, "code", m->code, "severity", m->severity, "tenant",
                    m->tenant, "app", m->app, "service", m->service, "node", m->node, "limit",
                    m->limit);
        if (!v) return;
        *v = m->since_unix_ms / 1000;
        all++;
        critical += str_eq(m->severity, PROBLEM_CRITICAL);
    }
    if ((v = ADD_ROW(g, METRICS_OF_SEVERITIES, "tenant", tenant, "severity", PROBLEM_CRITICAL)))
        *v = critical;
    if ((v = ADD_ROW(g, METRICS_OF_SEVERITIES, "tenant", tenant, "severity", PROBLEM_WARNING)))
        *v = all - critical;
}

static void add_node(struct gather *g, const struct node *n) {
    int64_t *v = ADD_ROW(g, METRICS_OF_NODES, "node", n->name);
    if (!v) return;
    v[M_UP] = n->up;
    v[M_SCHEDULABLE] = n->mode == ORLOP__NODE_MODE__NODE_ACTIVE;
    v[M_HOLDS] = (int64_t) n->n_tasks;
    v[M_CPU_RESERVED] = (int64_t) (n->cpu_reserved_millis * 1000);
    v[M_MEMORY_RESERVED] = (int64_t) n->memory_reserved_bytes;
}

static void add_syslog(struct gather *g, const struct node *n) {
    const struct agents_syslog *report = syslog_report_of(g->sched, n);
    int64_t *v = report ? ADD_ROW(g, METRICS_OF_SYSLOG, "node", n->name) : NULL;
    if (!v) return;
    v[M_SYSLOG_SENDING] = !*report->error;
    v[M_SYSLOG_SENT] = (int64_t) report->sent_lines;
    v[M_SYSLOG_DROPPED] = (int64_t) report->dropped_lines;
    v[M_SYSLOG_DROPPED_MORE] = report->dropped_more;
}

static size_t task_state_column(const struct task *t) {
    if (rule_final(t)) return M_ENDED;
    if (t->status.state == ORLOP__TASK_STATE__RUNNING) return M_RUNNING;
    if (t->status.state == ORLOP__TASK_STATE__STOPPING) return M_STOPPING;
    return t->node ? M_STARTING : M_PENDING;
}

static void add_routes(struct gather *g, struct describe *d, const struct service *svc) {
    const Orlop__App *app = svc->app->spec->app;
    const struct spec_service *now = routes_active_definition(svc);
    for (size_t i = 0; now && i < now->def->n_routes; i++) {
        const Orlop__Route *r = now->def->routes[i];
        int64_t end_s = describe_certificate_expiry(d, svc, r);
        int64_t *v = end_s <= 0
                         ? NULL
                         : ADD_ROW(g, METRICS_OF_ROUTES, "tenant", app->tenant, "app", app->name,
                                   "service", svc->name, "host", r->host, "path", r->path);
        if (v) *v = end_s;
    }
}

/* A replica that exited with 0, and that its policy does not restart, does not count as missing. */
static void add_service(struct gather *g, struct describe *d, const struct service *svc) {
    const Orlop__App *app = svc->app->spec->app;
    const Orlop__ServiceStatus *st = describe_service(d, svc, false);
    int64_t *v = ADD_ROW(g, METRICS_OF_SERVICES, "tenant", app->tenant, "app", app->name, "service",
                         svc->name);
    if (!st) g->arena.exhausted = true;
    if (!st || !v) return;
    int64_t wanted = (int64_t) rule_active(svc) - st->ended, ready = st->ready + st->older_ready;
    v[M_WANTED] = wanted > 0 ? wanted : 0;
    v[M_READY] = ready < v[M_WANTED] ? ready : v[M_WANTED];
    v[M_UPDATE_FAILED] = st->update >= ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK;
    for (size_t i = M_PENDING; i <= M_ENDED; i++) v[i] = 0;
    list_each (it, &svc->tasks) v[task_state_column(list_entry(it, struct task, service_link))]++;
    add_routes(g, d, svc);
}

static void add_standby(struct gather *g, const struct standby *b) {
    const Orlop__StandbyStatus *m = standby_status(g->sched, b, &g->arena);
    int64_t *v = m ? ADD_ROW(g, METRICS_OF_STANDBYS, "tenant", m->tenant, "app", m->app, "service",
                             m->service)
                   : NULL;
    if (!v) return;
    v[0] = str_eq(m->state, "ready");
    v[1] = m->lag_known ? (int64_t) m->lag_ms * 1000 : -1;
}

static void add_snapshot_time(void *ctx, const struct service *svc, const char *target,
                              int64_t unix_ms) {
    struct gather *g = ctx;
    const Orlop__App *app = svc->app->spec->app;
    int64_t *v = *target ? ADD_ROW(g, METRICS_OF_COPIES, "tenant", app->tenant, "app", app->name,
                                   "service", svc->name, "target", target)
                         : ADD_ROW(g, METRICS_OF_SNAPSHOTS, "tenant", app->tenant, "app", app->name,
                                   "service", svc->name);
    if (v) *v = unix_ms / 1000;
}

static void add_snapshots(struct gather *g) {
    map_each (const struct app, a, &g->sched->state.apps) {
        if (!is_visible(g, a)) continue;
        struct standby standby;
        for (size_t k = 0; standby_next(a, &k, &standby);) add_standby(g, &standby);
        if (snap_health_visit_success_times(a, add_snapshot_time, g) < 0) g->arena.exhausted = true;
        const Orlop__SnapVerification *last = snaps_verification(a->state, a->name);
        if (!last) continue;
        int64_t *v = ADD_ROW(g, METRICS_OF_VERIFICATIONS, "tenant", a->spec->app->tenant, "app",
                             a->spec->app->name);
        if (v) *v = last->succeeded_unix_ms / 1000;
    }
}

static void add_services(struct gather *g) {
    struct describe d;
    void *app, *svc;
    describe_init(&d, g->sched);
    d.sched = NULL; /* status messages are not needed */
    d.agents = NULL;
    for (size_t i = 0; map_next(&g->sched->state.apps, &i, NULL, &app);)
        for (size_t k = 0; is_visible(g, app) && !g->arena.exhausted &&
                           map_next(&((struct app *) app)->services, &k, NULL, &svc);)
            if (!((struct service *) svc)->oneoff) add_service(g, &d, svc);
    arena_fini(&d.arena);
}

/* --- nodes and their containers --------------------------------------------------------------- */

/* The task label keeps series unique: two containers share a name during a replacement, and a
 * restarted one keeps its ID. */
static void add_task(struct gather *g, const struct task *t) {
    const Orlop__App *app = t->spec->app;
    char name[STATE_NAME_MAX];
    int64_t *v = ADD_ROW(g, METRICS_OF_TASKS, "tenant", app->tenant, "app", app->name, "service",
                         jobs_service_name(t->service), "name", state_task_name(t, name), "node",
                         t->node->name, "task", t->id);
    if (!v) return;
    v[M_RESTARTS] = t->status.restarts;
    if (t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY) v[M_HEALTHY] = 1;
    if (t->status.health == ORLOP__HEALTH__HEALTH_UNHEALTHY) v[M_HEALTHY] = 0;
}

static void add_container(struct gather *g, const struct task *t,
                          const Orlop__ContainerCounters *m) {
    const Orlop__App *app = t->spec->app;
    const Orlop__Resources *limits = t->def->def->resources;
    char name[STATE_NAME_MAX], id[STATE_TASK_ID_MAX + 8], slot[12];
    snprintf(id, sizeof id, "/orlop/%s", t->id);
    snprintf(slot, sizeof slot, "%u", t->slot);
    int64_t *v =
        ADD_ROW(g, METRICS_OF_CONTAINERS, "id", id, "name", state_task_name(t, name), "image",
                t->def->def->image, "node", t->node->name, "tenant", app->tenant,
                "container_label_com_docker_compose_project", app->name,
                "container_label_com_docker_compose_service", jobs_service_name(t->service),
                "container_label_com_docker_compose_container_number", slot);
    if (!v) return;
    for (size_t i = 0; i < m->n_values && i < COUNTER__COUNT; i++) v[i] = m->values[i];
    if (t->status.started_unix_ms) v[M_STARTED] = t->status.started_unix_ms / 1000;
    v[M_SEEN] = clock_unix_ms() / 1000;
    v[M_MEMORY_LIMIT] = limits ? (int64_t) limits->memory_limit_bytes : 0;
    v[M_CPU_PERIOD] = METRICS_CPU_PERIOD_US;
    if (limits && limits->cpu_limit_millis)
        v[M_CPU_QUOTA] = (int64_t) limits->cpu_limit_millis * (METRICS_CPU_PERIOD_US / 1000);
}

/* Skips duplicates, because Prometheus would report an error for the whole scrape. */
static void add_containers(struct gather *g, const char *node, const Orlop__NodeCounters *m) {
    struct map seen = {0};
    for (size_t i = 0; i < m->n_containers && !g->arena.exhausted; i++) {
        struct task *t = state_task(&g->sched->state, m->containers[i]->task);
        if (!t || !t->node || !str_eq(t->node->name, node) || !is_visible(g, t->service->app) ||
            map_get(&seen, t->id))
            continue;
        if (map_set(&seen, t->id, t) < 0) g->arena.exhausted = true;
        add_container(g, t, m->containers[i]);
    }
    map_fini(&seen);
}

static void set_request_values(int64_t *v, const Orlop__RequestCounts *m) {
    struct request_counts c = {0};
    uint64_t within = 0;
    request_counts_merge(&c, m);
    for (size_t i = 0; i < REQUEST_CLASSES; i++) v[M_CLASS + i] = (int64_t) c.statuses[i];
    for (size_t i = 0; i < REQUEST_BUCKETS; i++) {
        within += c.latencies[i];
        v[M_LATENCY + i] = (int64_t) within;
    }
    v[M_LATENCY_SUM] = (int64_t) (c.latency_sum_ms * 1000);
    v[M_RESPONSE_BYTES] = (int64_t) c.response_bytes;
}

static void add_route_request_metrics(struct gather *g, const char *node,
                                      const Orlop__NodeCounters *m) {
    const struct state *s = &g->sched->state;
    struct index added = {0};
    for (size_t i = 0; i < m->n_routes && !g->arena.exhausted; i++) {
        const Orlop__Route *r = traffic_route_of(s, m->routes[i]);
        struct app *a = r ? state_app(s, m->routes[i]->app) : NULL;
        if (!a || !is_visible(g, a) || index_get(&added, (uintptr_t) r)) continue;
        if (index_set(&added, (uintptr_t) r, a) < 0) g->arena.exhausted = true;
        int64_t *v = ADD_ROW(g, METRICS_OF_REQUESTS, "tenant", a->spec->app->tenant, "app",
                             a->spec->app->name, "service", m->routes[i]->service, "host", r->host,
                             "path", r->path, "node", node);
        if (v) set_request_values(v, m->routes[i]->total);
    }
    index_fini(&added);
}

static void on_node_counters(struct gather *g, const char *node, const void *message) {
    const struct scrape *x = g->ctx;
    const Orlop__NodeCounters *m = message;
    int64_t *v = ADD_ROW(g, METRICS_OF_AGENTS, "node", node);
    if (v) v[M_ANSWERS] = m != NULL;
    if (!v || !m) return;
    for (size_t i = 0; !*x->of && i < m->n_values && i < NODE_COUNTER__COUNT; i++)
        v[i] = m->values[i];
    add_containers(g, node, m);
    if (ingress_is_proxy(&g->sched->state, node)) add_route_request_metrics(g, node, m);
}

static bool serves_visible_routes(const struct gather *g, const struct node *n) {
    void *value;
    if (!ingress_is_proxy(n->state, n->name)) return false;
    for (size_t i = 0; map_next(&n->state->apps, &i, NULL, &value);)
        if (((const struct app *) value)->spec->has_routes && is_visible(g, value)) return true;
    return false;
}

/* A tenant sees only the nodes that run its tasks or serve its routes. */
static void collect_node(struct gather *g, const struct node *n) {
    bool query_node = !*((const struct scrape *) g->ctx)->of;
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        if (rule_final(t) || !is_visible(g, t->service->app) || g->arena.exhausted) continue;
        add_task(g, t);
        query_node = true;
    }
    if (query_node || serves_visible_routes(g, n)) gather_add_node(g, n->name);
}

/* --- the request ------------------------------------------------------------------------------ */

static void send_metrics_text(struct gather *g) {
    struct scrape *x = g->ctx;
    struct buf piece;
    int r = 0;
    bool more = true;
    buf_init(&piece, 2 * EXPOSITION_PIECE);
    while (more && !r && bus_may_send(g->client, piece.max)) {
        buf_reset(&piece);
        more = exposition_write(x->tables, METRICS__TABLES, &x->place, &piece);
        r = buf_error(&piece);
        if (!r && piece.len) r = bus_send(g->client, piece.data, piece.len);
    }
    if (r < 0)
        bus_fail(g->client, r, "cannot send the response");
    else if (!more)
        bus_end(g->client);
    buf_fini(&piece);
}

/* Without a leader, only scheduler metrics and problems are reported: the state may be stale, and
 * no node is connected. */
static void collect_requested_metrics(struct gather *g, const Orlop__MetricsRequest *q) {
    struct sched *s = g->sched;
    bool unfiltered = !*q->node && !*q->tenant;
    void *value;
    if (unfiltered) add_schedulers(g);
    if (!*q->node) add_problems(g, q->tenant);
    if (!s->ready) return;
    if (unfiltered) add_webhooks(g);
    if (unfiltered) add_backups(g);
    if (!*q->node) add_services(g);
    if (!*q->node) add_snapshots(g);
    if (*q->node && (value = state_node(&s->state, q->node))) collect_node(g, value);
    for (size_t i = 0; !*q->node && map_next(&s->state.nodes, &i, NULL, &value);) {
        if (unfiltered) add_node(g, value);
        if (unfiltered) add_syslog(g, value);
        if (!q->cluster) collect_node(g, value);
    }
}

static int check_scrape(const struct sched *s, const Orlop__MetricsRequest *q, struct err *why) {
    if (*q->node && q->cluster)
        return err_say(why, -EINVAL, "`node` and `cluster` are mutually exclusive");
    if (!s->ready && (*q->node || *q->tenant))
        return err_say(why, -EAGAIN, "the cluster has no leader; retry");
    if (*q->node && !*q->tenant && !state_node(&s->state, q->node))
        return err_say(why, -ENOENT, "no such node: %.64s", q->node);
    return 0;
}

void api__metrics(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct gather_ops ops = {sizeof(struct scrape), on_node_counters,
                                          send_metrics_text, NULL};
    const Orlop__MetricsRequest *q = (const void *) req;
    char of[TENANT_FULL_MAX];
    struct err why = {0};
    if (check_scrape(s, q, &why) < 0) {
        bus_fail(stream, why.code, "%s", why.text);
        return;
    }
    struct gather *g = gather_open(s, stream, tenant_full(q->tenant, "", of), &ops);
    if (!g) return;
    struct scrape *x = g->ctx;
    memcpy(x->tables, metric_tables, sizeof x->tables);
    snprintf(x->of, sizeof x->of, "%s", of);
    orlop__node_counters_request__init(&x->request);
    x->request.tenant = arena_strdup(&g->arena, q->tenant);
    collect_requested_metrics(g, q);
    gather_send(g, ORLOP__METHOD__NODE_COUNTERS, &x->request.base,
                &orlop__node_counters__descriptor);
}
