// SPDX-License-Identifier: Apache-2.0
#include "quota_nodes.h"

#include <errno.h>

#include "proto/base/str.h"
#include "proto/model/check_bounds.h"
#include "rules.h"
#include "scheduler/state/placement/rules_place.h"

enum {
    TASK_BYTES = 192, /* per task, excluding its definition: IDs, addresses, orders */
    WAY_BYTES = 80,   /* per replica and network: its endpoint and route */
    /* Minimum charge per task, which bounds the tasks on a node so that their statuses fit in one
     * Report. */
    TASK_LEAST_BYTES = 5 << 10,
};
static_assert(RULE_SPEC_BYTES / TASK_LEAST_BYTES < CHECK_REPORT_TASKS_MAX, "a Report takes them");

struct told {
    uint64_t view, tasks;
};

static void add_sizes(struct told *to, const struct told *more) {
    to->view += more->view;
    to->tasks += more->tasks;
}

static uint64_t bytes_of_logins(const Orlop__Service *def, Orlop__RegistryLogin *const *v, size_t n,
                                Orlop__RegistryLogin *const *newer, size_t n_newer) {
    uint64_t bytes = 0;
    for (uint64_t left = credentials_needed_mask(v, n, def), i = 0; left; left >>= 1, i++)
        if (left & 1 && !credentials_find(newer, n_newer, v[i]->registry))
            bytes += protobuf_c_message_get_packed_size(&v[i]->base);
    return bytes;
}

/* The size of the registry logins that a task of DEF gets once Q is applied. */
static uint64_t login_bytes_for_task(const struct quota_nodes *q, const Orlop__Service *def) {
    uint64_t bytes = bytes_of_logins(def, q->logins, q->n_logins, NULL, 0);
    if (!q->app) return bytes;
    return bytes + bytes_of_logins(def, q->app->logins.v, q->app->logins.n, q->logins, q->n_logins);
}

/* Uses the replica count of WANTED and the sizes of SVC. */
static struct told size_with_replicas_of(const struct state *s, const struct quota_nodes *q,
                                         const struct spec_service *wanted,
                                         const struct spec_service *svc) {
    uint64_t n = wanted->def->replicas;
    if (!n) return (struct told){.view = svc->view_bytes};
    if (spec_is_global(wanted)) n = map_len(&s->nodes);
    return (struct told){
        .view = svc->view_bytes + n * svc->def->n_networks * WAY_BYTES,
        .tasks = n * (svc->task_bytes + login_bytes_for_task(q, svc->def) + TASK_BYTES),
    };
}

static struct told service_size(const struct state *s, const struct quota_nodes *q,
                                const struct spec_service *svc) {
    const struct spec_service *back =
        q->app && *q->spec->app->tenant
            ? rule_reverted_def(map_get(&q->app->services, svc->def->name))
            : NULL;
    struct told most = size_with_replicas_of(s, q, svc, svc),
                then = back ? size_with_replicas_of(s, q, svc, back) : most;
    if (then.view > most.view) most.view = then.view;
    if (then.tasks > most.tasks) most.tasks = then.tasks;
    return most;
}

static struct told sum_spec(const struct state *s, const struct quota_nodes *q) {
    struct told sum = {0};
    for (size_t i = 0; i < q->spec->app->n_services; i++) {
        const struct spec_service *svc = &q->spec->services[i];
        if (q->oneoff && !str_eq(svc->def->name, q->oneoff)) continue;
        struct told one = service_size(s, q, svc);
        add_sizes(&sum, &one);
    }
    return sum;
}

static struct told sum_oneoffs(const struct state *s, const struct app *a) {
    struct told sum = {0};
    map_each (const struct service, svc, &a->services) {
        if (!svc->oneoff) continue;
        const struct quota_nodes q = {.app = a, .spec = svc->oneoff, .oneoff = svc->name};
        struct told one = sum_spec(s, &q);
        add_sizes(&sum, &one);
    }
    return sum;
}

