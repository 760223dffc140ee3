// SPDX-License-Identifier: Apache-2.0
#include "route_errors.h"

#include <inttypes.h>

#include "error_rate.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/validate/route.h"
#include "scheduler/api/why.h"
#include "scheduler/features/descriptors.h"
#include "scheduler/features/ingress/route_status.h"
#include "scheduler/features/ingress/state/routes.h"
#include "scheduler/problems/causes.h"
#include "scheduler/problems/derive.h"
#include "scheduler/state/rules.h"

enum { POLL_TICKS = 5, REPORT_FRESH_MS = 20000 };

static void clear_rates(struct route_errors *e) {
    void *rate;
    for (size_t i = 0; map_next(&e->rates, &i, NULL, &rate);) mem_free(rate);
    map_fini(&e->rates);
}

/* Without memory, M is left out until the next poll. */
static void add_rate(struct route_errors *e, const Orlop__RouteErrorRate *m) {
    auto_free char *key = mem_printf("%s %s %s", m->app, m->service, m->route);
    if (!key) return;
    struct error_rate *rate = map_get(&e->rates, key);
    if (!rate && (rate = mem_zalloc(sizeof *rate)) && map_set(&e->rates, key, rate) < 0)
        mem_free(steal_ptr(&rate));
    if (rate) error_rate_add(rate, m);
}

static void sum_reports(struct route_errors *e) {
    clear_rates(e);
    map_each (const struct proxy_report, report, &e->reports.nodes) {
        const Orlop__NodeErrorRates *m = report->message;
        if (!m || clock_mono_ms() - report->received_ms > REPORT_FRESH_MS) continue;
        for (size_t k = 0; k < m->n_routes && k < ROUTES_MAX; k++) add_rate(e, m->routes[k]);
    }
}

void route_errors_stop(struct sched *s) {
    struct route_errors *e = feature_data(s, &traffic_feature);
    proxy_reports_clear(&e->reports);
    clear_rates(e);
    e->ticks = 0;
}

void route_errors_tick(struct sched *s, bool) {
    struct route_errors *e = feature_data(s, &traffic_feature);
    const unsigned phase = e->ticks++ % POLL_TICKS;
    if (!s->ready)
        route_errors_stop(s);
    else if (phase == 0)
        proxy_reports_poll(&e->reports, s, ORLOP__TRAFFIC_METHOD__NODE_ERROR_RATES,
                           &orlop__node_error_rates__descriptor);
    else if (phase == 1)
        sum_reports(e);
}

/* The errors of a revision that was replaced, stopped or paused are over. */
static bool revision_serves(const struct service *svc, uint64_t revision) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (t->spec->revision == revision && rule_serving(t)) return true;
    return false;
}

/* Describes the failing routes of SVC; NULL: none. */
static const char *describe_errors(const struct sched *s, struct describe *d,
                                   const struct service *svc) {
    const struct route_errors *e = s ? feature_data(s, &traffic_feature) : NULL;
    const struct spec_service *now = e && map_len(&e->rates) ? routes_active_definition(svc) : NULL;
    const char *all = NULL;
    for (size_t i = 0; now && i < now->def->n_routes; i++) {
        const Orlop__Route *r = now->def->routes[i];
        auto_free char *key = mem_printf("%s %s %s%s", svc->app->name, svc->name, r->host, r->path);
        const struct error_rate *rate = key ? map_get(&e->rates, key) : NULL;
        uint32_t percent = r->error_threshold ? r->error_threshold : ERROR_RATE_DEFAULT_PERCENT;
        struct error_count c;
        if (!rate || !route_needs_containers(r) || !error_rate_exceeds(rate, percent, &c) ||
            !revision_serves(svc, c.revision))
            continue;
        char *text =
            describe_printf(d,
                            "%s%s: revision %" PRIu64 " responds with 5xx: %" PRIu64
                            " of the last %" PRIu64 " requests failed, and error_threshold is %u%%",
                            r->host, r->path, c.revision, c.errors, c.requests, percent);
        all = route_join_faults(d, all, text);
    }
    return all;
}

/* NULL: the usual remedy. A rollback that does not address the cause only adds a second change to an outage. */
static const char *choose_remedy(const struct service *svc, int64_t now_ms) {
    if (problem_find_down_node(svc, now_ms))
        return "a node of this app is down, and the errors may end when its services run again; "
               "see `orlop -p APP why`";
    if (problem_release_is_suspect(svc, now_ms))
        return "a recent release has changed this service: find the cause in `orlop -p APP logs "
               "SERVICE`, or revert with `orlop app rollback APP --code-only`";
    return NULL;
}

int route_errors_problems(const struct problem_sink *to, const struct app *a,
                          const struct app_facts *facts) {
    map_each (struct service, svc, &a->services) {
        const char *text = describe_errors(facts->sched, facts->ctx, svc);
        if (!text || !problems_is_monitored(svc)) continue;
        const struct finding f = {.kind = PROBLEM_ROUTE_ERRORS,
                                  .service = svc,
                                  .template = choose_remedy(svc, to->now_ms)};
        problem_report(to, f, "%s", text);
    }
    return 0;
}

void route_errors_explain(struct why *w, const struct service *svc) {
    const char *text = describe_errors(w->sched, &w->d, svc);
    if (text) why_printf(w, "%s: %s", svc->name, text);
}
