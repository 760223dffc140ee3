// SPDX-License-Identifier: Apache-2.0
#include "proto/model/series.h"

#include <stdio.h>
#include <stdlib.h>

#include "proto/base/str.h"
#include "proto/model/tenant.h"

uint32_t series_step_ms(void) {
    const char *test = getenv("ORLOP_TEST_HISTORY_MS");
    uint32_t ms = 0;
    return test && str_to_u32(test, SERIES_STEP_MS, &ms) == 0 && ms ? ms : SERIES_STEP_MS;
}

size_t series_point_count(const Orlop__UsageHistoryRequest *q, uint32_t step_ms) {
    uint64_t n = ((uint64_t) q->seconds * 1000 + step_ms - 1) / step_ms;
    return n && n < SERIES_POINTS ? (size_t) n : SERIES_POINTS;
}

struct series_window series_window_of(uint32_t hours, int64_t now_ms, int64_t since_ms) {
    const int64_t steps = (int64_t) (!hours                      ? 1
                                     : hours < SERIES_LONG_HOURS ? hours
                                                                 : SERIES_LONG_HOURS) *
                          (SERIES_LONG_STEPS / SERIES_LONG_HOURS);
    struct series_window w = {.until = now_ms > 0 ? now_ms / SERIES_LONG_STEP_MS : 0,
                              .factor = (steps + SERIES_LONG_POINTS - 1) / SERIES_LONG_POINTS};
    w.points = (size_t) ((steps + w.factor - 1) / w.factor);
    w.step_ms = (uint32_t) (w.factor * SERIES_LONG_STEP_MS);
    w.first = (w.until / w.factor - (int64_t) w.points + 1) * w.factor;
    w.since = since_ms > 0 ? (since_ms - 1) / SERIES_LONG_STEP_MS + 1 : 0;
    if (w.since < w.first) w.since = w.first;
    return w;
}

size_t series_max_for(size_t points) {
    return points * SERIES_MAX <= SERIES_TOTAL_POINTS ? SERIES_MAX : SERIES_TOTAL_POINTS / points;
}

void series_init_window(struct series *s, const Orlop__UsageHistoryRequest *q, struct arena *a) {
    const struct series_window w = series_window_of(q->hours, q->now_unix_ms, 0);
    series_init(s, q, a, w.step_ms, w.until / w.factor + 1, w.points);
}

void series_init(struct series *s, const Orlop__UsageHistoryRequest *q, struct arena *a,
                 uint32_t step_ms, int64_t last, size_t points) {
    *s = (struct series){.answer = ORLOP__USAGE_HISTORY_ANSWER__INIT,
                         .request = q,
                         .arena = a,
                         .points = points,
                         .most = series_max_for(points)};
    s->answer.step_ms = step_ms;
    s->answer.first_unix_ms = (last - (int64_t) points + 1) * step_ms;
}

void series_fini(struct series *s) {
    map_fini(&s->named);
}

int64_t *series_values_of_kind(const Orlop__UsageSeries *one, enum series_kind kind) {
    int64_t *const lists[] = {one->cpu_millis, one->memory_bytes, one->received_bytes_per_second,
                              one->sent_bytes_per_second};
    return lists[kind];
}

static size_t length_of(const Orlop__UsageSeries *one, enum series_kind kind) {
    const size_t lengths[] = {one->n_cpu_millis, one->n_memory_bytes,
                              one->n_received_bytes_per_second, one->n_sent_bytes_per_second};
    return lengths[kind];
}

void series_add_saturating(int64_t *sum, int64_t value) {
    /* Exact as a JSON number, and small enough that no node's value can overflow a sum. */
    const int64_t most = INT64_C(1) << 52;
    if (value < 0 || value > most) return;
    *sum = *sum < 0 ? value : *sum + value < most ? *sum + value : most;
}

static Orlop__UsageSeries *make_series(struct series *s, const struct series_name *name) {
    struct arena *a = s->arena;
    size_t n = s->points;
    if (!s->answer.series) s->answer.series = arena_alloc(a, SERIES_MAX * sizeof *s->answer.series);
    Orlop__UsageSeries *one = arena_alloc(a, sizeof *one);
    int64_t *all = arena_alloc(a, SERIES_KINDS * n * sizeof *all);
    if (!s->answer.series || !one || !all) return NULL;
    for (size_t i = 0; i < SERIES_KINDS * n; i++) all[i] = SERIES_GAP;
    orlop__usage_series__init(one);
    one->app = arena_strdup(a, name->app);
    one->service = arena_strdup(a, name->service);
    one->node = arena_strdup(a, name->node);
    one->slot = name->slot;
    one->cpu_millis = all + SERIES_CPU * n;
    one->memory_bytes = all + SERIES_MEMORY * n;
    one->received_bytes_per_second = all + SERIES_RECEIVED * n;
    one->sent_bytes_per_second = all + SERIES_SENT * n;
    one->n_cpu_millis = one->n_memory_bytes = n;
    one->n_received_bytes_per_second = one->n_sent_bytes_per_second = n;
    return one->app && one->service && one->node ? one : NULL;
}

/* Clears the parts of NAME that BY does not group by. */
static struct series_name grouped_series_name(Orlop__UsageHistoryRequest__By by,
                                              struct series_name name) {
    bool containers = by == ORLOP__USAGE_HISTORY_REQUEST__BY__CONTAINERS;
    bool services = containers || by == ORLOP__USAGE_HISTORY_REQUEST__BY__SERVICES;
    bool apps = services || by == ORLOP__USAGE_HISTORY_REQUEST__BY__APPS;
    return (struct series_name){.app = apps ? tenant_bare(name.app) : "",
                                .service = services ? name.service : "",
                                .slot = containers ? name.slot : 0,
                                .node =
                                    by == ORLOP__USAGE_HISTORY_REQUEST__BY__NODES ? name.node : ""};
}

Orlop__UsageSeries *series_get_or_create(struct series *s, struct series_name name) {
    char key[256];
    name = grouped_series_name(s->request->by, name);
    int n = snprintf(key, sizeof key, "%s/%s/%u/%s", name.app, name.service, name.slot, name.node);
    if ((size_t) n >= sizeof key) return NULL; /* no valid name is this long */
    Orlop__UsageSeries *one = map_get(&s->named, key);
    if (one) return one;
    if (s->answer.n_series < s->most) one = make_series(s, &name);
    if (one && map_set(&s->named, key, one) == 0)
        return s->answer.series[s->answer.n_series++] = one;
    s->answer.cut = true;
    return NULL;
}

bool series_merge(struct series *s, const Orlop__UsageHistoryAnswer *m, const char *node) {
    if (m->step_ms != s->answer.step_ms || m->first_unix_ms < 0) return false;
    int64_t shift = m->first_unix_ms / m->step_ms - s->answer.first_unix_ms / m->step_ms;
    s->answer.cut |= m->cut;
    for (size_t i = 0; i < m->n_series; i++) {
        const Orlop__UsageSeries *from = m->series[i];
        Orlop__UsageSeries *to = series_get_or_create(
            s, (struct series_name){from->app, from->service, node, from->slot});
        for (enum series_kind kind = 0; to && kind < SERIES_KINDS; kind++) {
            int64_t *sums = series_values_of_kind(to, kind),
                    *values = series_values_of_kind(from, kind);
            int64_t n = (int64_t) length_of(from, kind);
            for (int64_t at = 0; at < (int64_t) s->points; at++)
                if (at >= shift && at - shift < n)
                    series_add_saturating(&sums[at], values[at - shift]);
        }
    }
    return true;
}
