// SPDX-License-Identifier: Apache-2.0
#include "verdict.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    MIN_ERRORS = 5,
    MIN_ODDS_RATIO = 2,
    /* The test is repeated every second, so its level is far below the usual 1 in 20. */
    CHANCE_ONE_IN = 10000,
    /* Beyond MIN_ODDS_RATIO each term is less than half of the previous one. */
    TERMS_MAX = 200,
    /* Getting less than a tenth of at least ten expected requests is rarer than CHANCE_ONE_IN. */
    MIN_EXPECTED = 10,
    /* The 5xx rates that are tolerated without a comparison. The counts include the downtime of the move. */
    ALONE_EARLY_ONE_IN = 2,
    ALONE_FINAL_ONE_IN = 10,
};
constexpr double MIN_RATE_INCREASE = 0.01;

/* Sums the hypergeometric probabilities of the 2x2 tables with the same totals and a larger A, relative to that of
 * (A B; C D). */
static double hypergeometric_tail_ratio(double a, double b, double c, double d) {
    double term = 1, sum = 0;
    for (int i = 0; i < TERMS_MAX && i < b && i < c && sum < 1e12; i++) {
        term *= (b - i) * (c - i) / ((a + i + 1) * (d + i + 1));
        sum += term;
    }
    return sum;
}

/* The difference must be large, and significant by Fisher's exact test, which also holds for few requests. */
static bool is_clearly_worse(const Orlop__CanaryCounts *m) {
    if (m->new_errors < MIN_ERRORS || !m->old_requests) return false;
    double a = (double) m->new_errors, b = (double) m->new_requests - a;
    double c = (double) m->old_errors, d = (double) m->old_requests - c;
    if (a / (a + b) - c / (c + d) < MIN_RATE_INCREASE || a * d < (double) MIN_ODDS_RATIO * b * c)
        return false;
    return (1 + hypergeometric_tail_ratio(a, b, c, d)) * (double) CHANCE_ONE_IN <
           hypergeometric_tail_ratio(b, a, d, c);
}

/* This needs no significance: few requests are no evidence that such a canary works. */
static bool fails_mostly(const Orlop__CanaryCounts *c) {
    return c->new_errors > c->new_requests / 2;
}

enum verdict verdict_decide(const Orlop__CanaryCounts *c, bool finished,
                            char reason[static VERDICT_REASON_MAX]) {
    /* The proxy retries on an old replica, so an unreachable canary causes no 5xx. */
    if (finished && !c->new_requests && c->redispatched) {
        snprintf(reason, VERDICT_REASON_MAX,
                 "the canary accepted no connection on its route's port");
        return VERDICT_REVERT;
    }
    if (finished && !c->old_requests) return verdict_decide_without_baseline(c, finished, reason);
    snprintf(reason, VERDICT_REASON_MAX,
             "the canary returned 5xx for %" PRIu64 " of %" PRIu64
             " requests, the old revision for %" PRIu64 " of %" PRIu64,
             c->new_errors, c->new_requests, c->old_errors, c->old_requests);
    if (is_clearly_worse(c)) return VERDICT_REVERT;
    if (!finished) return VERDICT_WAIT;
    const bool old_fails_too = c->old_errors > c->old_requests / 2;
    return fails_mostly(c) && !old_fails_too ? VERDICT_REVERT : VERDICT_PROMOTE;
}

enum verdict verdict_decide_without_baseline(const Orlop__CanaryCounts *c, bool finished,
                                             char reason[static VERDICT_REASON_MAX]) {
    snprintf(reason, VERDICT_REASON_MAX,
             "the canary returned 5xx for %" PRIu64 " of %" PRIu64 " requests", c->new_errors,
             c->new_requests);
    uint64_t allowed = c->new_requests / (finished ? ALONE_FINAL_ONE_IN : ALONE_EARLY_ONE_IN);
    if (c->new_errors >= MIN_ERRORS && c->new_errors > allowed) return VERDICT_REVERT;
    if (!finished) return VERDICT_WAIT;
    return fails_mostly(c) ? VERDICT_REVERT : VERDICT_PROMOTE;
}

bool verdict_got_too_few_requests(const Orlop__CanaryCounts *c, uint32_t percent,
                                  char reason[static VERDICT_REASON_MAX]) {
    double expected = ((double) c->new_requests + (double) c->old_requests) * percent / 100;
    if (((double) c->new_requests + 1) * (double) MIN_EXPECTED > expected) return false;
    snprintf(reason, VERDICT_REASON_MAX,
             "the canary got %" PRIu64 " requests and the old revision %" PRIu64
             ", far less than its share of %u%%",
             c->new_requests, c->old_requests, percent);
    return true;
}
