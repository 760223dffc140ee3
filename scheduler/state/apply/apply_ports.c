// SPDX-License-Identifier: Apache-2.0
/* Conflict checks and allocation for published ports. The cluster's ports are scanned once per revision, not once
 * per candidate port. */
#include <errno.h>
#include <stdio.h>

#include "apply_internal.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "proto/model/defaults.h"
#include "scheduler/state/index.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/state_feature.h"

enum { PORT_FIRST = 32768, PORT_LAST = 60999 };

/* --- index of published ports ----------------------------------------------------------------- */

struct published {
    const Orlop__Port *port;
    const Orlop__Service *holder;
    const Orlop__App *app;
    struct published *next, *last; /* same number and protocol; `last` is set in the head */
};

/* All published ports that the revision `own` can conflict with, including its own. */
struct ports {
    const struct state *s;
    const struct spec *own;
    const struct spec *kept; /* the present revision of an administrator's app; NULL: none */
    struct arena arena;
    struct index by_number;
    bool no_memory;
    bool cross_tenant_only; /* only other tenants' ports conflict */
};

static uint64_t key_of(const Orlop__Port *p) {
    return (uint64_t) p->protocol << 32 | p->published;
}

static void index_port(struct ports *x, const Orlop__Port *port, const Orlop__Service *holder,
                       const Orlop__App *app) {
    if (!port->published) return;
    struct published *first = index_get(&x->by_number, key_of(port));
    struct published *p = arena_alloc(&x->arena, sizeof *p);
    if (!p || (!first && index_set(&x->by_number, key_of(port), p) < 0)) {
        x->no_memory = true;
        return;
    }
    *p = (struct published){.port = port, .holder = holder, .app = app};
    if (first) first->last->next = p;
    if (!first) first = p;
    first->last = p;
}

static void index_service_ports(struct ports *x, const Orlop__Service *d, const Orlop__App *app) {
    for (size_t i = 0; i < d->n_ports; i++) index_port(x, d->ports[i], d, app);
}

static void index_spec_ports(struct ports *x, const struct spec *p) {
    for (size_t i = 0; i < p->app->n_services; i++)
        index_service_ports(x, p->app->services[i], p->app);
}

static bool has_ports(const struct app *a, const char *service) {
    const struct service *svc = map_get(&a->services, service);
    return !svc || rule_has_ports(svc);
}

/* RESTING also includes the ports of stopped containers. */
static void index_app_ports(struct ports *x, const struct app *a, bool resting) {
    const Orlop__App *app = a->spec->app;
    for (size_t i = 0; i < app->n_services; i++)
        if (resting || has_ports(a, app->services[i]->name))
            index_service_ports(x, app->services[i], app);
}

/* Adds ports that A's current revision does not list: those of one-offs, and of revisions to which
 * an update may roll back. */
static void add_extra_ports(struct ports *x, const struct app *a, bool oneoffs_only) {
    const struct spec *claim;
    for (size_t i = 1; !oneoffs_only && (claim = release_claim(a, i)); i++)
        index_spec_ports(x, claim);

    map_each (const struct service, svc, &a->services) {
        const struct spec *p = svc->oneoff ? svc->oneoff : svc->update.good;
        if (svc->oneoff ? rule_oneoff_over(svc) : oneoffs_only) continue;
        const struct spec_service *def = p ? spec_find(p, svc->name) : NULL;
        if (def) index_service_ports(x, def->def, a->spec->app);
    }
}

static bool is_same_app(const Orlop__App *a, const Orlop__App *b) {
    return str_eq(a->name, b->name) && str_eq(a->tenant, b->tenant);
}

static bool is_other_tenant(const struct ports *x, const Orlop__App *app) {
    return !str_eq(app->tenant, x->own->app->tenant);
}

static bool is_oneoff_spec(const struct spec *p) {
    for (size_t i = 0; i < p->app->n_services; i++)
        if (p->app->services[i]->oneoff) return true;
    return false;
}

/* Returns 0 or -ENOMEM. Call ports_fini in either case. */
static int ports_init(struct ports *x, const struct state *s, const struct spec *own,
                      bool resting) {
    *x = (struct ports){.s = s, .own = own};
    arena_init(&x->arena, SIZE_MAX / 2); /* bounded by the state's size */
    index_spec_ports(x, own);
    map_each (const struct app, a, &s->apps) {
        if (a->removing) continue;
        bool same = is_same_app(a->spec->app, own->app); /* the app being updated */
        if (same && !a->owner.set && s->rules >= RULES_PORTS_OF_OTHERS) x->kept = a->spec;
        if (!same || is_oneoff_spec(own))
            index_app_ports(x, a, resting || is_other_tenant(x, a->spec->app));
        add_extra_ports(x, a, same && !is_oneoff_spec(own));
    }
    return x->no_memory ? -ENOMEM : 0;
}

