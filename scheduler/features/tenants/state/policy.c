// SPDX-License-Identifier: Apache-2.0
/* Quotas and tenant restrictions, as the core calls them (scheduler/state/policy.h). */
#include <errno.h>

#include "proto/base/str.h"
#include "proto/model/value.h"
#include "proto/validate/check.h"
#include "quota.h"
#include "quota_counts.h"
#include "quota_disk.h"
#include "quota_lingering.h"
#include "quota_net.h"
#include "scheduler/state/admission/quota_bytes.h"
#include "scheduler/state/apps/secret_store.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/shares.h"
#include "tenants.h"

enum {
    TENANT_FILES_BYTES = 4 << 10,
    TENANT_CONTENTS_BYTES = 2 << 20,
};

/* --- only on the leader ---------------------------------------------------------------------- */

/* With the default address pool, nodes create every network, even one that hides their own LAN. So a new subnet must
 * not overlap a network that a node can already reach. */
static bool shadows_node_network(const struct state *s, const char *tenant,
                                 const Orlop__Network *def, uint32_t subnet, uint32_t len) {
    const struct network *n = state_network_named(s, tenant, def->name);
    bool exists = def->external || (n && !n->retired && net_is_compatible(s, n, def));
    return !s->pools.chosen && !exists && net_is_reached(s, subnet, len);
}

/* A freely chosen subnet could capture traffic that the node or another tenant's task sends elsewhere. */
static int admit_subnets(const struct state *s, const Orlop__App *a, struct err *why) {
    const struct pools *p = &s->pools;
    char pool[POOLS_CIDR_MAX];
    uint32_t subnet, len;
    for (size_t i = 0; *a->tenant && i < a->n_networks; i++) {
        if (str_to_cidr4(a->networks[i]->subnet, &subnet, &len) < 0) continue;
        if (!value_subnets_overlap(subnet, len, p->networks, p->networks_len))
            return err_say(
                why, -EINVAL,
                "tenant %s must not have a subnet outside of %s: it would give access to the node",
                a->tenant, pools_format_cidr(p->networks, p->networks_len, pool));
        if (len < NET_SUBNET_PREFIX)
            return err_say(why, -EINVAL,
                           "tenant %s must not have a subnet larger than /%d: all tenants share %s",
                           a->tenant, NET_SUBNET_PREFIX,
                           pools_format_cidr(p->networks, p->networks_len, pool));
        if (shadows_node_network(s, a->tenant, a->networks[i], subnet, len))
            return err_say(why, -EADDRINUSE, "subnet %s is taken: choose another one, or none",
                           a->networks[i]->subnet);
    }
    return 0;
}

static int check_compose_paths_length(const Orlop__AppApplyRequest *r, struct err *why) {
    if (!r->app || !*r->app->tenant || strlen(r->files) <= TENANT_FILES_BYTES) return 0;
    return err_say(why, -EINVAL, "the paths of a tenant's Compose files may total at most %d KiB",
                   TENANT_FILES_BYTES >> 10);
}

static int admit_request(const struct state *s, Orlop__Entry__WhatCase what, const void *request,
                         struct err *why) {
    const Orlop__NetworkCreateRequest *network = request;
    if (what == ORLOP__ENTRY__WHAT_APP_APPLY) return check_compose_paths_length(request, why);
    if (what == ORLOP__ENTRY__WHAT_NETWORK_CREATE)
        return quota_net_check_new_network(s, network->tenant, why);
    return 0;
}

/* --- also in apply --------------------------------------------------------------------------- */

/* Checked again because a swap writes its revision, or restores the previous one, long after
 * admission. */
static int check_isolations(const struct state *s, const struct app *a, const Orlop__App *app,
                            struct err *why) {
    int r = 0;
    for (size_t i = 0; *app->tenant && !r && i < app->n_services; i++) {
        const Orlop__Service *d = app->services[i];
        const struct spec_service *old = a && !a->removing ? spec_find(a->spec, d->name) : NULL;
        r = tenants_check_isolation(s, app->tenant, d, old ? old->def : NULL, why);
    }
    return r;
}

/* Names are stored with their placeholders in TENANT_FULL_MAX bytes. A name truncated inside a
 * placeholder would match no volume. */
