// SPDX-License-Identifier: Apache-2.0
/* Reports a simulation step's outcome and the resulting placement. */
#include <errno.h>

#include "scheduler/plan/plan.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_move.h"
#include "simulation.h"

/* --- troubles -------------------------------------------------------------------------------- */

enum trouble { HEALTHY, PENDING, NODE_DOWN, CANNOT_LEAVE, UPDATE_FAILS, TROUBLES };

struct troubles {
    uint32_t replicas[TROUBLES];
    const struct task *first[TROUBLES];
};

/* T is the newest task of a slot. A global service's task is expected to disappear with its
 * node. */
static enum trouble trouble_of(const struct task *t) {
    if (!t || !rule_lives(t)) return HEALTHY;
    if (!t->node) return PENDING;
    if (spec_is_global(t->def)) return HEALTHY;
    return !t->node->up ? NODE_DOWN : rule_must_leave_node(t) ? CANNOT_LEAVE : HEALTHY;
}

/* Returns false if SVC has no problem. */
static bool find_troubles(const struct simulation *m, const struct service *svc,
                          struct troubles *ret) {
    struct wish w = rule_desired(svc);
    bool any = svc->update.phase >= ORLOP__UPDATE_PHASE__UPDATE_ROLLING_BACK &&
               svc->update.since_ms >= m->step_ms;
    *ret = (struct troubles){.replicas[UPDATE_FAILS] = any ? rule_active(svc) : 0};
    for (uint32_t slot = 1, last = rule_replicas(svc); slot <= last; slot++) {
        const struct task *t = rule_desires(&w, slot) ? rule_newest(&m->state, svc, slot) : NULL;
        enum trouble kind = trouble_of(t);
        if (kind != HEALTHY && !ret->replicas[kind]++) ret->first[kind] = t;
        any |= kind != HEALTHY;
    }
    return any;
}

bool sim__has_trouble(const struct simulation *m, const struct app *app) {
    struct troubles seen;
    map_each (struct service, svc, &app->services)
        if (find_troubles(m, svc, &seen)) return true;
    return false;
}

/* T is NULL for a failed update. */
static void explain_trouble(const struct service *svc, const struct task *t, struct err *why) {
    const struct state *s = svc->app->state;
    if (!t) {
        (void) err_say(why, -ECANCELED, "its update fails: %s",
                       svc->update.reason ? svc->update.reason : "it does not become ready");
        return;
    }
    int r = t->node ? plan_moves_to(s, t, why) : plan_waiting(s, t, UINT64_MAX, why);
    if (r == 0) (void) err_say(why, -EAGAIN, "waiting for other replicas");
    if (t->node)
        (void) err_wrap(why, -EAGAIN, t->node->up ? "it cannot leave %s" : "%s is down",
                        t->node->name);
}

static int add_service_troubles(struct simulation *m, const struct service *svc, struct arena *a) {
    struct troubles seen;
    if (!find_troubles(m, svc, &seen)) return 0;
    for (size_t kind = PENDING; kind < TROUBLES; kind++) {
        struct err why = {0};
        if (!seen.replicas[kind]) continue;
        Orlop__SimTrouble *t = arena_alloc(a, sizeof *t);
        if (!t) return -ENOMEM;
        explain_trouble(svc, seen.first[kind], &why);
        orlop__sim_trouble__init(t);
        t->app = arena_strdup(a, svc->app->name);
        t->service = arena_strdup(a, svc->name);
        t->why = arena_strdup(a, why.text);
        t->replicas = seen.replicas[kind];
        if (!t->app || !t->service || !t->why) return -ENOMEM;
        m->out->troubles[m->out->n_troubles++] = t;
    }
    return 0;
}

