// SPDX-License-Identifier: Apache-2.0
/* Checks cluster-wide capacity for every new revision or one-off. All requests are checked at admission. Concurrent
 * requests do not see each other there, so those of tenants are checked again at apply. */
#include <errno.h>
#include <string.h>

#include "apply_internal.h"
#include "place_policy.h"
#include "proto/model/shared_ns.h"
#include "proto/model/state_version.h"
#include "proto/validate/check.h"
#include "scheduler/features/tenants/state/quota_bytes.h"
#include "scheduler/features/tenants/state/quota_counts.h"
#include "scheduler/features/tenants/state/quota_net.h"

/* The name is kept with its placeholders, in TENANT_FULL_MAX bytes: cut within one, it names no volume. */
static int check_volume_names(const Orlop__App *a, struct err *why) {
    for (size_t i = 0; i < a->n_volumes; i++)
        if (strlen(tenant_bare(a->volumes[i]->name)) > CHECK_RESOURCE_NAME_MAX)
            return err_say(why, -EINVAL,
                           "volume %.80s: tenant %s must not have a name of more than %d "
                           "characters, placeholders included",
                           a->volumes[i]->key, a->tenant, CHECK_RESOURCE_NAME_MAX);
    return 0;
}

/* The scheduler has added names, sizes and ports since the app was checked. Each later change of it checks it again. */
static int check_readable(const struct spec *p, struct err *why) {
    if (!*p->app->tenant) return 0;
    int e = check_volume_names(p->app, why);
    if (e < 0 || (e = check_app_kept(p->app, why)) == 0) return e;
    return err_wrap(why, e, "with what the scheduler adds to it");
}

static int check(const struct state *s, const struct quota_nodes *q, struct err *why) {
    int e = check_readable(q->spec, why);
    if (!e) e = quota_bytes_check_logins(s, q, why);
    if (!e) e = quota_net_check(s, q->app, q->spec, q->oneoff, why);
    if (!e) e = quota_counts_check(s, q, why);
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
    return *q->spec->app->tenant && s->rules >= RULES_SHARES_HOLD ? check(s, q, why) : 0;
}

int apply__check_work(const struct state *s, const Orlop__App *app, struct err *why) {
    return *app->tenant && s->rules >= RULES_SHARES_HOLD ? check_app_work(app, why) : 0;
}

void apply__note_usage(const struct app *a) {
    quota_bytes_note(a);
    quota_nodes_note(a);
}
