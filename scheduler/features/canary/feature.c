// SPDX-License-Identifier: Apache-2.0
/* The canary feature: tells the proxies how to split requests, and promotes or reverts the release. */
#include "proto/validate/check_canary.h"
#include "reports.h"
#include "scheduler/api/describe.h"
#include "scheduler/api/why.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/ingress/route_status.h"
#include "scheduler/features/ingress/state/ingress_config.h"
#include "scheduler/session/serving.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/release/canary.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "verdict.h"

/* Without old replicas, requests may fail until the canary has warmed up, or until a network change has moved the other
 * services too. */
enum { ALONE_GRACE_MS = 30000 };

struct canary_cursor {
    size_t next_app, next_service;
    void *app;
};

/* Iterates over the services that are in their canary stage. */
static const struct service *next_canary(const struct state *s, struct canary_cursor *at) {
    do {
        const struct app *a = at->app;
        void *svc;
        while (a && a->spec->has_routes && map_next(&a->services, &at->next_service, NULL, &svc))
            if (canary_is_undecided(svc) && rule_wanted(svc)) return svc;
        at->next_service = 0;
    } while (map_next(&s->apps, &at->next_app, NULL, &at->app));
    return NULL;
}

/* Whether T receives canary traffic. */
static bool canary_serves(const struct task *t) {
    return rule_serving(t) && rule_current(t) && !update_is_silent(t);
}

/* When the stage ends; 0: it has not begun. It begins when the first new task serves or, if all are replaced, the last.
 * A task that restarts counts from when it is ready again. */
static int64_t canary_stage_end_ms(const struct service *svc) {
    const bool replaces_all = !canary_is_active(svc);
    int64_t first = INT64_MAX, last = 0;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (replaces_all && rule_serving(t) && !rule_current(t)) return 0;
        if (!canary_serves(t)) continue;
        if (t->ready_ms < first) first = t->ready_ms;
        if (t->ready_ms > last) last = t->ready_ms;
    }
    if (first == INT64_MAX) return 0;
    if (replaces_all) first = last;
    if (first < svc->update.since_ms) first = svc->update.since_ms;
    return first + (int64_t) canary_config(svc)->duration_ms;
}

/* --- the decision ---------------------------------------------------------------------------- */

/* The proxies reach a service on one network, which is that of most replicas. */
static bool canary_is_on_proxy_network(const struct service *svc) {
    const uint32_t network = serving_inbound_network(svc, NULL);
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        for (size_t i = 0; i < t->n_addresses; i++)
            if (t->addresses[i].network == network && canary_serves(t)) return true;
    return !network;
}

/* Without traffic, the counts cannot show that a canary is unreachable. One replica for each route is enough. */
static enum reach canary_reachability_on_port(const struct service *svc, uint32_t port,
                                              int64_t now_ms, struct err *why) {
    enum reach best = REACH_NO;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (!canary_serves(t)) continue;
        enum reach reach = reach_of(t, (struct reach_query){.port = port, .now_ms = now_ms}, why);
        if (reach == REACH_YES) return reach;
        if (reach == REACH_UNKNOWN) best = reach;
    }
    return best;
}

static enum verdict decide_without_requests(const struct service *svc, int64_t now_ms,
                                            char reason[static VERDICT_REASON_MAX]) {
    const Orlop__Service *def = rule_wanted(svc)->def;
    for (size_t i = 0; i < def->n_routes; i++) {
        struct err why = {0};
        if (!route_needs_containers(def->routes[i])) continue;
        enum reach reach = canary_reachability_on_port(svc, def->routes[i]->port, now_ms, &why);
        if (reach == REACH_YES) continue;
        snprintf(
            reason, VERDICT_REASON_MAX, "%s %.160s",
            why.code == -ENOLINK ? "the canary is" : "clients cannot reach the canary:", why.text);
        return reach == REACH_NO ? VERDICT_REVERT : VERDICT_WAIT;
    }
    return VERDICT_PROMOTE;
}

static bool has_sticky_route(const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_routes; i++)
        if (def->routes[i]->options && def->routes[i]->options->sticky) return true;
    return false;
}

/* Missing evidence is no success. With sticky sessions, only new clients can provide it. */
static bool awaits_requests(const struct service *svc, const Orlop__CanaryCounts *counts) {
    return counts->new_requests < canary_min_requests(canary_config(svc));
}

static bool old_revision_serves(const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (rule_serving(t) && !rule_current(t)) return true;
    return false;
}

