// SPDX-License-Identifier: Apache-2.0
/* Access that the accepted release no longer has, and that a rollback or restore brings back. */
#include "proto/base/str.h"
#include "proto/model/docker_socket.h"
#include "proto/model/microvm.h"
#include "proto/validate/host_access.h"
#include "rules.h"
#include "scheduler/state/release/restrictions.h"

static void add_wider_access(const struct manifest_change *c, const Orlop__Service *next,
                             const char *what, const char *detail) {
    consequence_add(c->list, CONSEQUENCE_WIDER_ACCESS, next->name, NULL, "%s gets back %s%s%.300s",
                    next->name, what, *detail ? " " : "", detail);
}

/* --- the node -------------------------------------------------------------------------------- */

struct access_search {
    const char *what, *detail;
    bool found;
};

static bool match_access(void *ctx, const char *what, const char *detail) {
    struct access_search *x = ctx;
    x->found |= str_eq(what, x->what) && str_eq(detail, x->detail);
    return !x->found;
}

struct access_comparison {
    const struct manifest_change *change;
    const Orlop__Service *next;
};

/* Access counts for the whole app, so that renaming a service widens nothing. Read-only mounts are part of its code. */
static bool compare_host_access(void *ctx, const char *what, const char *detail) {
    const struct access_comparison *x = ctx;
    const Orlop__App *before = x->change->before->app;
    struct access_search search = {what, detail, str_ends(detail, ":ro")};
    for (size_t i = 0; !search.found && i < before->n_services; i++)
        (void) host_access_each(before->services[i], match_access, &search);
    if (!search.found) add_wider_access(x->change, x->next, what, detail);
    return true;
}

static void compare_confinement(const struct manifest_change *c, const Orlop__Service *now,
                                const Orlop__Service *next) {
    if (microvm_wanted(now) && !microvm_wanted(next))
        add_wider_access(c, next, "a container instead of a micro-VM", "");
    else if (*now->userns_mode && !*next->userns_mode && !microvm_wanted(next))
        add_wider_access(c, next, "the host's user namespace", "");

    if (*now->egress && !*next->egress) add_wider_access(c, next, "unrestricted egress", "");
    if (str_eq(now->egress, "none") && *next->egress && !str_eq(next->egress, "none"))
        add_wider_access(c, next, "egress to", next->egress);

    const bool had_socket = docker_socket_wanted(now) && now->docker_api >= next->docker_api;
    if (docker_socket_wanted(next) && !had_socket) add_wider_access(c, next, "docker.sock", "");
}

/* --- clients --------------------------------------------------------------------------------- */

static bool is_loopback_port(const Orlop__Port *p) {
    return str_starts(p->host_ip, "127.") || str_eq(p->host_ip, "::1");
}

static bool is_reachable_from_outside(const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_ports; i++)
        if (!is_loopback_port(def->ports[i])) return true;
    return false;
}

/* Another port number or host name is an ordinary change. A service that was closed to the outside is not. */
static void compare_exposure(const struct manifest_change *c, const Orlop__Service *now,
                             const Orlop__Service *next) {
    if (is_reachable_from_outside(next) && !is_reachable_from_outside(now))
        add_wider_access(c, next, "a port that is published beyond the loopback address", "");
    if (next->n_routes && !now->n_routes)
        add_wider_access(c, next, "its route to", next->routes[0]->host);
}

static void compare_routes(const struct manifest_change *c, const Orlop__Service *next) {
    for (size_t i = 0; i < next->n_routes; i++) {
        const Orlop__Route *r = next->routes[i];
        const Orlop__Route *current = restrictions_find_route(c->before->app, r);
        if (current && restrictions_differ(current, r))
            consequence_add(c->list, CONSEQUENCE_WIDER_ACCESS, next->name, NULL,
                            "route %s%.200s loses its current access restrictions", r->host,
                            r->path);
    }
}

void consequences__wider_access(const struct manifest_change *c, const Orlop__Service *next) {
    const struct spec_service *now = spec_find(c->before, next->name);
    (void) host_access_each(next, compare_host_access, &(struct access_comparison){c, next});
    compare_routes(c, next);
    if (!now) return;
    compare_confinement(c, now->def, next);
    compare_exposure(c, now->def, next);
}
