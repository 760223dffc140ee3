// SPDX-License-Identifier: Apache-2.0
/* Checks the settings of sign-in. Pure; the functions return -EINVAL with a message. */
#ifndef ORLOP_SCHEDULER_FEATURES_SSO_STATE_SETTINGS_H
#define ORLOP_SCHEDULER_FEATURES_SSO_STATE_SETTINGS_H

#include "proto/base/err.h"
#include "sso.pb-c.h"

enum { SSO_RULES_MAX = 256, SSO_DEFAULT_MAX_AGE_MS = 24 * 3600 * 1000 };

must_use int sso_check_provider(const Orlop__SsoProvider *p, struct err *why);
must_use int sso_check_rule(const Orlop__SsoRule *r, struct err *why);

static inline int64_t sso_max_age_ms(const Orlop__SsoProvider *p) {
    return p->max_age_ms ? p->max_age_ms : SSO_DEFAULT_MAX_AGE_MS;
}

#endif
