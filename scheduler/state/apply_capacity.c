// SPDX-License-Identifier: Apache-2.0
/* Checks cluster-wide capacity for every new revision or one-off. All requests are checked at admission. Those of
 * tenants are checked again at apply, unless the leader has admitted them for that log index. */
#include <errno.h>
#include <string.h>

#include "apply_internal.h"
#include "place_policy.h"
#include "policy.h"
#include "proto/model/shared_ns.h"
#include "proto/model/state_version.h"
#include "proto/validate/check.h"
#include "quota_bytes.h"

static int check(const struct state *s, const struct quota_nodes *q, struct err *why) {
    int e = state_policy.check_shares(s, q, why);
    return e ? e : quota_nodes_check(s, q, why);
}

/* An older scheduler would refuse the entry that the others take. */
static int check_known(const struct state *s, const Orlop__App *a, struct err *why) {
    for (size_t i = 0; s->rules < RULES_VOLUME_TEMPLATES && i < a->n_volumes; i++)
        if (strstr(a->volumes[i]->key, "{{") || strstr(a->volumes[i]->name, "{{"))
            return err_say(why, -ENOTSUP,
                           "not every scheduler supports placeholders in volume names yet: upgrade "
                           "them all first");
    for (size_t i = 0; s->rules < RULES_JOINS_ANY && i < a->n_services; i++)
        if (shared_ns_any_container(a->services[i]))
            return err_say(why, -ENOTSUP,
                           "sharing namespaces between apps requires all nodes to run this "
                           "release: upgrade them first");
    return place_policy_admits(s, a, why);
}

int apply__admit_capacity(const struct state *s, const struct quota_nodes *q, bool same,
                          struct err *why) {
    int e = check_known(s, q->spec->app, why);
    if (!e && !same) e = quota_bytes_check(s, q->app, q->spec, q->oneoff != NULL, why);
    if (!e && !same) e = quota_bytes_check_memory(s, q, why);
    return e ? e : check(s, q, why);
}

int apply__check_capacity(const struct state *s, const struct quota_nodes *q, struct err *why) {
    if (s->admitted) return 0;
    return *q->spec->app->tenant && s->rules >= RULES_SHARES_HOLD ? check(s, q, why) : 0;
}

int apply__check_work(const struct state *s, const Orlop__App *app, struct err *why) {
    return *app->tenant && s->rules >= RULES_SHARES_HOLD ? check_app_work(app, why) : 0;
}

void apply__note_usage(const struct app *a) {
    quota_bytes_note(a);
    quota_nodes_note(a);
}
