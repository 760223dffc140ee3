// SPDX-License-Identifier: Apache-2.0
/* An update collects the networks for which the decision may have changed, and then decides each once. */
#include "view_scope.h"

#include <errno.h>

#include "proto/base/str.h"

struct review {
    struct view_scope *scope;
    const struct view_scope_query *q;
    const struct state *s;
    struct index candidates; /* ID -> struct network */
    int error;
};

/* --- candidates ------------------------------------------------------------------------------ */

static void add_candidate(struct review *r, uint32_t id) {
    struct network *n = state_network(r->s, id);
    if (n && index_set(&r->candidates, id, n) < 0) r->error = -ENOMEM;
}

static void add_networks_of_service(struct review *r, const struct service *svc) {
    for (size_t i = 0; i < svc->n_vips; i++) add_candidate(r, svc->vips[i].network);
}

static void add_networks_of_app(struct review *r, const struct app *a) {
    map_each (struct service, svc, &a->services) add_networks_of_service(r, svc);
}

static void add_networks_in_scope(struct review *r) {
    const void *id;
    for (size_t i = 0; (id = index_next(&r->scope->networks, &i));)
        add_candidate(r, (uint32_t) (uintptr_t) id);
}

static void add_all_networks(struct review *r) {
    const struct network *n;
    for (size_t i = 0; (n = index_next(&r->s->networks, &i));) add_candidate(r, n->id);
}

static void add_changed_networks(struct review *r) {
    if (r->s->networks_ver <= r->q->since) return;
    list_each_entry (const struct network, n, &r->s->networks_changed, changed)
        if (n->ver > r->q->since) add_candidate(r, n->id);
}

static void add_networks_of_changed_services(struct review *r) {
    const struct list *head = &r->s->services_changed;
    for (const struct list *it = head->prev; it != head; it = it->prev) {
        const struct service *svc = list_entry(it, struct service, changed);
        if (svc->ver <= r->q->since) break;
        add_networks_of_service(r, svc);
    }
}

static void add_networks_that_services_left(struct review *r) {
    const struct list *head = &r->s->tombs;
    for (const struct list *it = head->prev; it != head; it = it->prev) {
        const struct tomb *t = list_entry(it, struct tomb, link);
        if (t->idx <= r->q->since) break;
        if (t->kind == TOMB_SERVICE) add_candidate(r, state_view_network(t->id));
    }
}

/* --- the node's apps ------------------------------------------------------------------------- */

static bool has_app(const struct index *apps, const struct app *a) {
    return index_get(apps, (uintptr_t) a) != NULL;
}

static bool has_lost_a_task(const struct review *r) {
    const struct list *head = &r->s->tombs;
    for (const struct list *it = head->prev; it != head; it = it->prev) {
        const struct tomb *t = list_entry(it, struct tomb, link);
        if (t->idx <= r->q->since) break;
        if (t->kind == TOMB_TASK && str_eq(t->node, r->q->node->name)) return true;
    }
    return false;
}

static void insert_app(struct review *r, struct index *apps, struct app *a) {
    if (index_set(apps, (uintptr_t) a, a) < 0) r->error = -ENOMEM;
}

static void add_apps_of_changed_tasks(struct review *r) {
    const struct list *head = &r->q->node->tasks;
    for (const struct list *it = head->prev; it != head; it = it->prev) {
        const struct task *t = list_entry(it, struct task, node_link);
        if (t->ver <= r->q->since) break;
        if (has_app(&r->scope->apps, t->service->app)) continue;
        insert_app(r, &r->scope->apps, t->service->app);
        add_networks_of_app(r, t->service->app);
    }
}

/* Returns true if the number of apps has fallen. A tombstone does not name its task's app. */
static bool recount_apps(struct review *r) {
    size_t before = r->scope->apps.n;
    index_fini(&r->scope->apps);
    list_each (it, &r->q->node->tasks)
        insert_app(r, &r->scope->apps, list_entry(it, struct task, node_link)->service->app);
    return r->scope->apps.n < before;
}

/* --- the node's one-offs --------------------------------------------------------------------- */

static bool has_changed_oneoff(const struct review *r) {
    const struct list *head = &r->q->node->tasks;
    for (const struct list *it = head->prev; it != head; it = it->prev) {
        const struct task *t = list_entry(it, struct task, node_link);
        if (t->ver <= r->q->since) break;
        if (t->service->oneoff) return true;
    }
    return false;
}

static void add_networks_of_oneoffs(struct review *r) {
    const void *id;
    for (size_t i = 0; (id = index_next(&r->scope->oneoff_networks, &i));)
        add_candidate(r, (uint32_t) (uintptr_t) id);
}

/* Both the networks that they have left and those that they are in become candidates. */
static void recount_oneoff_networks(struct review *r) {
    add_networks_of_oneoffs(r);
    index_fini(&r->scope->oneoff_networks);
    list_each_entry (const struct task, t, &r->q->node->tasks, node_link) {
        for (size_t i = 0; t->service->oneoff && i < t->n_addresses; i++) {
            const uint32_t id = t->addresses[i].network;
            if (index_set(&r->scope->oneoff_networks, id, (void *) (uintptr_t) id) < 0)
                r->error = -ENOMEM;
        }
    }
    add_networks_of_oneoffs(r);
}

/* --- the decision ---------------------------------------------------------------------------- */

static void collect_candidates(struct review *r) {
    struct view_scope *scope = r->scope;
    bool had_all = scope->has_all;
    scope->has_run_proxy |= r->q->runs_proxy;
    scope->has_all = scope->has_run_proxy || map_len(&r->s->nodes) == 1;

    if (r->q->full || scope->has_all != had_all) {
        (void) recount_apps(r);
        recount_oneoff_networks(r);
        add_all_networks(r);
        return;
    }

    add_changed_networks(r);
    if (scope->has_all) return;
    add_networks_of_changed_services(r);
    add_networks_that_services_left(r);
    add_apps_of_changed_tasks(r);
    const bool has_lost = has_lost_a_task(r);
    if (has_lost && recount_apps(r)) add_networks_in_scope(r);
    if (has_lost || has_changed_oneoff(r)) recount_oneoff_networks(r);
}

static bool is_needed(const struct review *r, const struct network *n) {
    const struct service *svc;
    if (r->scope->has_all || view_shared_concerns_all_nodes(r->q->shared, r->s, n)) return true;
    if (index_get(&r->scope->oneoff_networks, n->id)) return true;
    for (size_t i = 0; (svc = index_next(&n->services, &i));)
        if (has_app(&r->scope->apps, svc->app)) return true;
    return false;
}

static int decide(struct review *r, struct network *n, struct view_scope_change *change) {
    bool needed = is_needed(r, n);
    if (needed == view_scope_has(r->scope, n->id)) return 0;

    if (!needed) {
        index_del(&r->scope->networks, n->id);
        return index_set(&change->dropped, n->id, n);
    }
    int e = index_set(&r->scope->networks, n->id, (void *) (uintptr_t) n->id);
    return e < 0 ? e : index_set(&change->added, n->id, n);
}

int view_scope_update(struct view_scope *scope, const struct view_scope_query *q,
                      struct view_scope_change *ret) {
    struct review r = {.scope = scope, .q = q, .s = q->node->state};
    struct network *n;
    collect_candidates(&r);
    for (size_t i = 0; !r.error && (n = index_next(&r.candidates, &i));)
        r.error = decide(&r, n, ret);
    index_fini(&r.candidates);
    return r.error;
}
