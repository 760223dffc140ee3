// SPDX-License-Identifier: Apache-2.0
#include "cert_limit.h"

#include "proto/base/mem.h"

enum { LOOK_NS = 100000000, SECOND_NS = 1000000000 };

/* Who has all of its share again is as one who never asked. A crowd that finds no row does not have all rows looked at for each. */
static void forget_rested(struct cert_limit *p, int64_t now_ns) {
    const char *who;
    void *row;
    if (now_ns < p->look_ns) return;
    p->look_ns = now_ns + LOOK_NS;
    for (size_t i = 0; map_next(&p->rows, &i, &who, &row);)
        if (ratelimit_delay(row, 0, now_ns) == 0) mem_free(map_del(&p->rows, who));
}

static struct ratelimit *find(struct cert_limit *p, const char *who, int64_t now_ns) {
    struct ratelimit *row = map_get(&p->rows, who);
    if (row) return row;
    if (map_len(&p->rows) >= CERT_LIMIT_ROWS_MAX) forget_rested(p, now_ns);
    if (map_len(&p->rows) >= CERT_LIMIT_ROWS_MAX) return NULL;
    row = mem_zalloc(sizeof *row);
    if (row && map_set(&p->rows, who, row) == 0) return row;
    mem_free(row);
    return NULL;
}

bool cert_limit_admits(struct cert_limit *p, const char *who, int64_t now_ns) {
    struct ratelimit *row = find(p, who, now_ns);
    const int64_t burst_ns = (int64_t) CERT_LIMIT_BURST_S * SECOND_NS;
    return row && ratelimit_try(row, SECOND_NS / CERT_LIMIT_ONE, burst_ns, now_ns) &&
           ratelimit_try(&p->all, SECOND_NS / CERT_LIMIT_ALL, burst_ns, now_ns);
}

void cert_limit_fini(struct cert_limit *p) {
    void *row;
    for (size_t i = 0; map_next(&p->rows, &i, NULL, &row);) mem_free(row);
    map_fini(&p->rows);
}
