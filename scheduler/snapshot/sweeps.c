// SPDX-License-Identifier: Apache-2.0
#include "sweeps.h"

#include <errno.h>
#include <stdio.h>

#include "lists.h"
#include "runtime/base/clock.h"
#include "runtime/base/log.h"
#include "runtime/base/mem.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/snaps.h"
#include "scheduler/state/tenants.h"
#include "snapshot_api.pb-c.h"

enum { SWEEP_BUSY_MS = 2000, SWEEP_FAILED_MS = 600000 };

struct node_sweep {
    size_t holds;
    bool due, asked;
    int64_t not_before_ms;
    struct map begun; /* tenant -> unsigned: what it has begun here since a sweep is due */
    char node[];
};

static struct node_sweep *sweep_of(struct snapshots *x, const char *node) {
    size_t len = strlen(node) + 1;
    struct node_sweep *w = map_get(&x->sweeps, node);
    if (w) return w;
    w = mem_zalloc(sizeof *w + len);
    if (!w || map_set(&x->sweeps, node, w) < 0) sched_die("no memory");
    memcpy(w->node, node, len);
    return w;
}

static void forget_begun(struct node_sweep *w) {
    void *n;
    for (size_t i = 0; map_next(&w->begun, &i, NULL, &n);) mem_free(n);
    map_fini(&w->begun);
    w->begun = (struct map){0};
}

static void free_node_sweep(struct node_sweep *w) {
    forget_begun(w);
    mem_free(w);
}

int sweeps_admit(struct snapshots *x, const char *node, const char *app, struct err *why) {
    char tenant[TENANT_FULL_MAX];
    struct node_sweep *w = map_get(&x->sweeps, node);
    if (!tenant_len(app) || !w || !(w->due || w->asked)) return 0;
    snprintf(tenant, sizeof tenant, "%.*s", (int) tenant_len(app) - 1, app);
    const Orlop__Tenant *owner = tenants_find(&x->sched->state, tenant);
    if (!owner || !owner->disk_bytes) return 0;
    unsigned *n = map_get(&w->begun, tenant);
    if (!n && (!(n = mem_zalloc(sizeof *n)) || map_set(&w->begun, tenant, n) < 0))
        sched_die("no memory");
    if (*n == SWEEPS_BEGUN_MAX)
        return err_say(
            why, -EBUSY,
            "a node has still to clear away what earlier snapshots have left: try again");
    ++*n;
    return 0;
}

void sweeps_hold(struct snapshots *x, const char *node) {
    sweep_of(x, node)->holds++;
}

void sweeps_release(struct snapshots *x, const char *node, bool litter) {
    struct node_sweep *w = sweep_of(x, node);
    w->holds--;
    w->due |= litter;
}

/* --- what the state names -------------------------------------------------------------------- */

struct roots {
    struct arena arena;
    Orlop__NodeSweepRequest request;
    struct map tenants; /* -> their part of it */
    struct map seen;    /* "<tenant>@<tree>" */
};

static int add_root(struct roots *o, const char *app, char *tree) {
    char key[TENANT_FULL_MAX];
    if (map_get(&o->seen, tenant_beside(app, tree, key))) return 0;
    if (map_set(&o->seen, key, o) < 0) return -ENOMEM;
    key[tenant_len(app) ? tenant_len(app) - 1 : 0] = 0;
    Orlop__NodeSweepRequest__Of *of = map_get(&o->tenants, key);
    if (!of) {
        of = lists_new(&o->arena, &orlop__node_sweep_request__of__descriptor);
        if (!of || map_set(&o->tenants, key, of) < 0) return -ENOMEM;
        of->tenant = arena_strdup(&o->arena, key);
        LISTS_ADD(&o->arena, &o->request, stores, of);
    }
    LISTS_ADD(&o->arena, of, trees, tree);
    return 0;
}

static int add_roots_of_swap(struct roots *o, const Orlop__Swap *w, const char *node) {
    int r = 0;
    if (!snaps_swap_is_over(w)) o->request.swaps[o->request.n_swaps++] = w->id;
    for (size_t i = 0; !r && i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (*f->tree && (str_eq(f->node, node) || lists_has(f->from, f->n_from, node)))
            r = add_root(o, w->app, f->tree);
    }
    return r;
}

