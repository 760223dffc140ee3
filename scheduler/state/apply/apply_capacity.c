// SPDX-License-Identifier: Apache-2.0
/* Checks cluster-wide capacity for every new revision or one-off. All requests are checked at admission. Those of
 * tenants are checked again at apply, unless the leader has admitted them for that log index. */
#include "apply_internal.h"
#include "proto/validate/check.h"
#include "scheduler/state/admission/quota_bytes.h"
#include "scheduler/state/compat.h"
#include "scheduler/state/policy.h"

static int check_shares_and_quota(const struct state *s, const struct quota_nodes *q,
                                  struct err *why) {
    int e = state_policy.check_shares(s, q, why);
    return e ? e : quota_nodes_check(s, q, why);
}

int apply__admit_capacity(const struct state *s, const struct quota_nodes *q, bool same,
                          struct err *why) {
    int e = same ? 0 : quota_bytes_check(s, q->app, q->spec, q->oneoff != NULL, why);
    if (!e && !same) e = quota_bytes_check_memory(s, q, why);
    return e ? e : check_shares_and_quota(s, q, why);
}

int apply__check_capacity(const struct state *s, const struct quota_nodes *q, struct err *why) {
    if (s->admitted) return 0;
    return *q->spec->app->tenant && s->rules >= RULES_SHARES_HOLD
               ? check_shares_and_quota(s, q, why)
               : 0;
}

int apply__check_manifest_complexity(const struct state *s, const Orlop__App *app,
                                     struct err *why) {
    return *app->tenant && s->rules >= RULES_SHARES_HOLD ? check_app_work(app, why) : 0;
}

void apply__update_quota_usage(const struct app *a) {
    quota_bytes_add_to_cached_total(a);
    quota_nodes_add_to_cached_total(a);
}