static enum verdict decide_from_counts(const struct service *svc, const struct canary_tally *tally,
                                       int64_t now_ms, char reason[static VERDICT_REASON_MAX]) {
    const Orlop__CanaryCounts *counts = &tally->counts;
    const int64_t until_ms = canary_stage_end_ms(svc);
    const bool finished = until_ms && now_ms >= until_ms && !tally->missing;
    const int64_t began_ms = until_ms - (int64_t) canary_config(svc)->duration_ms;
    const bool grace_over = finished || (until_ms && now_ms >= began_ms + ALONE_GRACE_MS);
    if (!canary_is_active(svc))
        return grace_over ? verdict_decide_without_baseline(counts, finished, reason)
                          : VERDICT_WAIT;
    enum verdict verdict = verdict_decide(counts, finished, reason);
    if (verdict != VERDICT_REVERT && grace_over && !old_revision_serves(svc))
        verdict = verdict_decide_without_baseline(counts, finished, reason);
    if (verdict != VERDICT_PROMOTE) return verdict;
    if (!canary_is_on_proxy_network(svc)) {
        snprintf(reason, VERDICT_REASON_MAX,
                 "the canary got no requests, because it is not on the old replicas' network");
        return VERDICT_REVERT;
    }
    /* With sticky sessions the share applies to new clients, which the proxies do not count. */
    bool missed = !has_sticky_route(rule_wanted(svc)->def) &&
                  verdict_got_too_few_requests(counts, canary_config(svc)->percent, reason);
    return missed ? VERDICT_REVERT : VERDICT_PROMOTE;
}

static void evaluate_canary(struct sched *s, const struct service *svc) {
    char reason[VERDICT_REASON_MAX] = "no node serves routes";
    const struct canary_tally tally = canary_reports_sum(feature_data(s, &canary_feature), svc);
    enum verdict verdict = ingress_settings(&s->state)->routing->n_nodes
                               ? decide_from_counts(svc, &tally, sched_now_ms(s), reason)
                               : VERDICT_PROMOTE;
    if (verdict == VERDICT_PROMOTE && tally.known && !tally.counts.new_requests)
        verdict = decide_without_requests(svc, sched_now_ms(s), reason);
    if (verdict == VERDICT_WAIT ||
        (verdict == VERDICT_PROMOTE && awaits_requests(svc, &tally.counts)))
        return;
    Orlop__EntryCanaryVerdict e = ORLOP__ENTRY_CANARY_VERDICT__INIT;
    e.app = svc->app->name;
    e.service = svc->name;
    e.id = canary_id(svc);
    e.promote = verdict == VERDICT_PROMOTE;
    e.reason = reason;
    /* The next tick retries, and apply ignores a duplicate. */
    (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_CANARY_VERDICT, &e, NULL, NULL);
}

static void clear_proxy_reports(struct sched *s) {
    proxy_reports_clear(feature_data(s, &canary_feature));
}

static void tick_canaries(struct sched *s, bool may_plan) {
    struct canary_cursor at = {0};
    bool any = false;
    for (const struct service *svc; s->ready && (svc = next_canary(&s->state, &at)); any = true)
        if (may_plan) evaluate_canary(s, svc);
    if (any)
        proxy_reports_poll(feature_data(s, &canary_feature), s,
                           ORLOP__TRAFFIC_METHOD__NODE_CANARIES, &orlop__node_canaries__descriptor);
    else
        clear_proxy_reports(s);
}

/* --- the proxies' view ----------------------------------------------------------------------- */

static int add_canary_to_proxy_view(const struct service *svc, const struct node *node,
                                    struct arena *a, Orlop__ViewService *out) {
    Orlop__ViewTraffic *m = out->traffic;
    const Orlop__Canary *config = m ? canary_config(svc) : NULL;
    (void) node;
    if (!config) return 0;
    m->canary_percent = config->percent;
    if (!canary_is_undecided(svc)) return 0;
    m->canary_id = canary_id(svc);
    m->canaries = arena_alloc(a, (m->n_addresses + 1) * sizeof *m->canaries);
    if (!m->canaries) return -ENOMEM;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        for (size_t i = 0; t->holds && i < t->n_addresses; i++)
            if (t->addresses[i].network == out->network && canary_serves(t))
                m->canaries[m->n_canaries++] = t->addresses[i].address;
    }
    return 0;
}

/* --- status ---------------------------------------------------------------------------------- */

static bool is_waiting_for_requests(const struct describe *d, const struct service *svc) {
    const int64_t until_ms = canary_stage_end_ms(svc);
    if (!d->sched || !until_ms || d->now_ms < until_ms) return false;
    const struct canary_tally tally =
        canary_reports_sum(feature_data(d->sched, &canary_feature), svc);
    return !tally.missing && awaits_requests(svc, &tally.counts);
}

