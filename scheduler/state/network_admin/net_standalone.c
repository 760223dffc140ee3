// SPDX-License-Identifier: Apache-2.0
#include "net_standalone.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "proto/validate/check.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/network/net_ipv6_check.h"
#include "scheduler/state/network/net_macvlan.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/shares.h"
#include "scheduler/state/tables.h"

const Orlop__Network *net_definition(const struct network *n) {
    return n->app ? spec_network(n->app->spec, n->key) : n->def;
}

/* --- users of a network ----------------------------------------------------------------------- */

static bool spec_joins_external_network(const struct spec *p, const struct network *n) {
    for (size_t i = 0; i < p->app->n_networks; i++)
        if (p->app->networks[i]->external && str_eq(p->app->networks[i]->name, n->name))
            return str_eq(p->app->tenant, n->tenant);
    return false;
}

bool net_is_used(const struct network *n, const struct app *a) {
    const struct spec *p;
    for (size_t i = 0; !a->removing && (p = release_claim(a, i)); i++)
        if (spec_joins_external_network(p, n)) return true;
    map_each (const struct service, svc, &a->services) {
        if (svc->update.good && spec_joins_external_network(svc->update.good, n)) return true;
        for (size_t k = 0; k < svc->n_vips; k++)
            if (svc->vips[k].network == n->id)
                return true; /* kept as long as its tasks are there */
    }
    return false;
}

const struct app *net_find_app_using(const struct state *s, const struct network *n,
                                     const struct app *but) {
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);)
        if (value != but && net_is_used(n, value)) return value;
    return NULL;
}

const struct app *net_find_undecided_user(const struct state *s, const struct network *n) {
    map_each_while (!n->retired, const struct app, a, &s->apps)
        if (a != n->app && a->release.candidate && net_is_used(n, a)) return a;
    return NULL;
}

/* --- stopped standalone containers ----------------------------------------------------------- */

/* The service of A if it is a standalone container, which can outlive its networks; otherwise NULL. */
static struct service *standalone_container(const struct app *a) {
    const Orlop__App *def = a->spec->app;
    if (a->state->rules < RULES_IDLE_STANDALONE || !def->ports_at_run || def->n_services != 1 ||
        map_len(&a->services) != 1)
        return NULL;
    return map_get(&a->services, def->services[0]->name);
}

static bool is_stopped(const struct service *svc) {
    list_each (it, &svc->tasks)
        if (list_entry(it, struct task, service_link)->holds) return false;
    return !rule_has_ports(svc) && !svc->held;
}

/* Fails if anything but stopped standalone containers uses N. *RET_VIPS counts their references to it. */
static int check_users(const struct state *s, const struct network *n, size_t *ret_vips,
                       struct err *why) {
    *ret_vips = 0;
    map_each (const struct app, a, &s->apps) {
        if (!net_is_used(n, a)) continue;
        const struct service *svc = standalone_container(a);
        const char *name = svc ? a->spec->app->services[0]->container_name : "";
        if (!svc || !is_stopped(svc))
            return err_say(why, -EBUSY, "network %s is in use by %s %s", n->name,
                           *name ? "container" : "app", *name ? name : tenant_bare(a->name));
        for (size_t k = 0; k < svc->n_vips; k++) *ret_vips += svc->vips[k].network == n->id;
    }
    return 0;
}

static bool is_not_retired(const struct state *s, const struct service *, uint32_t network) {
    return !state_network(s, network)->retired;
}

static int detach_stopped(struct state *s, struct network *n) {
    void *value;
    int r = 0;
    n->retired = true;
    n->n_users++; /* the last VIP must not free N during the loop */
    for (size_t i = 0; !r && map_next(&s->apps, &i, NULL, &value);) {
        struct service *svc = standalone_container(value);
        if (!svc || !net_is_used(n, value)) continue;
        r = net_drop_vips(s, svc, is_not_retired);
        state__touch_service(s, svc);
    }
    n->n_users--;
    return r;
}

int net_check_start(const struct state *s, const struct app *a, struct err *why) {
    if (!standalone_container(a)) return 0;
    for (size_t i = 0; i < a->spec->app->n_networks; i++) {
        const Orlop__Network *def = a->spec->app->networks[i];
        const struct network *n = state_network_of(s, a->spec, def->key);
        if (def->external && (!n || n->retired))
            return err_say(why, -EINVAL,
                           "network %s not found: create it again, or disconnect the container",
                           def->name);
    }
    return 0;
}

int net_reattach_stopped_container(struct state *s, struct app *a) {
    struct service *svc = standalone_container(a);
    if (!svc || svc->n_vips >= a->spec->app->services[0]->n_networks) return 0;
    int r = net_reserve(s, svc);
    return r < 0 ? r : net_settle_vips(s, svc);
}

/* --- `network create` and `network rm` -------------------------------------------------------- */

void net_emit(struct state *s, enum change_kind kind, const struct network *n, const char *text) {
    const struct change c = {.kind = kind,
                             .idx = s->applied_idx,
                             .time_ms = s->now_ms,
                             .network = n,
                             .tenant = n->tenant,
                             .text = text};
    if (s->observer) s->observer(s->observer_ctx, &c);
}

/* Counts the networks against the limit for TENANT. For administrators, tenants' networks only
 * count up to their share. */
static size_t count_standalone_networks(const struct state *s, const char *tenant) {
    size_t all = 0, of_tenants = 0, share = shares_all(NET_STANDALONE_MAX);
    list_each (it, &s->standing) {
        all++;
        of_tenants += *list_entry(it, struct network, app_link)->tenant != 0;
    }
    if (*tenant || s->rules < RULES_SHARES_HOLD || of_tenants <= share) return all;
    return all - of_tenants + share;
}