static int add_troubles(struct simulation *m, struct arena *a) {
    const char *name;
    const struct app *app;
    size_t services = 1;
    for (size_t i = 0; map_next(&m->open, &i, &name, NULL);)
        if ((app = state_app(&m->state, name))) services += map_len(&app->services);
    m->out->troubles = arena_alloc(a, services * TROUBLES * sizeof *m->out->troubles);
    int r = m->out->troubles ? 0 : -ENOMEM;
    for (size_t i = 0; !r && map_next(&m->open, &i, &name, NULL);) {
        app = state_app(&m->state, name);
        map_each_while (!r && app, struct service, svc, &app->services)
            r = add_service_troubles(m, svc, a);
    }
    return r;
}

int sim__summarize_outcome(struct simulation *m, struct arena *a) {
    Orlop__SimOutcome *o = m->out;
    map_each (const struct node, n, &m->state.nodes) {
        if (!n->up) continue;
        o->nodes++;
        o->nodes_used += n->n_tasks > n->n_global;
        o->running += n->n_tasks;
        o->cpu_millis += n->inventory->cpu_millis;
        o->memory_bytes += n->inventory->memory_bytes;
        o->cpu_reserved_millis += n->cpu_reserved_millis;
        o->memory_reserved_bytes += n->memory_reserved_bytes;
    }
    return add_troubles(m, a);
}

/* --- placement -------------------------------------------------------------------------------- */

static const char *state_of(const struct node *n) {
    if (!n->up) return "down";
    if (n->mode == ORLOP__NODE_MODE__NODE_DRAINING) return "draining";
    return n->mode == ORLOP__NODE_MODE__NODE_CORDONED ? "cordoned" : "up";
}

static Orlop__SimNode *describe_node(const struct node *n, struct arena *a) {
    Orlop__SimNode *d = pb_new(a, sim_node);
    if (!d) return NULL;
    d->name = n->name;
    d->state = state_of(n);
    d->cpu_millis = n->inventory->cpu_millis;
    d->memory_bytes = n->inventory->memory_bytes;
    d->services = arena_alloc(a, (n->n_tasks + 1) * sizeof *d->services);
    return d->services && state_encode_labels(a, n, &d->labels, &d->n_labels) == 0 ? d : NULL;
}

/* Tasks are visited service by service, so only the node's last entry can match. */
static int add_task(Orlop__SimNode *d, const struct task *t, struct arena *a) {
    Orlop__SimShare *s = d->n_services ? d->services[d->n_services - 1] : NULL;
    if (!s || s->service != t->service->name) {
        if (!(s = arena_alloc(a, sizeof *s))) return -ENOMEM;
        orlop__sim_share__init(s);
        s->app = t->service->app->name;
        s->service = t->service->name;
        d->services[d->n_services++] = s;
    }
    s->replicas++;
    s->cpu_reserved_millis += rule_resource_reservation(t->def).cpu_millis;
    s->memory_reserved_bytes += rule_resource_reservation(t->def).memory_bytes;
    return 0;
}

static int add_app_tasks_to_nodes(const struct app *app, const struct map *nodes, struct arena *a) {
    map_each (const struct service, svc, &app->services) {
        list_each_entry (const struct task, t, &svc->tasks, service_link) {
            if (!t->holds || !t->node || !t->node->up) continue;
            if (add_task(map_get(nodes, t->node->name), t, a) < 0) return -ENOMEM;
        }
    }
    return 0;
}

int sim__describe_cluster(const struct simulation *m, struct arena *a, Orlop__SimCluster *ret) {
    struct map nodes = {0};
    const char *name;
    void *value;
    orlop__sim_cluster__init(ret);
    ret->nodes = arena_alloc(a, (map_len(&m->state.nodes) + 1) * sizeof *ret->nodes);
    int r = ret->nodes ? 0 : -ENOMEM;
    for (size_t i = 0; !r && map_next(&m->state.nodes, &i, &name, &value);) {
        Orlop__SimNode *d = describe_node(value, a);
        r = d ? map_set(&nodes, name, d) : -ENOMEM;
        if (!r) ret->nodes[ret->n_nodes++] = d;
    }
    for (size_t i = 0; !r && map_next(&m->state.apps, &i, NULL, &value);)
        r = add_app_tasks_to_nodes(value, &nodes, a);
    map_fini(&nodes);
    return r;
}
