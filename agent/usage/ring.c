// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/ring.h"

#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "proto/model/tenant.h"

struct hour_row {
    char app[TENANT_NAME_MAX + CHECK_NAME_MAX + 1], service[CHECK_NAME_MAX + 1];
    uint32_t slot;
    int64_t first, last; /* the range of steps with valid points */
    uint16_t points[USAGE_RING_POINTS][SERIES_KINDS];
};

/* Values are stored as 16-bit floats: an 11-bit mantissa and a 5-bit shift, for up to 4 TiB. */
enum {
    HOUR_BITS = 11,
    HOUR_MASK = (1 << HOUR_BITS) - 1,
    HOUR_SHIFT_MAX = 31,
    HOUR_GAP = UINT16_MAX
};

static uint16_t encode_value(int64_t n) {
    int shift = 0;
    if (n < 0) return HOUR_GAP;
    if (n >= (int64_t) (HOUR_MASK - 1) << HOUR_SHIFT_MAX) return HOUR_GAP - 1;
    while (n >> shift >= HOUR_MASK) shift++;
    return (uint16_t) (shift << HOUR_BITS | (n + (INT64_C(1) << shift) / 2) >> shift);
}

static int64_t decode_value(uint16_t n) {
    return n == HOUR_GAP ? SERIES_GAP : (int64_t) (n & HOUR_MASK) << (n >> HOUR_BITS);
}

void usage_ring_fini(struct usage_ring *h) {
    void *row;
    for (size_t i = 0; map_next(&h->rows, &i, NULL, &row);) mem_free(row);
    map_fini(&h->rows);
}

void usage_ring_begin_step(struct usage_ring *h, int64_t step) {
    const char *key;
    void *value;
    h->step = step;
    for (size_t i = 0; map_next(&h->rows, &i, &key, &value);) {
        struct hour_row *row = value;
        if (row->last >= step) row->last = step - 1;
        if (row->last < row->first || row->last <= step - USAGE_RING_POINTS)
            mem_free(map_del(&h->rows, key));
    }
}

/* Evicts the stalest row; a tenant with a quarter of all rows must evict its own. Rows updated in
 * the previous step are still live, and are kept. */
static bool evict_row(struct usage_ring *h, const char *app) {
    struct {
        const char *key;
        int64_t last;
    } any = {NULL, h->step - 1}, own = any;
    const struct tenant_id owner = tenant_of(app);
    size_t owned = 0;
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&h->rows, &i, &key, &value);) {
        const struct hour_row *row = value;
        bool is_own = owner.set && tenant_same(app, row->app);
        owned += is_own;
        if (row->last < any.last) any = (typeof(any)){key, row->last};
        if (is_own && row->last < own.last) own = (typeof(own)){key, row->last};
    }
    key = owned >= USAGE_RING_ROWS / 4 ? own.key : any.key;
    if (key) mem_free(map_del(&h->rows, key));
    return key != NULL;
}

static struct hour_row *find_or_add_row(struct usage_ring *h, const char *app, const char *service,
                                        uint32_t slot) {
    char key[TENANT_FULL_MAX];
    snprintf(key, sizeof key, "%s/%s/%u", app, service, slot);
    struct hour_row *row = map_get(&h->rows, key);
    if (row || (map_len(&h->rows) >= USAGE_RING_ROWS && !evict_row(h, app))) return row;
    row = mem_alloc(sizeof *row);
    if (!row || map_set(&h->rows, key, row) < 0) {
        mem_free(row);
        return NULL;
    }
    snprintf(row->app, sizeof row->app, "%s", app);
    snprintf(row->service, sizeof row->service, "%s", service);
    row->slot = slot;
    row->first = h->step;
    row->last = h->step - 1;
    return row;
}

void usage_ring_add(struct usage_ring *h, const char *app, const char *service, uint32_t slot,
                    const struct usage_ring_point *p) {
    struct hour_row *row = find_or_add_row(h, app, service, slot);
    if (!row) return;
    while (row->last < h->step)
        memset(row->points[++row->last % USAGE_RING_POINTS], 0xff, sizeof *row->points); /* gaps */
    if (row->first <= row->last - USAGE_RING_POINTS) row->first = row->last - USAGE_RING_POINTS + 1;
    uint16_t *kept = row->points[h->step % USAGE_RING_POINTS];
    for (size_t i = 0; i < SERIES_KINDS; i++) {
        int64_t sum = decode_value(kept[i]);
        series_add_saturating(&sum, p->v[i]);
        kept[i] = encode_value(sum);
    }
}

static bool matches_query(const Orlop__UsageHistoryRequest *q, const struct hour_row *row) {
    if (q->by == ORLOP__USAGE_HISTORY_REQUEST__BY__NODES) return !*row->app;
    bool of_app = *tenant_bare(q->app) ? str_eq(q->app, row->app) : tenant_same(q->app, row->app);
    return *row->app && of_app && (!*q->service || str_eq(q->service, row->service)) &&
           (!q->slot || q->slot == row->slot);
}

static void add_row_to_series(const struct hour_row *row, int64_t first, Orlop__UsageSeries *to) {
    for (enum series_kind kind = 0; kind < SERIES_KINDS; kind++) {
        int64_t *sums = series_values_of_kind(to, kind);
        for (int64_t step = row->first > first ? row->first : first; step <= row->last; step++)
            series_add_saturating(&sums[step - first],
                                  decode_value(row->points[step % USAGE_RING_POINTS][kind]));
    }
}

void usage_ring_query(const struct usage_ring *h, const Orlop__UsageHistoryRequest *q,
                      struct arena *a, struct series *ret) {
    size_t points = series_point_count(q, h->step_ms) + 1;
    int64_t first = h->step - (int64_t) points + 1;
    series_init(ret, q, a, h->step_ms, h->step, points);
    map_each (const struct hour_row, row, &h->rows) {
        if (row->last < first || !matches_query(q, row)) continue;
        Orlop__UsageSeries *to =
            series_get_or_create(ret, (struct series_name){row->app, row->service, "", row->slot});
        if (to) add_row_to_series(row, first, to);
    }
    /* Round only after summing, or many nearly idle containers would add up to zero. */
    for (size_t i = 0; i < ret->answer.n_series; i++) {
        int64_t *cpu = ret->answer.series[i]->cpu_millis;
        for (size_t at = 0; at < points; at++)
            if (cpu[at] > 0) cpu[at] = (cpu[at] + 500) / 1000;
    }
}
