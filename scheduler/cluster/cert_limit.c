// SPDX-License-Identifier: Apache-2.0
#include "cert_limit.h"

#include "proto/base/mem.h"

enum { LOOK_NS = 100000000 };

/* Who has all of its share again is as one who never asked. A crowd that finds no row does not have all rows looked at for each. */
static void forget_rested(struct cert_limit *p, int64_t now_ns) {
    const char *who;
    void *row;
    if (now_ns < p->look_ns) return;
    p->look_ns = now_ns + LOOK_NS;
    for (size_t i = 0; map_next(&p->rows, &i, &who, &row);)
        if (((struct shares_requests *) row)->paid_ns <=
            now_ns - SHARES_SAVED_S * INT64_C(1000000000))
            mem_free(map_del(&p->rows, who));
}

static struct shares_requests *find(struct cert_limit *p, const char *who, int64_t now_ns) {
    struct shares_requests *row = map_get(&p->rows, who);
    if (row) return row;
    if (map_len(&p->rows) >= CERT_LIMIT_ROWS_MAX) forget_rested(p, now_ns);
    if (map_len(&p->rows) >= CERT_LIMIT_ROWS_MAX) return NULL;
    row = mem_zalloc(sizeof *row);
    if (row && map_set(&p->rows, who, row) == 0) return row;
    mem_free(row);
    return NULL;
}

bool cert_limit_admits(struct cert_limit *p, const char *who, int64_t now_ns) {
    struct shares_requests *row = find(p, who, now_ns);
    return row && shares_take_tokens(row, CERT_LIMIT_ONE, 1, now_ns) &&
           shares_take_tokens(&p->all, CERT_LIMIT_ALL, 1, now_ns);
}

void cert_limit_fini(struct cert_limit *p) {
    void *row;
    for (size_t i = 0; map_next(&p->rows, &i, NULL, &row);) mem_free(row);
    map_fini(&p->rows);
}