static int check_volume_names(const Orlop__App *a, struct err *why) {
    for (size_t i = 0; i < a->n_volumes; i++)
        if (strlen(tenant_bare(a->volumes[i]->name)) > CHECK_RESOURCE_NAME_MAX)
            return err_say(why, -EINVAL,
                           "volume %.80s: tenant %s must not have a name of more than %d "
                           "characters, placeholders included",
                           a->volumes[i]->key, a->tenant, CHECK_RESOURCE_NAME_MAX);
    return 0;
}

/* The scheduler has added names, sizes and ports since validation. The result must be valid too,
 * because every later change validates it again. */
static int revalidate_spec(const struct spec *p, struct err *why) {
    if (!*p->app->tenant) return 0;
    int e = check_volume_names(p->app, why);
    if (e < 0 || (e = check_app_kept(p->app, why)) == 0) return e;
    return err_wrap(why, e, "with what the scheduler adds to it");
}

static int check_shared_resource_limits(const struct state *s, const struct quota_nodes *q,
                                        struct err *why) {
    int e = revalidate_spec(q->spec, why);
    if (!e) e = quota_bytes_check_logins(s, q, why);
    if (!e) e = quota_net_check(s, q->app, q->spec, q->oneoff, why);
    return e ? e : quota_counts_check(s, q, why);
}

static int check_network_count(const struct state *s, const char *tenant, struct err *why) {
    struct quota_use use = {0};
    if (*tenant) quota_sum(s, tenant, NULL, &use);
    if (*tenant && use.networks >= quota_networks_max(s->rules))
        return err_say(why, -EDQUOT, "a tenant has at most %u networks",
                       quota_networks_max(s->rules));
    return 0;
}

/* Limits only additions. Existing secrets and configs are kept even above the limit. */
static int check_secret_store_quota(const struct state *s, const char *tenant, size_t more,
                                    struct err *why) {
    size_t own = more, all = more, n = 0;
    void *value;
    if (!*tenant || s->rules < RULES_SHARES) return 0;
    for (size_t i = 0; map_next(&s->contents, &i, NULL, &value);) {
        const Orlop__StoredContent *m = ((const struct stored_content *) value)->m;
        if (!*m->tenant) continue;
        if (str_eq(m->tenant, tenant)) own += m->data.len;
        all += m->data.len;
        n++;
    }
    if (own > TENANT_CONTENTS_BYTES)
        return err_say(why, -EDQUOT,
                       "the secrets and configs of a tenant have at most %d KiB: these would have "
                       "%zu, and %zu are in use",
                       TENANT_CONTENTS_BYTES >> 10, own >> 10, (own - more) >> 10);
    const struct secret_store_size max = secret_store_max(s);
    if (n >= shares_all(max.items) || all > shares_all(max.bytes))
        return err_say(why, -ENOSPC,
                       "the store has no more room for secrets and configs of tenants");
    return 0;
}

static int check_rollback(struct service *svc, struct err *why) {
    const struct state *s = svc->app->state;
    const struct spec *good = svc->update.good;
    int r = tenants_check_isolation(s, good->app->tenant, spec_find(good, svc->name)->def,
                                    rule_wanted(svc)->def, why);
    if (!r) r = quota_check_update_rollback(svc, why);
    if (!r) r = quota_net_check_update_rollback(svc, why);
    return r;
}

static int set_volume_names_and_disk_limits(const struct state *s, struct spec *p) {
    int e = tenants_prefix_volume_names(s, p);
    return e ? e : quota_disk_set_default_sizes(s, p);
}

static int admit_app(const struct state *s, const Orlop__App *app, struct err *why) {
    const Orlop__Tenant *t = *app->tenant ? state_tenant(s, app->tenant) : NULL;
    if (t && *t->app && !str_eq(t->app, app->name))
        return err_say(why, -EPERM, "tenant %s can only deploy the app %s", t->name, t->app);
    return admit_subnets(s, app, why);
}

const struct state_policy state_policy = {
    .admit_request = admit_request,
    .admit_app = admit_app,
    .check_quota = quota_check,
    .check_start = quota_check_start,
    .check_oneoff = quota_check_run,
    .check_isolation = check_isolations,
    .check_shares = check_shared_resource_limits,
    .check_network = check_network_count,
    .check_secret = check_secret_store_quota,
    .check_place = quota_check_ended_task_placement,
    .check_rollback = check_rollback,
    .complete_spec = set_volume_names_and_disk_limits,
    .replica_is_full = quota_lingering_replica_is_full,
    .is_over_quota = quota_is_exceeded,
};
