// SPDX-License-Identifier: Apache-2.0
#include "net_macvlan.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "proto/model/macvlan.h"

int macvlan_admit_network(const struct state *s, const char *tenant, const Orlop__Network *n,
                          struct err *why) {
    if (!n || !n->macvlan) return 0;
    if (*tenant)
        return err_say(
            why, -EINVAL,
            "tenant %s must not have a macvlan network: it gives access to the node's LAN", tenant);
    return compat_check_macvlan(s, why);
}

static const Orlop__Network *find_network(const Orlop__App *app, const char *key) {
    for (size_t i = 0; i < app->n_networks; i++)
        if (str_eq(app->networks[i]->key, key)) return app->networks[i];
    return NULL;
}

static bool is_macvlan(const struct state *s, const Orlop__App *app, const Orlop__Network *def) {
    if (!def || !def->external) return def && def->macvlan;
    const struct network *n = state_network_named(s, app->tenant, def->name);
    return n && n->macvlan;
}

/* Returns a copy of LIST, an array of N pointers, with room for one more. */
static void *copy_list_with_spare_element(struct arena *a, const void *list, size_t n) {
    void *longer = arena_alloc(a, (n + 1) * sizeof(void *));
    return longer ? memcpy(longer, list, n * sizeof(void *)) : NULL;
}

/* Each LAN gets its own DNS network, so that containers on separate LANs stay separate. */
static const Orlop__Network *find_or_add_dns_network(Orlop__App *app, const char *lan,
                                                     struct arena *a) {
    auto_free char *key = mem_printf("%s-" MACVLAN_DNS_INTERFACE, lan);
    auto_free char *name = key ? mem_printf("%s_%s", app->name, key) : NULL;
    if (!name) return NULL;
    if (find_network(app, key)) return find_network(app, key);
    Orlop__Network *n = arena_alloc(a, sizeof *n),
                   **all = copy_list_with_spare_element(a, app->networks, app->n_networks);
    if (!n || !all) return NULL;
    orlop__network__init(n);
    n->key = arena_strdup(a, key);
    n->name = arena_strdup(a, name);
    n->internal = true;
    all[app->n_networks++] = n;
    app->networks = all;
    return n->key && n->name ? n : NULL;
}

static int join_dns_network(Orlop__App *app, Orlop__Service *s, struct arena *a) {
    static char interface[] = MACVLAN_DNS_INTERFACE;
    const Orlop__Network *n = find_or_add_dns_network(app, s->networks[0]->network, a);
    Orlop__ServiceNetwork *use = arena_alloc(a, sizeof *use),
                          **all = copy_list_with_spare_element(a, s->networks, s->n_networks);
    if (!n || !use || !all) return -ENOMEM;
    orlop__service_network__init(use);
    use->network = n->key;
    use->interface_name = interface;
    use->no_service_name = true;
    all[s->n_networks++] = use;
    s->networks = all;
    s->n_ports = 0; /* as in Docker: clients use the container's own address */
    return 0;
}

static int admit_service(const struct state *s, Orlop__App *app, Orlop__Service *service,
                         struct arena *a, struct err *why) {
    size_t lans = 0;
    for (size_t i = 0; i < service->n_networks; i++) {
        if (!is_macvlan(s, app, find_network(app, service->networks[i]->network))) continue;
        int r = macvlan_check_service(service, service->networks[i], why);
        if (r < 0) return r;
        lans++;
    }
    if (!lans || lans < service->n_networks) return 0;
    return join_dns_network(app, service, a) < 0 ? err_say(why, -ENOMEM, "out of memory") : 0;
}

int macvlan_admit_app(const struct state *s, Orlop__App **app, struct arena *a, struct err *why) {
    const Orlop__App *sent = *app;
    bool any = false;
    int r = 0;
    if (!sent || sent->n_networks > CHECK_NETWORKS_MAX) return 0; /* validation rejects it */
    for (size_t i = 0; !r && i < sent->n_networks; i++) {
        r = macvlan_admit_network(s, sent->tenant, sent->networks[i], why);
        any |= is_macvlan(s, sent, sent->networks[i]);
    }
    if (r || !any) return r;
    Orlop__App *copy = arena_copy(a, &sent->base);
    if (!copy) return err_say(why, -ENOMEM, "out of memory");
    for (size_t i = 0; !r && i < copy->n_services; i++)
        r = admit_service(s, copy, copy->services[i], a, why);
    *app = copy;
    return r;
}
