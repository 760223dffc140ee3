// SPDX-License-Identifier: Apache-2.0
#include "quota_counts.h"

#include <errno.h>

#include "proto/base/str.h"
#include "proto/model/microvm.h"
#include "quota.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/shares.h"
#include "tenants.h"

/* A node's port list fits LIMIT_PORTS entries with addresses of this length. Longer ones count
 * twice. */
enum { SHORT_ADDRESS = 16 };

struct counts {
    size_t ports, services, templates, periodic;
};

static void add_counts(struct counts *to, struct counts more) {
    to->ports += more.ports;
    to->services += more.services;
    to->templates += more.templates;
    to->periodic += more.periodic;
}

static size_t ports_in(const struct spec *p, const char *service) {
    const struct spec_service *d = p ? spec_find(p, service) : NULL;
    size_t n = 0;
    for (size_t i = 0; d && i < d->def->n_ports; i++)
        n += strlen(d->def->ports[i]->host_ip) > SHORT_ADDRESS ? 2 : 1;
    return n;
}

static size_t templates_in(const struct spec *p, const char *service) {
    const struct spec_service *d = p ? spec_find(p, service) : NULL;
    return d ? d->n_templates : 0;
}

/* Until its update completes, a service also holds the resources of the revision that it may roll
 * back to. A is NULL for a new app. */
static size_t max_over_revisions(const struct app *a, const struct spec *p, const char *service,
                                 size_t (*in)(const struct spec *p, const char *service)) {
    const struct service *svc = a ? map_get(&a->services, service) : NULL;
    size_t n = in(p, service), now = svc && p != a->spec ? in(a->spec, service) : 0;
    size_t before = svc ? in(svc->update.good, service) : 0;
    if (now > n) n = now;
    return before > n ? before : n;
}

static struct counts count_revision(const struct app *a, const struct spec *p) {
    struct counts c = {.services = p->app->n_services};
    for (size_t i = 0; i < p->app->n_services; i++) {
        const Orlop__Service *d = p->app->services[i];
        c.ports += max_over_revisions(a, p, d->name, ports_in);
        c.templates += max_over_revisions(a, p, d->name, templates_in);
        c.periodic += d->schedule || d->autoscale;
    }
    return c;
}

static struct counts count_oneoff(const struct spec *p, const char *service, bool over) {
    return (struct counts){over ? 0 : ports_in(p, service), 1, p->n_templates, 0};
}

static struct counts count_oneoffs(const struct app *a) {
    struct counts c = {0};
    map_each (const struct service, svc, &a->services)
        if (svc->oneoff)
            add_counts(&c, count_oneoff(svc->oneoff, svc->name, rule_oneoff_over(svc)));
    return c;
}

static int fail_count_limit(const char *tenant, size_t n, const char *what, size_t limit,
                            struct err *why) {
    return err_say(why, -EDQUOT, "tenant %s would have %zu %s; at most %zu", tenant, n, what,
                   limit);
}

/* An explicit port quota, which quota.c enforces, can exceed the tenant's default share. */
static int check_ports(const Orlop__Tenant *t, size_t own, size_t all, struct err *why) {
    size_t limit = t->ports > shares_one(LIMIT_PORTS) ? t->ports : shares_one(LIMIT_PORTS);
    if (own > limit) return fail_count_limit(t->name, own, "published ports", limit, why);
    if (all <= shares_all(LIMIT_PORTS)) return 0;
    return err_say(why, -ENOSPC,
                   "the limit of %zu published ports for all tenants together is reached",
                   shares_all(LIMIT_PORTS));
}

static bool adds_service(const struct quota_nodes *q) {
    for (size_t i = 0; q->app && i < q->spec->app->n_services; i++)
        if (!map_get(&q->app->services, q->spec->app->services[i]->name)) return true;
    return !q->app;
}

/* Bounds the apps and services that are being removed. No other limit counts them, and they remain
 * until their containers have stopped. */
static int check_pending_removals(const struct state *s, const struct quota_nodes *q,
                                  const char *tenant, struct err *why) {
    size_t apps = 1, removed = 0;
    void *app, *svc;
    if (q->oneoff || !adds_service(q)) return 0;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &app);) {
        const struct app *a = app;
        if (!str_eq(a->spec->app->tenant, tenant)) continue;
        if (s->rules >= RULES_SANDBOX_RECIPES && sandbox_is_app(a->spec->app)) continue;
        apps++;
        for (size_t k = 0; map_next(&a->services, &k, NULL, &svc);)
            removed += ((const struct service *) svc)->removed;
    }
    if (!q->app && apps > 2 * (size_t) QUOTA_APPS_MAX)
        return fail_count_limit(tenant, apps, "apps, including those being removed",
                                2 * (size_t) QUOTA_APPS_MAX, why);
    if (removed <= QUOTA_SERVICES_MAX) return 0;
    return fail_count_limit(tenant, removed, "services that are being removed", QUOTA_SERVICES_MAX,
                            why);
}

int quota_counts_check(const struct state *s, const struct quota_nodes *q, struct err *why) {
    const Orlop__Tenant *t = state_tenant(s, q->spec->app->tenant);
    int r = t ? check_pending_removals(s, q, t->name, why) : 0;
    if (!t || r < 0) return r;
    const struct counts next =
        q->oneoff ? count_oneoff(q->spec, q->oneoff, false) : count_revision(q->app, q->spec);
    struct counts was = {0}, own = next, all = next;
    map_each (const struct app, a, &s->apps) {
        if (!*a->spec->app->tenant) continue;
        struct counts is = count_oneoffs(a);
        add_counts(a == q->app && !q->oneoff ? &was : &is, count_revision(a, a->spec));
        add_counts(&all, is);
        if (str_eq(a->spec->app->tenant, t->name)) add_counts(&own, is);
    }
    if (next.services > was.services && own.services > QUOTA_SERVICES_MAX)
        return fail_count_limit(t->name, own.services, "services, including those of `orlop run`",
                                QUOTA_SERVICES_MAX, why);
    if (next.templates > was.templates && own.templates > QUOTA_TEMPLATES_MAX)
        return fail_count_limit(t->name, own.templates,
                                "mounts of volumes with placeholders in their names",
                                QUOTA_TEMPLATES_MAX, why);
    if (s->rules >= RULES_PERIODIC && next.periodic > was.periodic &&
        own.periodic > QUOTA_PERIODIC_MAX)
        return fail_count_limit(t->name, own.periodic, "scheduled or autoscaled services",
                                QUOTA_PERIODIC_MAX, why);
    return next.ports > was.ports ? check_ports(t, own.ports, all.ports, why) : 0;
}
