// SPDX-License-Identifier: Apache-2.0
#include "runtime/fetch/retry.h"

#include <errno.h>

#include "proto/base/backoff.h"

const struct fetch_retry fetch_retry_default = {
    .pause_ms = 2000,
    .wait_ms = 300000,
    .tries = 5,
    .connect_ms = 15000,
    .small_ms = 60000,
    .stall_s = 30,
};

/* Authorization and certificate errors are permanent, and are not retried. */
static bool is_transient(int code, long status) {
    if (code == 0) return status == 429 || status == 408 || status >= 500;
    return code == -ETIMEDOUT || code == -ECONNRESET || code == -ECONNREFUSED;
}

int64_t fetch_retry_delay_ms(const struct fetch_retry *p, unsigned tries, int code, long status,
                             int64_t retry_after_s) {
    if (!is_transient(code, status) || tries >= p->tries) return -1;
    if (retry_after_s > p->wait_ms / 1000) return -1;
    if (retry_after_s > 0) return retry_after_s * 1000;
    return backoff_nth(tries ? tries - 1 : 0, p->pause_ms, p->wait_ms);
}
