// SPDX-License-Identifier: Apache-2.0
#include "samples.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/release/scale.h"
#include "scheduler/state/rules.h"

enum { FORGET_MS = 2 * SAMPLES_FRESH * SAMPLES_EVERY_MS };

struct sample {
    int64_t heard_ms;
    uint64_t time_usec, cpu_usec, accepted;
    uint64_t boot;
    uint32_t attempt;
    bool was_ready, has_rates;
    double rates[SAMPLE__COUNT];
};

static void free_all(struct map *m) {
    void *value;
    for (size_t i = 0; map_next(m, &i, NULL, &value);) mem_free(value);
    map_fini(m);
}

void samples_fini(struct samples *f) {
    free_all(&f->tasks);
    free_all(&f->trends);
}

int64_t samples_period_ms(const Orlop__Autoscale *a) {
    uint64_t window_ms = a->up_after_ms < a->down_after_ms ? a->up_after_ms : a->down_after_ms;
    return window_ms < (uint64_t) SAMPLES_FRESH * SAMPLES_EVERY_MS ? SAMPLES_OFTEN_MS
                                                                   : SAMPLES_EVERY_MS;
}

static void *find_or_add(struct map *m, const char *key, size_t size) {
    void *value = map_get(m, key);
    if (value || !(value = mem_zalloc(size)) || map_set(m, key, value) == 0) return value;
    mem_free(value);
    return NULL;
}

/* Usage during startup is not load, and a counter that was reset yields no rate. */
static bool can_compute_rates(const struct sample *was, const struct sample *is) {
    return was->was_ready && was->boot == is->boot && was->attempt == is->attempt &&
           is->time_usec > was->time_usec && is->cpu_usec >= was->cpu_usec &&
           is->accepted >= was->accepted;
}

int samples_record(struct samples *f, const struct state *s, const char *node,
                   const Orlop__TaskUsage *u, int64_t now_ms) {
    const struct task *t = state_task(s, u->task);
    const Orlop__Service *def = t ? scale_def_if_autoscaled(t->service) : NULL;
    if (!def || !t->node || !str_eq(t->node->name, node) || !u->time_usec) return 0;
    if (def->autoscale->requests && !u->has_accepted) return 0;
    struct sample *was = find_or_add(&f->tasks, t->id, sizeof *was);
    if (!was) return -ENOMEM;
    struct sample is = {.heard_ms = now_ms,
                        .time_usec = u->time_usec,
                        .cpu_usec = u->cpu_usec,
                        .accepted = u->accepted,
                        .boot = t->status.boot,
                        .attempt = t->status.attempt,
                        .was_ready = rule_serving(t)};
    if ((is.has_rates = can_compute_rates(was, &is))) {
        double usec = (double) (is.time_usec - was->time_usec);
        is.rates[SAMPLE_CPU] = (double) (is.cpu_usec - was->cpu_usec) * 1e3 / usec;
        is.rates[SAMPLE_MEMORY] = (double) u->memory_bytes;
        is.rates[SAMPLE_REQUESTS] = (double) (is.accepted - was->accepted) * 1e6 / usec;
    }
    *was = is;
    return 0;
}

void samples_expire(struct samples *f, int64_t now_ms) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&f->tasks, &i, &key, &value);)
        if (now_ms - ((struct sample *) value)->heard_ms > FORGET_MS)
            mem_free(map_del(&f->tasks, key));
    for (size_t i = 0; map_next(&f->trends, &i, &key, &value);)
        if (now_ms - ((struct trend *) value)->seen_ms > FORGET_MS)
            mem_free(map_del(&f->trends, key));
}

/* Unplaced and finished replicas count as idle, not unknown. Otherwise unschedulable replicas would
 * block scaling down forever. */
struct demand samples_sum_service_usage(const struct samples *f, const struct service *svc,
                                        int64_t now_ms) {
    int64_t fresh_ms = SAMPLES_FRESH * samples_period_ms(scale_def_if_autoscaled(svc)->autoscale);
    struct demand l = {0};
    for (uint32_t slot = rule_replicas(svc); slot > 0; slot--) {
        const struct task *t = rule_container(svc->app->state, svc, slot);
        if (!t || !t->node || rule_final(t)) continue;
        const struct sample *m = map_get(&f->tasks, t->id);
        if (!m || !m->has_rates || !rule_serving(t) || now_ms - m->heard_ms > fresh_ms) {
            l.unknown++;
            continue;
        }
        l.measured++;
        for (size_t i = 0; i < SAMPLE__COUNT; i++) l.sum[i] += m->rates[i];
    }
    return l;
}

static const char *key_of(const struct service *svc, char buf[static STATE_SLOT_KEY_MAX]) {
    snprintf(buf, STATE_SLOT_KEY_MAX, "%s/%s", svc->app->name, svc->name);
    return buf;
}

const struct trend *samples_trend_peek(const struct samples *f, const struct service *svc) {
    char key[STATE_SLOT_KEY_MAX];
    return map_get(&f->trends, key_of(svc, key));
}

struct trend *samples_trend(struct samples *f, const struct service *svc) {
    char key[STATE_SLOT_KEY_MAX];
    return find_or_add(&f->trends, key_of(svc, key), sizeof(struct trend));
}
