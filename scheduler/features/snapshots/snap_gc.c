// SPDX-License-Identifier: Apache-2.0
#include "snap_gc.h"

#include <errno.h>
#include <openssl/crypto.h>
#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/codec/list_limit.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/policy.h"
#include "snapshot_api.pb-c.h"

enum { SWEEP_BUSY_MS = 2000, SWEEP_FAILED_MS = 600000 };

/* A node reads every tree that it keeps, so after a long sweep it rests this many times as long. */
enum { SWEEP_LONG_MS = 10000, SWEEP_REST_FACTOR = 4 };

/* Stores are batched up to SWEEP_REQUEST_BYTES. A larger one is sent alone, and above SWEEP_TEXT_BYTES with binary
 * digests. */
enum {
    SWEEP_REQUEST_BYTES = BUS_FRAME_MAX / 2,
    SWEEP_TEXT_BYTES = LIST_LIMIT_BYTES,
    SWEEP_ANSWER_BYTES = 1 << 20,
    TREE_DIGEST_BYTES = SNAPS_DIGEST_MAX / 2,
};

/* Each tenant has its own store on a node, so its activity cannot block garbage collection for
 * other tenants. */
struct store_sweep {
    size_t holds;
    bool left_out;  /* the last sweep skipped it because of a hold */
    bool asked;     /* included in the last request */
    bool had_turn;  /* included in some request of this sweep */
    unsigned begun; /* operations admitted while a sweep was pending */
};

struct node_sweep {
    size_t holds; /* of all stores */
    struct node_call *call;
    bool due;
    bool goes_on;                   /* the sweep needs another request */
    int64_t sent_ms, not_before_ms; /* monotonic */
    struct map stores;              /* tenant -> struct store_sweep */
    char node[];
};

static struct node_sweep *get_or_add_node_sweep(struct snapshots *x, const char *node) {
    size_t len = strlen(node) + 1;
    struct node_sweep *w = map_get(&x->sweeps, node);
    if (w) return w;
    w = mem_zalloc(sizeof *w + len);
    if (!w || map_set(&x->sweeps, node, w) < 0) sched_die("out of memory");
    memcpy(w->node, node, len);
    return w;
}

static struct store_sweep *get_or_add_tenant_sweep(struct node_sweep *w, const char *tenant) {
    struct store_sweep *t = map_get(&w->stores, tenant);
    if (!t && (!(t = mem_zalloc(sizeof *t)) || map_set(&w->stores, tenant, t) < 0))
        sched_die("out of memory");
    return t;
}

static struct store_sweep *get_or_add_sweep_for_app(struct node_sweep *w, const char *app) {
    const struct tenant_id tenant = tenant_of(app);
    return get_or_add_tenant_sweep(w, tenant.name);
}

static void free_node_sweep(struct node_sweep *w) {
    void *t;
    for (size_t i = 0; map_next(&w->stores, &i, NULL, &t);) mem_free(t);
    map_fini(&w->stores);
    mem_free(w);
}

int snap_gc_admit_operation(struct snapshots *x, const char *node, const char *app,
                            struct err *why) {
    const struct tenant_id tenant = tenant_of(app);
    struct node_sweep *w = map_get(&x->sweeps, node);
    const Orlop__Tenant *owner = state_tenant(&x->sched->state, tenant.name);
    if (!w || !owner || !owner->disk_bytes) return 0;
    struct store_sweep *t = get_or_add_sweep_for_app(w, app);
    if (!w->due && !w->call && !w->goes_on && !t->left_out) return 0;
    if (t->begun == SNAP_GC_BEGUN_MAX)
        return err_say(why, -EBUSY, "a node is still cleaning up after earlier snapshots; retry");
    t->begun++;
    return 0;
}

bool snap_gc_is_delayed(struct snapshots *x, const char *node, const char *app) {
    struct node_sweep *w = map_get(&x->sweeps, node);
    return w && get_or_add_sweep_for_app(w, app)->left_out;
}

void snap_gc_hold(struct snapshots *x, const char *node, const char *app) {
    struct node_sweep *w = get_or_add_node_sweep(x, node);
    w->holds++;
    get_or_add_sweep_for_app(w, app)->holds++;
}

void snap_gc_release(struct snapshots *x, const char *node, const char *app, bool litter) {
    struct node_sweep *w = get_or_add_node_sweep(x, node);
    struct store_sweep *t = get_or_add_sweep_for_app(w, app);
    w->holds--;
    t->holds--;
    w->due |= litter || (t->left_out && !t->holds);
}

/* --- garbage collection roots ----------------------------------------------------------------- */

struct roots {
    struct arena arena;
    Orlop__NodeSweepRequest request;
    struct map tenants; /* tenant -> its entry in `request` */
    struct map seen;    /* "<tenant>@<tree>" */
};