static void ports_fini(struct ports *x) {
    index_fini(&x->by_number);
    arena_fini(&x->arena);
}

/* Whether the administrator's app already has PORT. If an older release also gave it to a tenant,
 * the tenant must change. */
static bool admin_app_already_has_port(const struct ports *x, const Orlop__Port *port) {
    for (size_t i = 0; x->kept && i < x->kept->app->n_services; i++)
        for (size_t k = 0; k < x->kept->app->services[i]->n_ports; k++) {
            const Orlop__Port *p = x->kept->app->services[i]->ports[k];
            if (key_of(p) == key_of(port) && p->host == port->host &&
                str_eq(p->host_ip, port->host_ip))
                return true;
        }
    return false;
}

/* Host-mode ports only conflict on the same node, which placement checks (rule_check_node_constraints). Between
 * tenants they always conflict, or a waiting task would take over the port as soon as the other
 * container stops. */
static bool conflicts(const struct ports *x, const struct published *a, const Orlop__Port *b) {
    bool cross_tenant = is_other_tenant(x, a->app);
    bool apart = a->port->host && b->host && map_len(&x->s->nodes) > 1 &&
                 !(cross_tenant && x->s->rules >= RULES_PORTS_OF_OTHERS);
    return !apart && (cross_tenant || !x->cross_tenant_only) &&
           rule_ports_conflict(x->s, a->port, b, cross_tenant) &&
           !(cross_tenant && admin_app_already_has_port(x, b));
}

/* Returns another published port that conflicts with PORT, or NULL. */
static const struct published *find_conflict(const struct ports *x, const Orlop__Port *port) {
    const struct published *p = port->published ? index_get(&x->by_number, key_of(port)) : NULL;
    while (p && (p->port == port || !conflicts(x, p, port))) p = p->next;
    return p;
}

static bool is_reserved_port(const struct ports *x, const Orlop__Port *port) {
    return *x->own->app->tenant && STATE_FEATURES_CALL(reserves_port, x->s, port);
}

static int report_conflict(const struct ports *x, const Orlop__Port *port,
                           const struct published *by, struct err *why) {
    const char *protocol = port->protocol == ORLOP__PORT__PROTOCOL__UDP ? "udp" : "tcp";
    const char *colon = *port->host_ip ? ":" : "";
    const Orlop__App *own = x->own->app;
    if (*own->tenant && !str_eq(by->app->tenant, own->tenant)) /* do not reveal the owner */
        return err_say(why, -EADDRINUSE, "port %s%s%u/%s is taken: choose another one",
                       port->host_ip, colon, port->published, protocol);
    const char *name =
        by->holder->container_name; /* a rename leaves service and app as they were */
    bool renamed = *name && !str_eq(name, by->holder->name) && !by->holder->oneoff;
    const char *tenant = *own->tenant ? "" : by->app->tenant;
    return err_say(why, -EADDRINUSE, "port %s%s%u/%s is published by %s %s of app %s%s%s",
                   port->host_ip, colon, port->published, protocol,
                   renamed ? "container" : "service", renamed ? name : by->holder->name,
                   by->app->name, *tenant ? " of tenant " : "", tenant);
}

static int check_ports(const struct state *s, const struct spec *p, bool cross_tenant_only,
                       struct err *why) {
    struct ports x;
    size_t n = 0;
    for (size_t i = 0; i < p->app->n_services; i++) n += p->app->services[i]->n_ports;
    if (!n) return 0;
    int r = ports_init(&x, s, p, false);
    x.cross_tenant_only = cross_tenant_only;
    for (size_t i = 0; i < p->app->n_services; i++)
        for (size_t k = 0; k < p->app->services[i]->n_ports && !r; k++) {
            const Orlop__Port *port = p->app->services[i]->ports[k];
            const struct published *by = find_conflict(&x, port);
            if (by) r = report_conflict(&x, port, by, why);
            if (!r && is_reserved_port(&x, port))
                r = err_say(why, -EADDRINUSE,
                            "port %u/tcp is reserved for routes: choose another one",
                            port->published);
        }
    ports_fini(&x);
    return r;
}

int apply__check_ports(const struct state *s, const struct spec *p, struct err *why) {
    return check_ports(s, p, false, why);
}

