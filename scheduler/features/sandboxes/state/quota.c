// SPDX-License-Identifier: Apache-2.0
#include "quota.h"

#include <errno.h>

#include "index.h"
#include "proto/base/str.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rows.h"
#include "scheduler/state/shares.h"

/* Every scheduler has all rows in memory, so a quota of sandboxes also limits their average size. */
enum { BYTES_PER_SANDBOX = 2 << 10, BYTES_MIN = 16 << 20 };

struct kind {
    const char *what, *option;
    size_t most, default_quota;
    size_t most_before; /* in state version 9 */
};

static const struct kind sandboxes = {"sandboxes, including paused ones", "--sandboxes",
                                      SANDBOXES_MAX, 4096, 4096};
static const struct kind templates = {"sandbox templates and snapshots", "--sandbox-templates",
                                      SANDBOX_TEMPLATES_MAX, 256, 2048};

struct counts {
    size_t own, of_tenants, all;
};

/* QUOTA is the tenant's setting. */
static int check_counts(const struct state *s, const struct kind *k, const char *tenant,
                        size_t quota, struct counts n, struct err *why) {
    const bool has_quotas = s->rules >= RULES_SANDBOX_RECIPES;
    const size_t most = has_quotas ? k->most : k->most_before;
    if (*tenant && !has_quotas && n.own >= shares_one(most))
        return err_say(why, -EDQUOT, "a tenant can have at most %zu %s", n.own, k->what);
    if (*tenant && has_quotas && n.own >= (quota ? quota : k->default_quota))
        return err_say(why, -EDQUOT, "tenant %s has %zu %s, which is its quota (%s)", tenant, n.own,
                       k->what, k->option);
    if (n.all >= most || (*tenant && n.of_tenants >= shares_all(most)))
        return err_say(why, -ENOSPC, "the cluster has reached its limit of %s", k->what);
    return 0;
}

int sandbox_quota_check(const struct state *s, const char *tenant, struct err *why) {
    const Orlop__Tenant *t = state_tenant(s, tenant);
    const struct tenant_sandboxes *own = sandbox_index_of_tenant(s, tenant);
    const size_t quota = t ? t->sandboxes : 0, all = map_len(&s->sandboxes);
    const struct counts n = {own->ordered.n, all - sandbox_index_of_tenant(s, "")->ordered.n, all};
    const int r = check_counts(s, &sandboxes, tenant, quota, n, why);
    if (r < 0 || s->rules < RULES_SANDBOX_RECIPES) return r;

    const size_t most_bytes = BYTES_MIN + (t ? quota : SANDBOXES_MAX) * BYTES_PER_SANDBOX;
    if (own->bytes < most_bytes) return 0;
    return err_say(
        why, -EDQUOT,
        "the metadata and variables of all sandboxes have reached their limit of %zu MiB",
        most_bytes >> 20);
}

static struct counts count_templates(const struct state *s, const char *tenant) {
    struct counts n = {.all = map_len(&s->sandbox_templates)};
    map_each (const Orlop__SandboxTemplate, m, &s->sandbox_templates) {
        n.own += str_eq(m->tenant, tenant);
        n.of_tenants += *m->tenant != 0;
    }
    return n;
}

int sandbox_quota_check_template(const struct state *s, const char *tenant, struct err *why) {
    const Orlop__Tenant *t = state_tenant(s, tenant);
    return check_counts(s, &templates, tenant, t ? t->sandbox_templates : 0,
                        count_templates(s, tenant), why);
}

void sandbox_quota_count(const struct state *s, const char *tenant, Orlop__Tenant *used) {
    used->sandboxes = (uint32_t) sandbox_index_of_tenant(s, tenant)->ordered.n;
    used->sandbox_templates = (uint32_t) count_templates(s, tenant).own;
}
