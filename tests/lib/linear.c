// SPDX-License-Identifier: Apache-2.0
#include "linear.h"

#include "proto/base/mem.h"

enum { TRIED_MAX = 1 << 16 };

/* A set of done operations with the value behind them: seen once, it leads nowhere the second time. */
struct tried {
    uint64_t done, value;
    bool used;
};

struct search {
    const struct linear_op *ops;
    size_t n, n_tried;
    uint64_t must; /* those with an end */
    struct tried *tried;
};

static bool is_new(struct search *s, uint64_t done, uint64_t value) {
    uint64_t h = (done ^ value * 0x9e3779b97f4a7c15u) * 0xff51afd7ed558ccdu;
    size_t at = (size_t) (h >> 40) & (TRIED_MAX - 1);
    while (s->tried[at].used) {
        if (s->tried[at].done == done && s->tried[at].value == value) return false;
        at = (at + 1) & (TRIED_MAX - 1);
    }
    s->tried[at] = (struct tried){done, value, true};
    s->n_tried++;
    return true;
}

/* May op I be the next? None that is not done has ended before it began. */
static bool may_follow(const struct search *s, uint64_t done, size_t i) {
    for (size_t k = 0; k < s->n; k++)
        if (!(done >> k & 1) && s->ops[k].end < s->ops[i].begin) return false;
    return true;
}

static bool from(struct search *s, uint64_t done, uint64_t value) { // NOLINT(misc-no-recursion)
    if ((done & s->must) == s->must) return true;
    if (s->n_tried > TRIED_MAX / 2 || !is_new(s, done, value)) return false;
    for (size_t i = 0; i < s->n; i++) {
        const struct linear_op *op = &s->ops[i];
        if (done >> i & 1 || (!op->write && op->value != value) || !may_follow(s, done, i))
            continue;
        if (from(s, done | UINT64_C(1) << i, op->write ? op->value : value)) return true;
    }
    return false;
}

enum linear_verdict linear_check(const struct linear_op *ops, size_t n) {
    struct search s = {.ops = ops, .n = n, .tried = mem_array(TRIED_MAX, sizeof(struct tried))};
    ensure(n <= LINEAR_MAX && s.tried);
    for (size_t i = 0; i < n; i++)
        if (ops[i].end != INT64_MAX) s.must |= UINT64_C(1) << i;
    bool found = from(&s, 0, 0);
    bool all = s.n_tried <= TRIED_MAX / 2;
    mem_free(s.tried);
    return found ? LINEAR_YES : all ? LINEAR_NO : LINEAR_TOO_LONG;
}