static int task_bytes_limit_error(uint64_t bytes, uint64_t most, const char *whose,
                                  struct err *why) {
    return err_say(
        why, *whose ? -EDQUOT : -ENOSPC,
        "there is no room for it on the nodes: the definitions of all containers%s%s, with their "
        "secrets and configs, would take %lu MiB of %lu: use fewer replicas or smaller definitions",
        *whose ? " of tenant " : "", whose, (unsigned long) (bytes >> 20),
        (unsigned long) (most >> 20));
}

static int network_view_limit_error(uint64_t bytes, uint64_t most, const char *whose,
                                    struct err *why) {
    return err_say(
        why, *whose ? -EDQUOT : -ENOSPC,
        "there is no room for it on the nodes: the names, links and addresses of all services%s%s "
        "would take %lu MiB of %lu on each node: use fewer replicas, networks, aliases or links",
        *whose ? " of tenant " : "", whose, (unsigned long) (bytes >> 20),
        (unsigned long) (most >> 20));
}

/* The limit is PART quarters of the capacity. WHOSE is a tenant, or "" for the whole cluster. */
static int check_limits(const struct state *s, const struct told *sum, unsigned part,
                        const char *whose, struct err *why) {
    uint64_t nodes = map_len(&s->nodes) ? map_len(&s->nodes) : 1;
    uint64_t tasks = nodes * LIMIT_NODE_TASKS_BYTES / 4 * part, view = LIMIT_VIEW_BYTES / 4 * part;
    if (sum->tasks > tasks) return task_bytes_limit_error(sum->tasks, tasks, whose, why);
    if (sum->view > view) return network_view_limit_error(sum->view, view, whose, why);
    return 0;
}

static struct told sum_app(const struct app *a) {
    const struct quota_nodes present = {.app = a, .spec = a->spec};
    struct told is = sum_spec(a->state, &present), oneoffs = sum_oneoffs(a->state, a);
    add_sizes(&is, &oneoffs);
    return is;
}

void quota_nodes_total_bytes(const struct state *s, uint64_t *ret_view, uint64_t *ret_tasks) {
    struct told all = {0};
    void *value;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        const struct told one = sum_app(value);
        add_sizes(&all, &one);
    }
    *ret_view = all.view;
    *ret_tasks = all.tasks;
}

/* Updates the cached upper bound. A tenant's app invalidates it, because its size also changes when
 * an update rolls back. */
void quota_nodes_add_to_cached_total(const struct app *a) {
    struct derived_most *m = &a->state->derived.most;
    m->has_told &= !*a->spec->app->tenant && m->nodes == map_len(&a->state->nodes);
    if (!m->has_told) return;
    const struct told more = sum_app(a);
    m->view += more.view;
    m->tasks += more.tasks;
}

static bool is_far_from_full(const struct state *s, struct told next) {
    struct derived_most *m = (struct derived_most *) (uintptr_t) &s->derived.most;
    if (map_len(&s->tenants)) return false;
    if (!m->has_told || m->nodes != map_len(&s->nodes))
        quota_nodes_total_bytes(s, &m->view, &m->tasks);
    m->nodes = map_len(&s->nodes);
    add_sizes(&next, &(struct told){m->view, m->tasks});
    m->has_told = check_limits(s, &next, 4, "", NULL) == 0; /* else recount next time */
    return m->has_told;
}

/* NEXT replaces the usage of Q's app or, for a one-off, adds to it. */
static int check_cluster_total(const struct state *s, const struct quota_nodes *q, struct told next,
                               struct err *why) {
    const char *tenant = q->spec->app->tenant;
    struct told own = next, all = next;
    if (!*tenant && is_far_from_full(s, next)) return 0;
    map_each (const struct app, a, &s->apps) {
        const struct quota_nodes present = {.app = a, .spec = a->spec};
        struct told is = sum_spec(s, &present), oneoffs = sum_oneoffs(s, a);
        if (a == q->app && !q->oneoff) {
            if (next.view <= is.view && next.tasks <= is.tasks) return 0;
            is = (struct told){0};
        }
        add_sizes(&is, &oneoffs);
        add_sizes(&all, &is);
        if (str_eq(a->spec->app->tenant, tenant)) add_sizes(&own, &is);
    }
    int r = *tenant ? check_limits(s, &own, 2, tenant, why) : 0;
    return r ? r : check_limits(s, &all, *tenant ? 3 : 4, "", why);
}

