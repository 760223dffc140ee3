// SPDX-License-Identifier: Apache-2.0
#include "reach.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/str.h"
#include "rules.h"

static bool contains(const uint32_t *v, size_t n, uint32_t value) {
    for (size_t i = 0; i < n; i++)
        if (v[i] == value) return true;
    return false;
}

/* --- links ----------------------------------------------------------------------------------- */

static int compare_number(const void *key, const void *element) {
    uint32_t a = *(const uint32_t *) key, b = (*(Orlop__NodeLinks *const *) element)->number;
    return (a > b) - (a < b);
}

/* NULL: N has no blocked link. */
static const Orlop__NodeLinks *links_of(const struct node *n) {
    if (!n->state->links) return NULL;
    const Orlop__BlockedLinks *all = n->state->links->blocked;
    Orlop__NodeLinks **found =
        bsearch(&n->number, all->nodes, all->n_nodes, sizeof *all->nodes, compare_number);
    return found ? *found : NULL;
}

static void describe_link(const struct node *n, const struct node *peer, struct err *why) {
    err_say(why, -ENETUNREACH, "container traffic between node %s and %s%s is blocked", n->name,
            peer ? "node " : "another node", peer ? peer->name : "");
}

static bool is_link_blocked(const struct node *n, const struct node *peer, struct err *why) {
    const Orlop__NodeLinks *a = links_of(n), *b = links_of(peer);
    bool blocked = a && b &&
                   (contains(a->blocked, a->n_blocked, b->number) ||
                    contains(b->blocked, b->n_blocked, a->number));
    if (blocked) describe_link(n, peer, why);
    return blocked;
}

/* All services of an app use the same flag, so that they gather on one side of a partition. */
bool reach_is_node_isolated(const struct node *n, const struct service *svc,
                            const struct spec_service *def, struct err *why) {
    const Orlop__NodeLinks *m = links_of(n);
    if (!m || !def->def->n_networks) return false;
    if (!(svc->app->spec->has_routes ? m->isolated_for_routes : m->isolated)) return false;
    describe_link(n, m->n_blocked ? state_node_numbered(n->state, m->blocked[0]) : NULL, why);
    return true;
}

/* --- dependencies ---------------------------------------------------------------------------- */

/* Whether PEER (may be NULL) has live replicas, and blocked links separate N from all of them. */
static bool is_cut_off_from(const struct node *n, const struct service *peer, struct err *why) {
    const struct node *blocked = NULL;
    if (!peer || rule_is_oneshot(peer)) return false;
    list_each_entry (const struct task, t, &peer->tasks, service_link) {
        if (!rule_lives(t) || !t->n_addresses || !t->node || !t->node->up) continue;
        if (!is_link_blocked(n, t->node, NULL)) return false;
        if (!blocked || t->node->number < blocked->number) blocked = t->node;
    }
    if (blocked) describe_link(n, blocked, why);
    return blocked != NULL;
}

bool reach_lacks_dependency(const struct node *n, const struct service *svc,
                            const struct spec_service *def, struct err *why) {
    if (!links_of(n) || !def->def->n_networks) return false;
    for (size_t i = 0; i < def->def->n_depends_on; i++) {
        const Orlop__Dependency *d = def->def->depends_on[i];
        struct err link;
        if (d->optional || !is_cut_off_from(n, map_get(&svc->app->services, d->service), &link))
            continue;
        err_say(why, -ENOLINK, "cut off from its dependency %s: %s", d->service, link.text);
        return true;
    }
    return false;
}

static bool requires_service(const Orlop__Service *def, const char *name) {
    for (size_t i = 0; i < def->n_depends_on; i++)
        if (str_eq(def->depends_on[i]->service, name)) return !def->depends_on[i]->optional;
    return false;
}

bool reach_move_cuts_dependency(const struct node *n, const struct task *old) {
    const struct service *svc = old->service;
    if (!links_of(n) || !old->def->def->n_networks) return false;
    map_each (const struct service, peer, &svc->app->services) {
        const struct spec_service *def = rule_wanted(peer);
        bool related = requires_service(old->def->def, peer->name) ||
                       (def && requires_service(def->def, svc->name));
        if (related && is_cut_off_from(n, peer, NULL) && !is_cut_off_from(old->node, peer, NULL))
            return true;
    }
    return false;
}