/* Also on a former disk: the agent's store may be all that is new, and the trees still there. */
static bool may_lie_on(const Orlop__SnapPart *p, const char *node) {
    size_t len = strlen(node);
    for (size_t i = 0; i < p->n_nodes; i++)
        if (strncmp(p->nodes[i], node, len) == 0 && (!p->nodes[i][len] || p->nodes[i][len] == '/'))
            return true;
    return false;
}

static int find_roots(struct roots *o, const struct state *s, const char *node) {
    const Orlop__Snap *m;
    const Orlop__Swap *w;
    o->request.swaps =
        arena_alloc(&o->arena, (snaps_count(s, "").all.swaps + 1) * sizeof *o->request.swaps);
    int r = o->request.swaps ? 0 : -ENOMEM;
    for (size_t i = 0; !r && (w = snaps_next_swap(s, &i));) r = add_roots_of_swap(o, w, node);
    for (size_t i = 0; !r && (m = snaps_next(s, &i));)
        for (size_t k = 0; !r && k < m->n_parts; k++)
            if (may_lie_on(m->parts[k], node)) r = add_root(o, m->app, m->parts[k]->tree);
    return o->arena.exhausted ? -ENOMEM : r;
}

/* --- asking ---------------------------------------------------------------------------------- */

static void sweep_again(struct node_sweep *w, int code) {
    bool passes = code == -EBUSY || code == -EAGAIN || code == -ECONNRESET || code == -ESHUTDOWN;
    if (!passes) log_warn("snapshot.sweep", "node=%s error=%d", w->node, code);
    w->due = true;
    w->not_before_ms = clock_mono_ms() + (passes ? SWEEP_BUSY_MS : SWEEP_FAILED_MS);
}

static void on_swept(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct node_sweep *w = ctx;
    (void) stream;
    w->asked = false;
    if (err->code && err->code != -ENOSYS)
        sweep_again(w, err->code);
    else
        forget_begun(w);
}

static void ask_to_sweep(struct snapshots *x, struct node_sweep *w, struct bus_conn *conn) {
    static const struct bus_stream_ops ops = {.closed = on_swept};
    struct roots o = {.request = ORLOP__NODE_SWEEP_REQUEST__INIT};
    struct bus_stream *stream;
    arena_init(&o.arena, LISTS_BUDGET_BYTES);
    int r = find_roots(&o, &x->sched->state, w->node);
    if (!r)
        r = bus_request_pb(conn, ORLOP__SNAPSHOT_METHOD__NODE_SWEEP, &o.request.base, &ops, w,
                           &stream);
    w->asked = r == 0;
    w->due = false;
    if (r < 0) sweep_again(w, r);
    map_fini(&o.tenants);
    map_fini(&o.seen);
    arena_fini(&o.arena);
}

static void mark_due(struct snapshots *x) {
    struct state *s = &x->sched->state;
    char node[TENANT_FULL_MAX];
    const char *name;
    uint64_t lead = x->sched->started_idx + x->sched->restores;
    while (snaps_take_stale(s, node)) sweep_of(x, node)->due = true;
    if (!s->snaps || x->swept_for == lead) return;
    x->swept_for = lead;
    for (size_t i = 0; map_next(&s->nodes, &i, &name, NULL);) sweep_of(x, name)->due = true;
}

void sweeps_tick(struct snapshots *x) {
    size_t begun = 0;
    void *value;
    mark_due(x);
    for (size_t i = 0; map_next(&x->sweeps, &i, NULL, &value);) {
        struct node_sweep *w = value;
        struct bus_conn *conn = agents_conn(x->sched->agents, w->node);
        if (w->holds || w->asked) continue;
        if (!w->due || !state_node(&x->sched->state, w->node))
            free_node_sweep(map_del(&x->sweeps, w->node));
        else if (conn && clock_mono_ms() >= w->not_before_ms && begun++ < SWEEPS_A_SECOND)
            ask_to_sweep(x, w, conn);
    }
}

void sweeps_fini(struct snapshots *x) {
    void *w;
    for (size_t i = 0; map_next(&x->sweeps, &i, NULL, &w);) free_node_sweep(w);
    map_fini(&x->sweeps);
}
