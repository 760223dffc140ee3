// SPDX-License-Identifier: Apache-2.0
/* Timeouts and retry policy with exponential back-off. The function is pure. */
#ifndef ORLOP_FETCH_RETRY_H
#define ORLOP_FETCH_RETRY_H

#include <stdint.h>

struct fetch_retry {
    int64_t pause_ms;   /* before the second try; doubled each time */
    int64_t wait_ms;    /* longest Retry-After, or server processing time for a layer */
    unsigned tries;     /* without a byte of progress */
    int64_t connect_ms; /* for a connection */
    int64_t small_ms;   /* for a token or manifest as a whole */
    int64_t stall_s;    /* with less than FETCH_SLOWEST bytes a second */
};
enum { FETCH_SLOWEST = 512 };
extern const struct fetch_retry fetch_retry_default;

/* Returns the delay after TRIES consecutive failures, the last with CODE (negative errno) or HTTP STATUS, or -1 to
 * give up. RETRY_AFTER_S is 0 if not given. */
int64_t fetch_retry_delay_ms(const struct fetch_retry *p, unsigned tries, int code, long status,
                             int64_t retry_after_s);

#endif
