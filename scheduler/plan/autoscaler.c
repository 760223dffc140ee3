// SPDX-License-Identifier: Apache-2.0
#include "autoscaler.h"

#include <errno.h>
#include <stdio.h>

#include "proto/model/autoscale.h"
#include "scheduler/state/release/scale.h"
#include "scheduler/state/rules.h"

/* --- advice from the current metrics ---------------------------------------------------------- */

/* Metrics from nodes are untrusted, so they are clamped before conversion to an integer or text. */
static double at_most(double value, double most) {
    return value < most ? value : most;
}

static void format_reason(const Orlop__Service *def, enum sample_kind f, double each,
                          struct advice *ret) {
    const Orlop__Autoscale *a = def->autoscale;
    const double mib = 1 << 20, most = 1e9;
    size_t size = sizeof ret->reason;
    if (f == SAMPLE_CPU)
        snprintf(ret->reason, size, "cpu at %.0f%% per replica (target: %u%%)",
                 at_most(each / autoscale_cpu_millis(def) * a->cpu_percent, most), a->cpu_percent);
    else if (f == SAMPLE_REQUESTS)
        snprintf(ret->reason, size,
                 "requests at %.1f new connections a second per replica (target: %u)",
                 at_most(each, most), a->requests);
    else if (a->memory_bytes)
        snprintf(ret->reason, size, "memory at %.1f MiB per replica (target: %.1f MiB)",
                 at_most(each / mib, most), (double) a->memory_bytes / mib);
    else
        snprintf(ret->reason, size, "memory at %.0f%% per replica (target: %u%%)",
                 at_most(each / autoscale_memory_bytes(def) * a->memory_percent, most),
                 a->memory_percent);
}

void autoscaler_advise(const Orlop__Service *def, uint32_t replicas, const struct demand *l,
                       struct advice *ret) {
    const double aims[SAMPLE__COUNT] = {autoscale_cpu_millis(def), autoscale_memory_bytes(def),
                                        def->autoscale->requests};
    double needed = -1;
    *ret = (struct advice){replicas, "no recent metrics"};
    for (enum sample_kind f = 0; l->measured && f < SAMPLE__COUNT; f++) {
        if (aims[f] <= 0 || l->sum[f] / aims[f] <= needed) continue;
        needed = l->sum[f] / aims[f];
        format_reason(def, f, l->sum[f] / l->measured, ret);
    }
    bool more = needed > replicas * (1 + AUTOSCALE_TOLERANCE);
    bool fewer = needed >= 0 && needed < replicas * (1 - AUTOSCALE_TOLERANCE) && !l->unknown;
    if (!more && !fewer) return;
    needed = at_most(needed, replicas + (replicas > AUTOSCALER_ADDS ? replicas : AUTOSCALER_ADDS));
    uint32_t whole = (uint32_t) needed;
    ret->replicas = autoscale_within(def, whole + (whole < needed));
}

/* --- stabilization window --------------------------------------------------------------------- */

static int direction(uint32_t from, uint32_t to) {
    return (to > from) - (to < from);
}

static int64_t window_remaining_ms(const struct trend *t, const Orlop__Autoscale *a,
                                   int64_t now_ms) {
    return t->since_ms + (int64_t) (t->to > t->from ? a->up_after_ms : a->down_after_ms) - now_ms;
}

bool autoscaler_update_trend(struct trend *t, const Orlop__Autoscale *a, uint32_t replicas,
                             const struct advice *advice, int64_t now_ms) {
    int way = direction(replicas, advice->replicas);
    bool goes_on = t->from == replicas && direction(t->from, t->to) == way &&
                   now_ms - t->seen_ms <= SAMPLES_FRESH * samples_period_ms(a);
    if (!goes_on) t->since_ms = now_ms;
    if (!goes_on || direction(t->to, advice->replicas) != way) {
        t->to = advice->replicas;
        memcpy(t->reason, advice->reason, sizeof t->reason);
    }
    t->from = replicas;
    t->seen_ms = now_ms;
    return way && window_remaining_ms(t, a, now_ms) <= 0;
}

/* --- the plan -------------------------------------------------------------------------------- */

static void add_autoscale_entry(struct plan *p, const struct service *svc, const struct trend *t) {
    Orlop__EntryAutoscale *e =
        plan__add(p, ORLOP__ENTRY__WHAT_AUTOSCALE, &orlop__entry_autoscale__descriptor);
    if (!e) return;
    e->app = svc->app->name;
    e->service = svc->name;
    e->from = t->from;
    e->to = t->to;
    e->reason = arena_strdup(&p->arena, t->reason);
    if (!e->reason) p->error = -ENOMEM;
}

static int plan_service_scaling(struct plan *p, const struct service *svc, struct samples *f) {
    const Orlop__Service *def = scale_def_if_autoscaled(svc);
    struct trend *t = samples_trend(f, svc);
    if (!t) return -ENOMEM;
    uint32_t replicas = rule_replicas(svc);
    struct demand l = samples_sum_service_usage(f, svc, p->now_ms);
    struct advice advice;
    autoscaler_advise(def, replicas, &l, &advice);
    /* Samples taken during an update, or while replicas are stopped, reset the window. */
    if (scale_may_step(svc, replicas, NULL) < 0) advice.replicas = replicas;
    if (!autoscaler_update_trend(t, def->autoscale, replicas, &advice, p->now_ms)) return 0;
    t->to = autoscale_within(def, t->to); /* a new revision may have changed the limits */
    if (t->to != replicas && scale_may_step(svc, t->to, NULL) == 0) add_autoscale_entry(p, svc, t);
    return p->error;
}

int autoscaler_plan(struct plan *p, const struct app *a, struct samples *f) {
    int r = 0;
    for (size_t i = 0; a->spec->scales && !r && i < a->spec->app->n_services; i++) {
        const struct service *svc = map_get(&a->services, a->spec->app->services[i]->name);
        if (svc && scale_def_if_autoscaled(svc)) r = plan_service_scaling(p, svc, f);
    }
    return r;
}

void autoscaler_describe(const struct samples *f, const struct service *svc, int64_t now_ms,
                         char ret[static AUTOSCALER_TEXT_MAX]) {
    const Orlop__Service *def = scale_def_if_autoscaled(svc);
    const struct trend *t = samples_trend_peek(f, svc);
    uint32_t replicas = rule_replicas(svc);
    struct demand l = samples_sum_service_usage(f, svc, now_ms);
    struct advice advice;
    struct err why = {0};
    char then[ERR_TEXT_MAX + 32] = "";
    autoscaler_advise(def, replicas, &l, &advice);
    int64_t wait_ms = t && t->from == replicas ? window_remaining_ms(t, def->autoscale, now_ms) : 0;
    if (scale_may_step(svc, advice.replicas, &why) < 0)
        snprintf(then, sizeof then, "; scaling is on hold: %s", why.text);
    else if (t && advice.replicas != replicas &&
             direction(t->from, t->to) == direction(replicas, advice.replicas))
        snprintf(then, sizeof then, "; at this load, scales to %u in %lld s", t->to,
                 (long long) (wait_ms > 0 ? (wait_ms + 999) / 1000 : 0));
    else if (l.unknown && l.measured)
        snprintf(then, sizeof then, "; no scale-down while %u %s no recent metrics", l.unknown,
                 l.unknown == 1 ? "has" : "have");
    snprintf(ret, AUTOSCALER_TEXT_MAX, "autoscales between %u and %u replicas, currently %u: %s%s",
             def->autoscale->min, def->autoscale->max, replicas, advice.reason, then);
}
