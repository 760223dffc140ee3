// SPDX-License-Identifier: Apache-2.0
/* Each node has a session that gets a delta after every command. What it accumulates must equal a full view, and must
 * have what the node's tasks and the cluster's published ports need. */
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/endpoints.h"
#include "scenario_int.h"
#include "scheduler/session/view.h"
#include "scheduler/state/rules.h"

struct node_session {
    struct view_sent sent;
    uint64_t inc, sent_idx, checked_idx;
    struct arena arena;    /* all messages that it has received */
    struct index networks; /* ID -> ViewNetwork */
    struct index services; /* view ID -> ViewService, with all its endpoints */
    unsigned n_updates;    /* since the last `updates` command */
};

static struct node_session *session_new(void) {
    struct node_session *x = mem_zalloc(sizeof *x);
    ensure(x);
    arena_init(&x->arena, SIZE_MAX / 2);
    return x;
}

static void session_free(struct node_session *x) {
    view_sent_fini(&x->sent);
    arena_fini(&x->arena);
    index_fini(&x->networks);
    index_fini(&x->services);
    mem_free(x);
}

/* In the order of agent/store/tables.c. */
static void receive(struct node_session *x, const Orlop__Wanted *w) {
    if (w->full) {
        index_fini(&x->networks);
        index_fini(&x->services);
    }
    for (size_t i = 0; i < w->n_networks_gone; i++) index_del(&x->networks, w->networks_gone[i]);
    for (size_t i = 0; i < w->n_services_gone; i++) index_del(&x->services, w->services_gone[i]);
    for (size_t i = 0; i < w->n_networks; i++)
        ensure(index_set(&x->networks, w->networks[i]->id, w->networks[i]) == 0);
    for (size_t i = 0; i < w->n_services; i++) {
        const Orlop__ViewService *old = index_get(&x->services, w->services[i]->id);
        Orlop__ViewService *whole = arena_alloc(&x->arena, sizeof *whole);
        ensure(whole && (old || !w->services[i]->keeps_endpoints));
        ensure(endpoints_apply_changes(old, w->services[i], &x->arena, whole) == 0);
        ensure(index_set(&x->services, whole->id, whole) == 0);
    }
}

static void push(struct node_session *x, const struct node *n, struct view_shared *shared) {
    const struct state *s = n->state;
    const bool is_stale = x->checked_idx < s->tombs_since;
    const struct view_request r = {.s = s,
                                   .node = n,
                                   .full = !x->sent_idx || x->inc != s->inc || is_stale,
                                   .from = x->sent_idx,
                                   .checked = x->checked_idx,
                                   .sent = &x->sent,
                                   .shared = shared};
    struct list parts;
    bool any = false;
    list_init(&parts);
    if (r.full || view_news(s, n, x->checked_idx) != VIEW_NEWS_NONE)
        ensure(view_build(&r, &parts, &any) == 0);

    list_each_entry (const struct view_part, p, &parts, link) {
        const Orlop__AgentDown *m =
            arena_unpack(&x->arena, &orlop__agent_down__descriptor, p->data, p->len);
        ensure(m);
        receive(x, m->wanted);
    }
    view_free_parts(&parts);
    x->inc = s->inc;
    x->checked_idx = s->applied_idx;
    if (any) x->sent_idx = s->applied_idx;
    x->n_updates += any;
}

/* --- invariants ------------------------------------------------------------------------------ */

static size_t count_serving(const Orlop__ViewService *svc) {
    size_t n = 0;
    for (size_t i = 0; i < svc->n_endpoints; i++)
        n += svc->endpoints[i]->serving && !svc->endpoints[i]->leaving;
    return n;
}

static void expect_equal_to_full_view(const struct node_session *x, const struct node *n) {
    struct view_shared shared = {0};
    struct node_session *full = session_new();
    const Orlop__ViewNetwork *network;
    const Orlop__ViewService *svc;
    push(full, n, &shared);

    ensure(x->networks.n == full->networks.n && x->services.n == full->services.n);
    for (size_t i = 0; (network = index_next(&full->networks, &i));)
        ensure(index_get(&x->networks, network->id));
    for (size_t i = 0; (svc = index_next(&full->services, &i));) {
        const Orlop__ViewService *has = index_get(&x->services, svc->id);
        ensure(has && count_serving(has) == count_serving(svc));
        ensure(index_get(&x->networks, svc->network));
    }
    session_free(full);
    view_shared_fini(&shared);
}

static void expect_service(const struct node_session *x, const struct service *svc) {
    for (size_t i = 0; i < svc->n_vips; i++)
        ensure(index_get(&x->services, state_view_id(svc, svc->vips[i].network)));
}

static void expect_what_task_needs(const struct node_session *x, const struct task *t) {
    void *svc;
    for (size_t i = 0; i < t->n_addresses; i++)
        ensure(index_get(&x->networks, t->addresses[i].network));
    for (size_t i = 0; map_next(&t->service->app->services, &i, NULL, &svc);)
        expect_service(x, svc);
}

static void expect_what_node_needs(const struct node_session *x, const struct node *n) {
    list_each_entry (const struct task, t, &n->tasks, node_link)
        if (t->holds) expect_what_task_needs(x, t);
    list_each_entry (const struct service, svc, &n->state->services_changed, changed) {
        const struct spec_service *wanted = rule_wanted(svc);
        bool needed = wanted && wanted->def->n_ports;
        for (size_t i = 0; i < svc->n_vips; i++)
            if (needed || index_get(&x->networks, svc->vips[i].network))
                ensure(index_get(&x->services, state_view_id(svc, svc->vips[i].network)));
    }
}

/* --- entry points ---------------------------------------------------------------------------- */

static bool is_connected(const struct node *n) {
    return n && n->up;
}

void scenario__close_session(struct scenario *sc, const char *node) {
    struct node_session *x = map_del(&sc->sessions, node);
    if (x) session_free(x);
}

void scenario__push_views(struct scenario *sc) {
    const char *name;
    void *value;
    if (sc->views_inc != sc->s.inc) view_shared_fini(&sc->views);
    sc->views_inc = sc->s.inc;
    for (size_t i = 0; map_next(&sc->sessions, &i, &name, NULL);)
        if (!is_connected(state_node(&sc->s, name))) scenario__close_session(sc, name);

    for (size_t i = 0; map_next(&sc->s.nodes, &i, &name, &value);) {
        if (!is_connected(value)) continue;
        struct node_session *x = map_get(&sc->sessions, name);
        if (!x) ensure(map_set(&sc->sessions, name, x = session_new()) == 0);
        if (x->checked_idx == sc->s.applied_idx) continue;
        push(x, value, &sc->views);
        expect_equal_to_full_view(x, value);
        expect_what_node_needs(x, value);
    }
}

void scenario__updates(struct scenario *sc) {
    const char *name;
    void *value;
    for (size_t i = 0; map_next(&sc->sessions, &i, &name, &value);) {
        struct node_session *x = value;
        buf_printf(sc->out, "  %s: %u updates; has %zu services in", name, x->n_updates,
                   x->services.n);
        list_each_entry (const struct network, n, &sc->s.networks_changed, changed)
            if (index_get(&x->networks, n->id)) buf_printf(sc->out, " %s", n->name);
        buf_puts(sc->out, x->networks.n ? "\n" : " no network\n");
        x->n_updates = 0;
    }
}

void scenario__close_sessions(struct scenario *sc) {
    void *value;
    for (size_t i = 0; map_next(&sc->sessions, &i, NULL, &value);) session_free(value);
    map_fini(&sc->sessions);
    view_shared_fini(&sc->views);
}
