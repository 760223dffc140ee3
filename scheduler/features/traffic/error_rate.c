// SPDX-License-Identifier: Apache-2.0
#include "error_rate.h"

enum {
    WINDOW_STEPS = 7,     /* a minute, and the step in progress */
    WINDOW_REQUESTS = 50, /* with fewer, the window grows to include older steps */
    FAILING_STEPS = 5,    /* a burst of 30 s touches at most four */
};

void error_rate_add(struct error_rate *sum, const Orlop__RouteErrorRate *m) {
    if (m->n_errors != m->n_requests || m->n_revisions != m->n_requests) return;
    for (size_t i = 0; i < m->n_requests && i < ERROR_RATE_STEPS; i++) {
        struct error_count *c = &sum->steps[i];
        if (m->errors[i] > m->requests[i]) continue;
        c->requests += m->requests[i];
        c->errors += m->errors[i];
        if (m->errors[i] <= c->revision_errors) continue;
        c->revision = m->revisions[i];
        c->revision_errors = m->errors[i];
    }
}

static bool is_above(const struct error_count *c, uint32_t percent) {
    return percent < 100 && c->errors * 100 > c->requests * percent;
}

bool error_rate_exceeds(const struct error_rate *sum, uint32_t percent, struct error_count *ret) {
    unsigned failing = 0;
    *ret = (struct error_count){0};
    for (size_t i = 0;
         i < ERROR_RATE_STEPS && (i < WINDOW_STEPS || ret->requests < WINDOW_REQUESTS); i++) {
        const struct error_count *c = &sum->steps[i];
        ret->requests += c->requests;
        ret->errors += c->errors;
        /* The newest failing step names the revision, in case a rollout has not fixed the errors. */
        if (is_above(c, percent) && failing++ == 0) ret->revision = c->revision;
    }
    return failing >= FAILING_STEPS && is_above(ret, percent);
}
