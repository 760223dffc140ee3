// SPDX-License-Identifier: Apache-2.0
#include "retry_policy.h"

#include <sys/param.h>

#include "proto/base/backoff.h"
#include "proto/validate/source_settings.h"

enum {
    POLL_INTERVALS_MAX = 8,
    POLL_DELAY_MAX_MS = 15 * 60 * 1000,
    DEPLOY_DELAY_MIN_MS = 10 * 1000,
    DEPLOY_DELAY_MAX_MS = 5 * 60 * 1000,
    IMAGE_DELAY_MAX_MS = 60 * 1000,
    RECHECK_DELAY_MAX_MS = 60 * 60 * 1000,
    RETRY_AFTER_MAX_S = 3600,
};

int64_t source_interval_ms(const Orlop__SourceSettings *m) {
    return (int64_t) (m->every_seconds ? m->every_seconds : SOURCE_EVERY_DEFAULT_S) * 1000;
}

int64_t source_poll_delay_ms(int64_t interval_ms, unsigned failures) {
    const int64_t longest_ms = MIN(POLL_INTERVALS_MAX * interval_ms, POLL_DELAY_MAX_MS);
    return backoff_nth(failures ? failures - 1 : 0, interval_ms, MAX(interval_ms, longest_ms));
}

int64_t source_deploy_delay_ms(int64_t interval_ms, unsigned failures) {
    return backoff_nth(failures - 1, MIN(interval_ms, DEPLOY_DELAY_MIN_MS), DEPLOY_DELAY_MAX_MS);
}

int64_t source_image_wait_ms(const Orlop__SourceSettings *m) {
    enum { DEFAULT_S = 3600 };
    return (int64_t) (m->image_wait_seconds ? m->image_wait_seconds : DEFAULT_S) * 1000;
}

int64_t source_image_delay_ms(int64_t interval_ms, unsigned failures) {
    return MIN(source_deploy_delay_ms(interval_ms, failures), IMAGE_DELAY_MAX_MS);
}

int64_t source_listing_delay_ms(int64_t interval_ms, unsigned failures, int64_t retry_after_s) {
    const int64_t asked_ms = MIN(MAX(retry_after_s, 0), RETRY_AFTER_MAX_S) * 1000;
    return MAX(asked_ms, source_deploy_delay_ms(interval_ms, failures));
}

int64_t source_recheck_delay_ms(int64_t age_ms) {
    return MIN(MAX(age_ms, 0) / 10, RECHECK_DELAY_MAX_MS);
}