/* --- listeners ------------------------------------------------------------------------------- */

static bool is_port_closed(const struct task *t, uint32_t port) {
    return contains(t->more->silent_ports, t->status.n_silent_ports, port);
}

size_t reach_format_listening_ports(const struct task *t, char ret[static REACH_PORTS_TEXT_MAX]) {
    size_t len = 0, found = 0;
    *ret = 0;
    for (size_t i = 0; i < t->more->n_heard_ports; i++) {
        const size_t room = REACH_PORTS_TEXT_MAX - len;
        if (is_port_closed(t, t->more->heard_ports[i])) continue;
        int r = snprintf(ret + len, room, "%s%u", found++ ? ", " : "", t->more->heard_ports[i]);
        len += r > 0 && (size_t) r < room ? (size_t) r : 0;
    }
    return found;
}

static enum reach reach_of_closed_port(const struct task *t, struct reach_query q,
                                       struct err *why) {
    char name[STATE_NAME_MAX], others[REACH_PORTS_TEXT_MAX];
    size_t n = reach_format_listening_ports(t, others);
    bool loopback = contains(t->more->heard_ports, t->more->n_heard_ports, q.port);
    state_task_name(t, name);
    if (loopback)
        err_say(why, -ECONNREFUSED,
                "%s listens on %u only on its loopback interface, which is unreachable from "
                "outside; make it listen on 0.0.0.0",
                name, q.port);
    else
        err_say(why, -ECONNREFUSED, "nothing listens on %u in %s%s%s", q.port, name,
                n ? "; it listens on " : "", others);
    int64_t startup_ms = n || loopback ? REACH_OTHER_PORT_MS : REACH_NO_PORT_MS;
    return t->ready_ms && q.now_ms - t->ready_ms >= startup_ms ? REACH_NO : REACH_UNKNOWN;
}

/* --- replicas -------------------------------------------------------------------------------- */

enum reach reach_of(const struct task *t, struct reach_query q, struct err *why) {
    const struct node *n = t->node;
    if (!n || !rule_healthy(t)) {
        err_say(why, -EAGAIN, "it is not ready");
        return REACH_NO;
    }
    /* A node that the leader cannot reach may still serve clients. */
    if (!n->up || (n->state->restored && n->synced_inc != n->state->inc)) {
        err_say(why, -EHOSTDOWN, "node %s does not report", n->name);
        return REACH_UNKNOWN;
    }
    if (q.from ? is_link_blocked(n, q.from, why)
               : reach_is_node_isolated(n, t->service, t->def, why))
        return REACH_NO;
    if (!q.from && reach_lacks_dependency(n, t->service, t->def, why)) return REACH_NO;
    if (q.port && is_port_closed(t, q.port)) return reach_of_closed_port(t, q, why);
    if (!t->status.unmonitored) return REACH_YES;
    err_say(why, -ETIME, "the container monitor of node %s does not respond", n->name);
    return REACH_UNKNOWN;
}

bool reach_is_worse_on_node(const struct node *n, const struct task *old, struct err *why) {
    if (!n->state->links || !old) return false;
    struct err fault = {0};
    /* A hung container monitor is no reason to give up OLD's links. */
    const bool works =
        reach_of(old, (struct reach_query){0}, &fault) == REACH_YES || fault.code == -ETIME;
    /* Without its dependency, OLD may still serve some requests. An isolated replica gets none. */
    if (!works && fault.code != -ENOLINK) return false;
    return reach_is_node_isolated(n, old->service, old->def, why) ||
           (works && reach_lacks_dependency(n, old->service, old->def, why));
}

bool reach_is_worse_than_predecessor(const struct task *t, struct err *why) {
    struct err fault;
    if (!t->service->app->state->links || !t->node || t->newer ||
        !reach_is_worse_on_node(t->node, rule_beside(t->service, t->slot, t), &fault))
        return false;
    err_say(why, fault.code, "%s%s", fault.code == -ENOLINK ? "the new replica is " : "",
            fault.text);
    return true;
}