/* --- on one node ----------------------------------------------------------------------------- */

static void add_task_bytes(struct quota_spec_bytes *to, const struct app *app, const struct app *of,
                           uint64_t bytes) {
    bytes = bytes + TASK_BYTES > TASK_LEAST_BYTES ? bytes + TASK_BYTES : TASK_LEAST_BYTES;
    to->tenants += bytes;
    if (tenant_eq(&app->owner, &of->owner)) to->own += bytes;
}

/* Cached, because it parses each image name and a service can be on thousands of nodes. */
static uint64_t cached_login_bytes(const struct quota_nodes *q, const struct spec_service *def,
                                   struct index *known) {
    if (!q->n_logins && !q->app->logins.n) return 0;
    uintptr_t more = known ? (uintptr_t) index_get(known, (uintptr_t) def) : 0;
    if (more) return more - 1;
    more = login_bytes_for_task(q, def->def) + 1;
    if (known) (void) index_set(known, (uintptr_t) def, (void *) more);
    return more - 1;
}

static uint64_t task_bytes_under_def(const struct task *t, const struct spec_service *def) {
    return !def ? 0 : rule_final(t) ? def->ended_bytes : def->task_bytes;
}

/* Usage on N once Q is applied. A task that Q may update in place counts with the larger of its two
 * definitions. */
static struct quota_spec_bytes node_spec_bytes(const struct node *n, const struct quota_nodes *q,
                                               struct index *logins) {
    struct quota_spec_bytes told = {0};
    list_each_entry (const struct task, t, &n->tasks, node_link) {
        const struct quota_nodes present = {.app = t->service->app};
        if (!present.app->owner.set || rule_forgotten(t)) continue;
        bool along = q->takes_along && present.app == q->app;
        uint64_t bytes = task_bytes_under_def(t, t->def);
        uint64_t then = along ? task_bytes_under_def(t, spec_find(q->spec, t->service->name)) : 0;
        if (then > bytes) bytes = then;
        bytes += cached_login_bytes(present.app == q->app ? q : &present, t->def, logins);
        add_task_bytes(&told, q->app, present.app, bytes);
    }
    return told;
}

struct quota_spec_bytes quota_nodes_spec_bytes(const struct node *n, const struct app *app,
                                               struct index *logins) {
    return node_spec_bytes(n, &(struct quota_nodes){.app = app}, logins);
}

void quota_nodes_add(struct quota_spec_bytes *to, const struct app *app, const struct app *of,
                     const struct spec_service *def, struct index *logins) {
    if (!of->owner.set) return;
    add_task_bytes(to, app, of,
                   def->task_bytes +
                       cached_login_bytes(&(struct quota_nodes){.app = of}, def, logins));
}

bool quota_nodes_has_room(struct quota_spec_bytes told) {
    return told.own <= RULE_SPEC_BYTES / 2 && told.tenants <= RULE_SPEC_BYTES / 4 * 3;
}

static int refuse_on_node(const char *what, const struct app *a, struct err *why) {
    return err_say(
        why, -EDQUOT,
        "a node has no room for the %s that each container of app %s would get: use fewer replicas",
        what, tenant_bare(a->name));
}

static int check_node_spec_bytes(const struct node *n, const struct quota_nodes *q,
                                 struct index *before, struct index *after, struct err *why) {
    const struct quota_spec_bytes then = node_spec_bytes(n, q, after);
    if (quota_nodes_has_room(then) || then.own <= quota_nodes_spec_bytes(n, q->app, before).own)
        return 0;
    return refuse_on_node(q->takes_along ? "definition" : "logins", q->app, why);
}

/* Assigned tasks are not placed again, so their nodes must be checked here. */
static int check_nodes_of_assigned_tasks(const struct quota_nodes *q, struct err *why) {
    struct index seen = {0}, before = {0}, after = {0};
    void *svc;
    int r = 0;
    for (size_t i = 0; map_next(&q->app->services, &i, NULL, &svc);)
        list_each (it, &((const struct service *) svc)->tasks) {
            struct node *n = list_entry(it, struct task, service_link)->node;
            if (r < 0 || !n || index_get(&seen, n->number)) continue;
            r = index_set(&seen, n->number, n);
            if (!r) r = check_node_spec_bytes(n, q, &before, &after, why);
        }
    index_fini(&seen);
    index_fini(&before);
    index_fini(&after);
    return r;
}

