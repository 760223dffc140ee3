// SPDX-License-Identifier: Apache-2.0
/* What the claims of a verified person mean in the cluster. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_SSO_RIGHTS_H
#define ORLOP_SCHEDULER_FEATURES_SSO_RIGHTS_H

#include "scheduler/state/identity/users.h"

struct sso_rights {
    char user[CERT_NAME_MAX + 1];
    enum role role;
    const char *apps[USERS_APPS_MAX]; /* borrowed from the rules */
    size_t n_apps;
};

/* The user's name ends with a hash of the issuer and the subject, because people can change their other claims. It is also set
 * on -EPERM, which means that no rule matches. */
must_use int sso_rights_of(const Orlop__SsoSettings *settings, const Orlop__OidcResult *person,
                           struct sso_rights *ret, struct err *why);

#endif
