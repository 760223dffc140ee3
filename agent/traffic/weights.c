// SPDX-License-Identifier: Apache-2.0
#include "agent/traffic/weights.h"

bool weights_is_canary(const Orlop__ViewTraffic *m, const Orlop__Endpoint *e) {
    for (size_t i = 0; m && i < m->n_canaries; i++)
        if (m->canaries[i] == e->address) return true;
    return false;
}

/* Approximates SMALL / LARGE by the best fraction with the lowest terms: HAProxy applies new weights in full only after
 * a round of as many requests as their sum. */
static void approximate_ratio(uint64_t small, uint64_t large, uint32_t *ret_small,
                              uint32_t *ret_large) {
    uint64_t best = 0;
    for (uint32_t denominator = 1; denominator <= WEIGHT_MAX; denominator++) {
        uint64_t exact = small * denominator, numerator = (exact + large / 2) / large;
        if (!numerator) numerator = 1;
        uint64_t error =
            numerator * large > exact ? numerator * large - exact : exact - numerator * large;
        if (denominator > 1 && error * *ret_large >= best * denominator) continue;
        best = error;
        *ret_small = (uint32_t) numerator;
        *ret_large = denominator;
    }
}

struct weights weights_compute_canary_split(const Orlop__ViewService *s) {
    struct weights w = {s->traffic, 1, 1};
    uint64_t percent = s->traffic ? s->traffic->canary_percent : 0, olds = 0, canaries = 0;
    if (!percent || percent >= 100) return w;
    for (size_t i = 0; i < s->n_endpoints; i++) {
        bool canary = weights_is_canary(s->traffic, s->endpoints[i]);
        canaries += canary;
        olds += !canary && s->endpoints[i]->serving;
    }
    uint64_t canary = percent * olds, old = (100 - percent) * canaries;
    if (!canary || !old) return w;
    if (canary < old)
        approximate_ratio(canary, old, &w.canary, &w.old);
    else
        approximate_ratio(old, canary, &w.old, &w.canary);
    return w;
}

uint32_t weights_of_endpoint(const struct weights *w, const Orlop__Endpoint *e) {
    if (weights_is_canary(w->traffic, e)) return w->canary;
    return e->serving ? w->old : 0;
}