static int check_limits_and_subnet(const struct state *s, const char *tenant,
                                   const Orlop__Network *def, struct err *why) {
    uint32_t subnet, prefix_len;
    size_t n = count_standalone_networks(s, tenant);
    int r = s->admitted ? 0 : state_policy.check_network(s, tenant, why);
    if (r < 0) return r;
    if (n >= NET_STANDALONE_MAX)
        return err_say(why, -ENOSPC, "the limit of %zu standalone networks is reached", n);
    if (str_to_cidr4(def->subnet, &subnet, &prefix_len) < 0) return net_check_room(s, 1, why);
    r = net_check_pools(s, subnet, prefix_len, why);
    if (r < 0) return err_wrap(why, r, "network %s", def->name);
    return net_subnet_free(s, subnet, prefix_len, tenant, why);
}

static int check_new(const struct state *s, const char *tenant, const Orlop__Network *def,
                     struct err *why) {
    int r = check_network(def, why);
    if (r < 0) return r;
    if (def->external || protobuf_c_message_get_packed_size(&def->base) > NET_DEFINITION_BYTES)
        return err_say(why, -EINVAL, "network %s: its labels and addresses take more than %d KiB",
                       def->name, NET_DEFINITION_BYTES >> 10);
    if (*tenant && *def->subnet)
        return err_say(why, -EPERM, "tenant %s must not choose a subnet: leave it out", tenant);
    const struct network *n = state_network_named(s, tenant, def->name);
    if (n && !n->retired)
        return err_say(why, -EEXIST, "network with name %s already exists%s%s", n->name,
                       n->app ? ": it belongs to app " : "",
                       n->app ? tenant_bare(n->app->name) : "");
    r = net_ipv6_check_new(s, tenant, def, why);
    return r < 0 ? r : check_limits_and_subnet(s, tenant, def, why);
}

int net_may_create(const struct state *s, const Orlop__NetworkCreateRequest *r, struct err *why) {
    if (!r->network) return err_say(why, -EINVAL, "the request has no network");
    Orlop__Network def = *r->network;
    def.key = def.name;
    int e = macvlan_admit_network(s, r->tenant, &def, why);
    return e < 0 ? e : check_new(s, r->tenant, &def, why);
}

int apply__network_create(struct state *s, const Orlop__NetworkCreateRequest *r, struct err *why) {
    int e = net_may_create(s, r, why);
    if (e < 0) return e;
    Orlop__Network def = *r->network;
    def.key = def.name;
    struct network *n;
    if (net_create(s, NULL, r->tenant, &def, &n, why) < 0 || net_define(n, &def, "") < 0)
        return -ENOMEM;
    net_emit(s, CHANGE_NETWORK_CREATED, n, NULL);
    return 0;
}

static struct network *find_standalone(const struct state *s, const char *tenant,
                                       const char *name) {
    list_each_entry (struct network, n, &s->standing, app_link)
        if (str_eq(n->name, name) && str_eq(n->tenant, tenant)) return n;
    return NULL;
}

int net_may_remove(const struct state *s, const Orlop__NetworkRemoveRequest *r, struct err *why) {
    const struct network *n = find_standalone(s, r->tenant, r->name);
    const struct network *other = n ? NULL : state_network_named(s, r->tenant, r->name);
    if (other && other->app)
        return err_say(why, -EBUSY, "network %s belongs to app %s, and is removed with it",
                       other->name, tenant_bare(other->app->name));
    if (!n) return err_say(why, -ENOENT, "network %.200s not found", r->name);
    size_t idle_vips;
    int e = check_users(s, n, &idle_vips, why);
    if (e < 0) return e;
    /* A one-off that was pending joins whichever network has the name at placement, without a VIP.
     * N would then linger as retired, and the one-off's app could reclaim it. */
    if (n->n_users == idle_vips || s->rules < RULES_NETWORKS_IN_USE) return 0;
    return err_say(why, -EBUSY, "network %s is in use by a container", n->name);
}

int apply__network_remove(struct state *s, const Orlop__NetworkRemoveRequest *r, struct err *why) {
    int e = net_may_remove(s, r, why);
    if (e < 0) return e;
    struct network *n = find_standalone(s, r->tenant, r->name);
    ensure(n);
    if ((e = detach_stopped(s, n)) < 0) return e;
    net_emit(s, CHANGE_NETWORK_REMOVED, n, NULL);
    return net_retire(s, n);
}

/* --- left by an app -------------------------------------------------------------------------- */

static void move_network(struct state *s, struct network *n, struct list *to) {
    list_del(&n->app_link);
    list_add_tail(to, &n->app_link);
    state__touch_network(s, n);
}

int net_detach_from_app(struct state *s, struct network *n) {
    Orlop__Network bare = ORLOP__NETWORK__INIT; /* for a network that no revision defines */
    bare.key = n->key;
    bare.name = n->name;
    int r = n->retired ? net_define(n, &bare, "")
                       : net_define(n, net_definition(n), tenant_bare(n->app->name));
    n->app = NULL;
    move_network(s, n, &s->standing);
    return r;
}

struct network *net_find_left_by_app(const struct state *s, const Orlop__App *a,
                                     const Orlop__Network *def) {
    struct network *n = state_network_named(s, a->tenant, def->name);
    bool its = n && !n->app && n->left_by && str_eq(n->left_by, a->name);
    return its && str_eq(n->key, def->key) ? n : NULL;
}

void net_return_to_app(struct state *s, struct app *a, struct network *n) {
    arena_fini(&n->arena);
    mem_free(n->left_by);
    n->def = NULL;
    n->left_by = NULL;
    n->app = a;
    move_network(s, n, &a->networks);
}