static int add_root(struct roots *o, const char *app, const char *tree) {
    char key[TENANT_FULL_MAX];
    if (map_get(&o->seen, tenant_beside(app, tree, key))) return 0;
    if (map_set(&o->seen, key, o) < 0) return -ENOMEM;
    const struct tenant_id tenant = tenant_of(app);
    Orlop__NodeSweepRequest__Of *of = map_get(&o->tenants, tenant.name);
    if (!of) {
        of = pb_new_untyped(&o->arena, &orlop__node_sweep_request__of__descriptor);
        if (!of || map_set(&o->tenants, tenant.name, of) < 0) return -ENOMEM;
        of->tenant = arena_strdup(&o->arena, tenant.name);
        PB_LIST_ADD(&o->arena, &o->request, stores, of);
    }
    PB_LIST_ADD(&o->arena, of, trees, tree);
    return 0;
}

static int add_roots_of_swap(struct roots *o, const Orlop__Swap *w, const char *node) {
    int r = 0;
    if (!snaps_swap_is_over(w)) o->request.swaps[o->request.n_swaps++] = w->id;
    for (size_t i = 0; !r && i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (*f->tree && (str_eq(f->node, node) || pb_list_has(f->from, f->n_from, node)))
            r = add_root(o, w->app, f->tree);
    }
    return r;
}

/* The primary keeps the trees too, as the base of the next incremental copy. */
static int add_roots_of_standby(struct roots *o, const Orlop__Standby *m, const char *node) {
    const Orlop__StandbyCopy *const copies[] = {m->ready, m->spare};
    int r = 0;
    if (!str_eq(m->node, node) && !str_eq(m->primary, node)) return 0;
    for (size_t i = 0; i < array_len(copies); i++) {
        o->request.swaps[o->request.n_swaps++] = copies[i]->swap;
        for (size_t k = 0; !r && k < copies[i]->n_parts; k++)
            r = add_root(o, m->app, copies[i]->parts[k]->tree);
    }
    return r;
}

/* Former disks of NODE count too: the trees may have survived a reset of the agent's store. */
static bool may_be_stored_on(const Orlop__SnapPart *p, const char *node) {
    size_t len = strlen(node);
    for (size_t i = 0; i < p->n_nodes; i++)
        if (strncmp(p->nodes[i], node, len) == 0 && (!p->nodes[i][len] || p->nodes[i][len] == '/'))
            return true;
    return false;
}

static int find_roots(struct roots *o, const struct state *s, const char *node) {
    const Orlop__Snap *m;
    const Orlop__Swap *w;
    const Orlop__Standby *standby;
    const size_t n_swaps = snaps_sum_usage(s, "").all.swaps + 2 * snaps_count_standbys(s);
    o->request.swaps = arena_alloc(&o->arena, (n_swaps + 1) * sizeof *o->request.swaps);
    int r = o->request.swaps ? 0 : -ENOMEM;
    for (size_t i = 0; !r && (w = snaps_next_swap(s, &i));) r = add_roots_of_swap(o, w, node);
    for (size_t i = 0; !r && (standby = snaps_next_standby(s, &i));)
        r = add_roots_of_standby(o, standby, node);
    for (size_t i = 0; !r && (m = snaps_next(s, &i));)
        for (size_t k = 0; !r && k < m->n_parts; k++)
            if (may_be_stored_on(m->parts[k], node)) r = add_root(o, m->app, m->parts[k]->tree);
    return o->arena.exhausted ? -ENOMEM : r;
}

/* --- sweep requests --------------------------------------------------------------------------- */

static void schedule_retry(struct node_sweep *w, int code) {
    bool passes = code == -EBUSY || code == -EAGAIN || code == -ECONNRESET || code == -ESHUTDOWN;
    if (!passes) log_warn("snapshot.sweep", "node=%s error=%d", w->node, code);
    w->due = true;
    w->not_before_ms = clock_mono_ms() + (passes ? SWEEP_BUSY_MS : SWEEP_FAILED_MS);
}

static void on_sweep_response(void *ctx, struct node_call *, const void *message) {
    const Orlop__NodeSweepAnswer *m = message;
    struct node_sweep *w = ctx;
    const char *tenant;
    void *value;
    for (size_t i = 0; m && map_next(&w->stores, &i, &tenant, &value);) {
        struct store_sweep *t = value;
        if (t->asked && !pb_list_has(m->unswept, m->n_unswept, tenant)) t->begun = 0;
    }
}

static void on_swept(void *ctx, const struct node_call *, const struct err *err) {
    struct node_sweep *w = ctx;
    const int64_t now_ms = clock_mono_ms(), took_ms = now_ms - w->sent_ms;
    if (err->code) schedule_retry(w, err->code);

    const int64_t rested_ms = now_ms + SWEEP_REST_FACTOR * took_ms;
    if (took_ms >= SWEEP_LONG_MS && !w->goes_on && rested_ms > w->not_before_ms)
        w->not_before_ms = rested_ms;
}

static void skip_held_stores(struct roots *o, struct node_sweep *w) {
    const char *tenant;
    void *value;
    for (size_t i = 0; map_next(&w->stores, &i, &tenant, &value);) {
        struct store_sweep *t = value;
        t->left_out = t->holds > 0;
        t->asked = !t->left_out;
        t->had_turn &= w->goes_on;
        if (t->left_out) PB_LIST_ADD_WORD(&o->arena, &o->request, busy, tenant);
    }
}

