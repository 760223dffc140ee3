// SPDX-License-Identifier: Apache-2.0
/* How many sandboxes and templates a tenant ("": none) may have. Errors are -EDQUOT and -ENOSPC. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_STATE_QUOTA_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_STATE_QUOTA_H

#include "scheduler/state/state.h"

enum { SANDBOXES_MAX = 32768, SANDBOX_TEMPLATES_MAX = 8192 }; /* of the cluster */

/* These check that TENANT may add one. */
must_use int sandbox_quota_check(const struct state *s, const char *tenant, struct err *why);
must_use int sandbox_quota_check_template(const struct state *s, const char *tenant,
                                          struct err *why);
void sandbox_quota_count(const struct state *s, const char *tenant, Orlop__Tenant *used);

#endif