/* The text does not count down, because `up` prints a line for each change. */
static char *describe_stage(struct describe *d, const struct service *svc) {
    const Orlop__Canary *config = canary_config(svc);
    int64_t until_ms = canary_stage_end_ms(svc);
    if (!until_ms) return describe_printf(d, "waiting for a new replica");
    if (d->sched && d->now_ms >= until_ms) {
        const struct canary_tally tally =
            canary_reports_sum(feature_data(d->sched, &canary_feature), svc);
        if (tally.missing)
            return describe_printf(d, "waiting for the request counts of route node %s",
                                   tally.missing);
        if (awaits_requests(svc, &tally.counts))
            return describe_printf(d, "waiting for %u requests%s, or for `orlop canary promote`",
                                   canary_min_requests(config),
                                   has_sticky_route(rule_wanted(svc)->def)
                                       ? " from new clients of its sticky route"
                                       : "");
    }
    unsigned long long seconds = config->duration_ms / 1000;
    char time[32];
    snprintf(time, sizeof time, seconds % 60 ? "%llu s" : "%llu min",
             seconds % 60 ? seconds : seconds / 60);
    if (!old_revision_serves(svc))
        return describe_printf(
            d, "serving all requests for %s, with no old replica to compare with", time);
    return describe_printf(d, "serving %u%% of requests for %s", config->percent, time);
}

static int add_canary_status(struct describe *d, const struct service *svc,
                             Orlop__ServiceStatus *out) {
    if (!canary_is_undecided(svc) || !canary_stage_end_ms(svc)) return 0;
    const char *stage = describe_stage(d, svc);
    out->canary = true;
    out->detail =
        stage ? describe_printf(d, "the canary is %s; see `orlop canary ls`", stage) : NULL;
    if (out->detail && is_waiting_for_requests(d, svc)) out->blocker = out->detail;
    return out->detail ? 0 : -ENOMEM;
}

static void explain_canary(struct why *w, const struct service *svc) {
    const char *stage = canary_is_undecided(svc) ? describe_stage(&w->d, svc) : NULL;
    if (stage) why_printf(w, "%s: the canary is %s; see `orlop canary ls`", svc->name, stage);
}

static Orlop__CanaryInfo *describe_canary(struct describe *d, const struct service *svc) {
    const struct canary_tally tally =
        canary_reports_sum(feature_data(d->sched, &canary_feature), svc);
    Orlop__CanaryInfo *m = pb_new(&d->arena, canary_info);
    if (!m) return NULL;
    m->app = svc->app->spec->app->name;
    m->service = svc->name;
    m->revision = svc->app->spec->revision;
    m->old_revision = svc->update.good->revision;
    m->percent = canary_config(svc)->percent;
    m->until_unix_ms = canary_stage_end_ms(svc);
    m->counts = tally.known ? arena_copy(&d->arena, &tally.counts.base) : NULL;
    m->state = describe_stage(d, svc);
    return m->state ? m : NULL;
}

static void list_canaries(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__CanaryListRequest *q = (const void *) req;
    Orlop__CanaryList m = ORLOP__CANARY_LIST__INIT;
    struct canary_cursor at = {0};
    struct describe d;
    describe_init(&d, s);
    Orlop__CanaryInfo **list = m.canaries = arena_alloc(&d.arena, ROUTES_MAX * sizeof(void *));
    bool ok = list != NULL;
    for (const struct service *svc;
         ok && m.n_canaries < ROUTES_MAX && (svc = next_canary(&s->state, &at));)
        if (names_app(q->app, svc->app->name))
            ok = (list[m.n_canaries++] = describe_canary(&d, svc)) != NULL;
    if (ok)
        bus_respond_pb(stream, &m.base);
    else
        describe_fail(&d, stream);
    arena_fini(&d.arena);
}

static const struct method_binding methods[] = {
    {ORLOP__TRAFFIC_METHOD__CANARY_LIST, .handler = list_canaries},
    {ORLOP__TRAFFIC_METHOD__CANARY_DECIDE, .entry = ORLOP__ENTRY__WHAT_CANARY_DECIDE},
    {0},
};

const struct feature canary_feature = {
    .methods = methods,
    .data_size = sizeof(struct proxy_reports),
    .stop = clear_proxy_reports,
    .tick = tick_canaries,
    .service_status = add_canary_status,
    .why_service = explain_canary,
    .view_service = add_canary_to_proxy_view,
};