int quota_nodes_check_assignment(const struct task *t, const struct node *n, struct err *why) {
    const struct app *a = t->service->app;
    if (!a->owner.set || n->state->rules < RULES_SHARES_HOLD) return 0;
    struct quota_spec_bytes told = quota_nodes_spec_bytes(n, a, NULL);
    quota_nodes_add(&told, a, a, t->def, NULL);
    return quota_nodes_has_room(told) ? 0 : refuse_on_node("definition", a, why);
}

void quota_tally_fini(struct quota_tally *y) {
    if (!y->of) return;
    index_fini(&y->nodes);
    index_fini(&y->logins);
    arena_fini(&y->arena);
    *y = (struct quota_tally){0};
}

int quota_tally_check_and_add(struct quota_tally *y, const struct task *t, const struct node *n,
                              struct err *why) {
    const struct app *a = t->service->app;
    if (!a->owner.set || n->state->rules < RULES_SHARES_HOLD) return 0;
    if (!y->of || !tenant_eq(&y->of->owner, &a->owner)) {
        quota_tally_fini(y);
        arena_init(&y->arena, SIZE_MAX / 2);
        y->of = a;
    }
    struct quota_spec_bytes *told = index_get(&y->nodes, n->number);
    if (!told) {
        told = arena_alloc(&y->arena, sizeof *told);
        if (!told || index_set(&y->nodes, n->number, told) < 0) return -ENOMEM;
        *told = quota_nodes_spec_bytes(n, a, &y->logins);
    }
    struct quota_spec_bytes then = *told;
    quota_nodes_add(&then, a, a, t->def, &y->logins);
    if (!quota_nodes_has_room(then)) return refuse_on_node("definition", a, why);
    *told = then;
    return 0;
}

/* --- a change -------------------------------------------------------------------------------- */

/* A task must fit in one message to its node. A tenant's limit leaves room for later registry
 * logins and for the rest of that message. */
static int check_task_sizes(const struct quota_nodes *q, struct err *why) {
    size_t most = *q->spec->app->tenant ? QUOTA_TASK_BYTES : CHECK_TASK_CONTENT_BYTES;
    for (size_t i = 0; i < q->spec->app->n_services; i++) {
        const struct spec_service *svc = &q->spec->services[i];
        if (q->oneoff ? !str_eq(svc->def->name, q->oneoff) : !svc->def->replicas) continue;
        if (svc->task_bytes <= most) continue;
        return err_say(why, -EINVAL,
                       "service %s: the container definition, with its labels, volumes, secrets "
                       "and configs, would take %zu KiB; at most %zu",
                       svc->def->oneoff ? svc->def->oneoff->service : svc->def->name,
                       svc->task_bytes >> 10, most >> 10);
    }
    return 0;
}

int quota_nodes_check(const struct state *s, const struct quota_nodes *q, struct err *why) {
    int r = check_task_sizes(q, why);
    if (!r) r = check_cluster_total(s, q, sum_spec(s, q), why);
    bool reaches_tasks = q->app && (q->n_logins || q->takes_along);
    return !r && reaches_tasks && q->app->owner.set ? check_nodes_of_assigned_tasks(q, why) : r;
}

int quota_nodes_check_rollback(const struct service *svc, struct err *why) {
    const struct state *s = svc->app->state;
    const struct quota_nodes q = {.app = svc->app, .spec = svc->app->spec};
    const struct spec_service *wanted = spec_find(q.spec, svc->name);
    struct told next = sum_spec(s, &q), is = service_size(s, &q, wanted);
    struct told then = size_with_replicas_of(s, &q, wanted, spec_find(svc->update.good, svc->name));
    if (then.view > is.view) next.view += then.view - is.view;
    if (then.tasks > is.tasks) next.tasks += then.tasks - is.tasks;
    return check_cluster_total(s, &q, next, why);
}