/* Not every path that starts a container checks its ports again, so stopped containers may only
 * share a port within a tenant. */
int apply__check_stopped_ports(const struct state *s, const struct spec *p, struct err *why) {
    return map_len(&s->tenants) ? check_ports(s, p, true, why) : 0;
}

int apply__check_ports_for_start(const struct state *s, const struct app *a, struct err *why) {
    bool all = true;
    for (size_t i = 0; i < a->spec->app->n_services; i++)
        all &= has_ports(a, a->spec->app->services[i]->name);
    return all ? 0 : apply__check_ports(s, a->spec, why);
}

/* --- allocation ------------------------------------------------------------------------------- */

/* Returns the port number that the old revision was allocated, or 0. */
static uint32_t previously_allocated_port(const struct app *old, const char *service,
                                          const Orlop__Port *port, uint32_t first, uint32_t last) {
    const struct spec_service *def = old ? spec_find(old->spec, service) : NULL;
    for (size_t i = 0; def && i < def->def->n_ports; i++) {
        const Orlop__Port *p = def->def->ports[i];
        if (p->target == port->target && p->protocol == port->protocol && p->slot == port->slot &&
            str_eq(p->host_ip, port->host_ip) && p->published >= first && p->published <= last)
            return p->published;
    }
    return 0;
}

/* Whether A and B allocate from the same set of free ports. */
static bool is_same_range(const Orlop__Port *a, const Orlop__Port *b) {
    return a->slot && b->slot && a->first == b->first && a->last == b->last &&
           a->protocol == b->protocol && a->host == b->host && str_eq(a->host_ip, b->host_ip);
}

/* Excludes Orlop's own ports. */
static bool is_free(const struct ports *x, const Orlop__Port *port) {
    bool kept = x->s->rules >= RULES_OWN_PORTS && default_is_own_port(port->published);
    return !kept && !is_reserved_port(x, port) && !find_conflict(x, port);
}

/* *SEARCHED is the previously allocated port, or NULL. A search in the same range resumes there;
 * rescanning takes seconds with a thousand replicas. */
static int choose_port(const struct ports *x, const struct app *old, const Orlop__Service *svc,
                       Orlop__Port *port, const Orlop__Port **searched, struct err *why) {
    uint32_t first = port->slot ? port->first : PORT_FIRST;
    uint32_t last = port->slot ? port->last : PORT_LAST, count = last - first + 1;
    char seed[256];
    int n = snprintf(seed, sizeof seed, "%s/%s/%u", x->own->app->name, svc->name, port->target);
    uint32_t start = port->slot ? 0 : (uint32_t) (str_hash(seed, (size_t) n) % count);
    port->published = previously_allocated_port(old, svc->name, port, first, last);
    if (port->published && is_free(x, port)) return 0;
    if (*searched && is_same_range(*searched, port)) start = (*searched)->published - first;
    *searched = port;
    for (uint32_t i = 0; i < count; i++) {
        port->published = first + (start + i) % count;
        if (is_free(x, port)) return 0;
    }
    return err_say(why, -EADDRINUSE, "no port of %u to %u is free", first, last);
}

static int allocate_unassigned_ports(struct ports *x, const struct app *old, struct err *why) {
    const Orlop__App *app = x->own->app;
    const Orlop__Port *searched = NULL;
    int r = 0;
    for (size_t i = 0; i < app->n_services && !r; i++) {
        Orlop__Service *svc = app->services[i];
        for (size_t k = 0; k < svc->n_ports && !r; k++) {
            Orlop__Port *port = svc->ports[k];
            if (port->published || port->slot > svc->replicas) continue;
            r = choose_port(x, old, svc, port, &searched, why);
            if (!r) index_port(x, port, svc, app);
            if (x->no_memory) r = -ENOMEM;
        }
    }
    return r;
}

/* Ports from a range are reallocated for each revision, because the replica count may have
 * changed. */
int apply__choose_ports(const struct state *s, struct spec *p, const struct app *old,
                        struct err *why) {
    struct ports x;
    size_t open = 0;
    for (size_t i = 0; i < p->app->n_services; i++)
        for (size_t k = 0; k < p->app->services[i]->n_ports; k++) {
            Orlop__Port *port = p->app->services[i]->ports[k];
            if (port->slot) port->published = 0;
            open += !port->published;
        }
    if (!open) return 0;
    int r = ports_init(&x, s, p, true);
    if (!r) r = allocate_unassigned_ports(&x, old, why);
    ports_fini(&x);
    return r;
}
