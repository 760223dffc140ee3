// SPDX-License-Identifier: Apache-2.0
/* How long a source waits after failures. FAILURES counts consecutive ones. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_SOURCES_RETRY_POLICY_H
#define ORLOP_SCHEDULER_FEATURES_SOURCES_RETRY_POLICY_H

#include <stdint.h>

#include "source.pb-c.h"

/* The time between polls while none fails. */
int64_t source_interval_ms(const Orlop__SourceSettings *m);
/* How long a commit waits for CI to push its images. */
int64_t source_image_wait_ms(const Orlop__SourceSettings *m);
/* The time until the next poll. It is never below the interval, because servers ban clients that fail often. */
int64_t source_poll_delay_ms(int64_t interval_ms, unsigned failures);
/* The time until a commit is deployed again. FAILURES is at least 1. */
int64_t source_deploy_delay_ms(int64_t interval_ms, unsigned failures);
/* The same while the commit waits for an image from CI. */
int64_t source_image_delay_ms(int64_t interval_ms, unsigned failures);
/* The time until pull requests are listed again. FAILURES is at least 1, and RETRY_AFTER_S is untrusted. */
int64_t source_listing_delay_ms(int64_t interval_ms, unsigned failures, int64_t retry_after_s);
/* The least time until the next check for the image of a commit that was deployed AGE_MS ago with an old one. It grows,
 * because CI may never build that commit, and registries limit requests. */
int64_t source_recheck_delay_ms(int64_t age_ms);

#endif
