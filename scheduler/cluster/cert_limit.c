// SPDX-License-Identifier: Apache-2.0
#include "cert_limit.h"

#include "proto/base/mem.h"

enum { SWEEP_INTERVAL_NS = 100000000, SECOND_NS = 1000000000 };

/* A row whose budget has fully refilled can be dropped. Sweeps are rate limited, so that a flood of
 * new callers does not scan the table on each request. */
static void drop_idle_rows(struct cert_limit *p, int64_t now_ns) {
    const char *who;
    void *row;
    if (now_ns < p->look_ns) return;
    p->look_ns = now_ns + SWEEP_INTERVAL_NS;
    for (size_t i = 0; map_next(&p->rows, &i, &who, &row);)
        if (ratelimit_delay(row, 0, now_ns) == 0) mem_free(map_del(&p->rows, who));
}

static struct ratelimit *find_or_add_row(struct cert_limit *p, const char *who, int64_t now_ns) {
    struct ratelimit *row = map_get(&p->rows, who);
    if (row) return row;
    if (map_len(&p->rows) >= CERT_LIMIT_ROWS_MAX) drop_idle_rows(p, now_ns);
    if (map_len(&p->rows) >= CERT_LIMIT_ROWS_MAX) return NULL;
    row = mem_zalloc(sizeof *row);
    if (row && map_set(&p->rows, who, row) == 0) return row;
    mem_free(row);
    return NULL;
}

bool cert_limit_admits(struct cert_limit *p, const char *who, int64_t now_ns) {
    struct ratelimit *row = find_or_add_row(p, who, now_ns);
    const int64_t burst_ns = (int64_t) CERT_LIMIT_BURST_S * SECOND_NS;
    return row && ratelimit_try(row, SECOND_NS / CERT_LIMIT_ONE, burst_ns, now_ns) &&
           ratelimit_try(&p->all, SECOND_NS / CERT_LIMIT_ALL, burst_ns, now_ns);
}

void cert_limit_fini(struct cert_limit *p) {
    void *row;
    for (size_t i = 0; map_next(&p->rows, &i, NULL, &row);) mem_free(row);
    map_fini(&p->rows);
}
