// SPDX-License-Identifier: Apache-2.0
#include "net_ipv6_check.h"

#include <errno.h>

#include "net.h"
#include "net_ipv6.h"
#include "proto/base/str.h"

static int check_tenant(const struct state *s, const char *tenant, const Orlop__Network *def,
                        struct err *why) {
    if (*def->ipv6->subnet)
        return err_say(why, -EPERM, "tenant %s must not choose a subnet: leave it out", tenant);
    return compat_check_tenant_ipv6(s, why);
}

int net_ipv6_check_new(const struct state *s, const char *tenant, const Orlop__Network *def,
                       struct err *why) {
    struct ipv6_network wanted;
    if (!def->ipv6) return 0;
    if (s->rules < RULES_IPV6)
        return err_say(why, -ENOTSUP, "the cluster's state version did not support IPv6");
    if (*tenant) return check_tenant(s, tenant, def, why);
    if (!ipv6_network_parse(def->ipv6, &wanted)) return 0;
    list_each_entry (const struct network, n, &s->networks_changed, changed) {
        if (n->ipv6 && cidr_overlaps(&wanted.subnet, &n->ipv6->parsed.subnet))
            return err_say(
                why, -EADDRINUSE, "subnet %s overlaps network %s%s", def->ipv6->subnet, n->name,
                str_eq(n->name, def->name) ? ": run `orlop down` before changing its settings"
                                           : "");
    }
    return 0;
}

static int check_no_overlap_within_app(const Orlop__App *app, size_t i, struct err *why) {
    struct ipv6_network a, b;
    if (!ipv6_network_parse(app->networks[i]->ipv6, &a)) return 0;
    for (size_t k = 0; k < i; k++)
        if (ipv6_network_parse(app->networks[k]->ipv6, &b) && cidr_overlaps(&a.subnet, &b.subnet))
            return err_say(why, -EADDRINUSE, "the subnets of networks %s and %s overlap",
                           app->networks[k]->key, app->networks[i]->key);
    return 0;
}

/* Validation has covered the app's own networks. */
static int check_static_on_external_network(const struct state *s, const struct spec *p,
                                            const Orlop__ServiceNetwork *use, struct err *why) {
    if (!*use->ipv6_address || !spec_network(p, use->network)->external) return 0;
    const struct network *n = state_network_of(s, p, use->network);
    return ipv6_check_static(n && n->ipv6 ? n->ipv6->config : NULL, use->ipv6_address, why);
}

int net_ipv6_check_spec(const struct state *s, const struct app *a, const struct spec *p,
                        struct err *why) {
    const Orlop__App *app = p->app;
    int r = 0;
    for (size_t i = 0; !r && i < app->n_networks; i++) {
        const Orlop__Network *def = app->networks[i];
        if (!def->ipv6 || def->external) continue;
        const struct network *n = state_network_of(s, p, def->key);
        bool kept = n && !n->retired && str_eq(n->key, def->key) && net_is_compatible(s, n, def);
        if (!kept && !net_find_retired(a, def)) r = net_ipv6_check_new(s, app->tenant, def, why);
        if (!r) r = check_no_overlap_within_app(app, i, why);
    }
    for (size_t i = 0; i < app->n_services; i++)
        for (size_t k = 0; !r && k < app->services[i]->n_networks; k++)
            r = check_static_on_external_network(s, p, app->services[i]->networks[k], why);
    return r;
}