/* The stores may not all fit in one message. The rest are marked busy so that the node skips
 * them. */
static int select_stores_for_request(struct roots *o, struct node_sweep *w) {
    Orlop__NodeSweepRequest *q = &o->request;
    size_t had = q->n_stores, bytes = 0;
    q->n_stores = 0;
    w->goes_on = false;
    for (size_t i = 0; i < had; i++) {
        struct store_sweep *t = get_or_add_tenant_sweep(w, q->stores[i]->tenant);
        size_t more = protobuf_c_message_get_packed_size(&q->stores[i]->base);
        bool wants = !t->left_out && !t->had_turn;
        t->asked = wants && (!bytes || bytes + more <= SWEEP_REQUEST_BYTES);
        t->had_turn |= t->asked;
        w->goes_on |= wants && !t->asked;
        if (t->asked) {
            q->stores[q->n_stores++] = q->stores[i];
            bytes += more;
        } else {
            PB_LIST_ADD_WORD(&o->arena, q, busy, q->stores[i]->tenant);
        }
    }
    return o->arena.exhausted ? -ENOMEM : 0;
}

/* Moves the request's only store to `large_store` if it does not fit as text. */
static int pack_large_store(struct roots *o) {
    Orlop__NodeSweepRequest *q = &o->request;
    if (q->n_stores != 1 ||
        protobuf_c_message_get_packed_size(&q->stores[0]->base) <= SWEEP_TEXT_BYTES)
        return 0;

    const Orlop__NodeSweepRequest__Of *of = q->stores[0];
    uint8_t *digests = arena_alloc(&o->arena, of->n_trees * TREE_DIGEST_BYTES);
    q->large_store = pb_new_untyped(&o->arena, &orlop__node_sweep_request__large_store__descriptor);
    if (!digests || !q->large_store) return -ENOMEM;
    for (size_t i = 0; i < of->n_trees; i++)
        if (!OPENSSL_hexstr2buf_ex(digests + i * TREE_DIGEST_BYTES, TREE_DIGEST_BYTES, NULL,
                                   of->trees[i], '\0'))
            return -EINVAL;

    q->large_store->tenant = of->tenant;
    q->large_store->trees = (ProtobufCBinaryData){of->n_trees * TREE_DIGEST_BYTES, digests};
    q->n_stores = 0;
    PB_LIST_ADD_WORD(&o->arena, q, busy, of->tenant);
    return o->arena.exhausted ? -ENOMEM : 0;
}

static void send_sweep_request(struct snapshots *x, struct node_sweep *w) {
    static const struct node_call_ops ops = {.type = &orlop__node_sweep_answer__descriptor,
                                             .decode_bytes = SWEEP_ANSWER_BYTES,
                                             .response = on_sweep_response,
                                             .done = on_swept};
    struct roots o = {.request = ORLOP__NODE_SWEEP_REQUEST__INIT};
    arena_init(&o.arena, PB_LIST_BUDGET_BYTES);
    if (!w->goes_on) w->due = false;
    skip_held_stores(&o, w);
    int r = find_roots(&o, &x->sched->state, w->node);
    if (!r) r = select_stores_for_request(&o, w);
    if (!r) r = pack_large_store(&o);
    w->sent_ms = clock_mono_ms();
    if (!r)
        r = node_call_start(x->sched, w->node, ORLOP__SNAPSHOT_METHOD__NODE_SWEEP, &o.request.base,
                            &ops, w, &w->call);
    if (r < 0) schedule_retry(w, r);
    map_fini(&o.tenants);
    map_fini(&o.seen);
    arena_fini(&o.arena);
}

static void flag_nodes_needing_gc(struct snapshots *x) {
    struct state *s = &x->sched->state;
    char node[TENANT_FULL_MAX];
    const char *name;
    uint64_t lead = x->sched->started_idx + x->sched->restores;
    while (snaps_pop_node_needing_gc(s, node)) get_or_add_node_sweep(x, node)->due = true;
    if (!s->snaps || x->swept_for == lead) return;
    x->swept_for = lead;
    for (size_t i = 0; map_next(&s->nodes, &i, &name, NULL);)
        get_or_add_node_sweep(x, name)->due = true;
}

void snap_gc_tick(struct snapshots *x) {
    size_t begun = 0;
    flag_nodes_needing_gc(x);
    map_each (struct node_sweep, w, &x->sweeps) {
        struct bus_conn *conn = agents_conn(x->sched->agents, w->node);
        bool is_due = (w->due || w->goes_on) && state_node(&x->sched->state, w->node);
        const bool rests = clock_mono_ms() < w->not_before_ms;
        if (w->call || rests || (w->holds && !is_due)) continue;
        if (!is_due)
            free_node_sweep(map_del(&x->sweeps, w->node));
        else if (conn && begun++ < SNAP_GC_A_SECOND)
            send_sweep_request(x, w);
    }
}

void snap_gc_fini(struct snapshots *x) {
    void *w;
    for (size_t i = 0; map_next(&x->sweeps, &i, NULL, &w);) free_node_sweep(w);
    map_fini(&x->sweeps);
}
