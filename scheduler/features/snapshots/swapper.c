// SPDX-License-Identifier: Apache-2.0
#include "swapper.h"

#include <errno.h>

#include "precopy.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "replaced.h"
#include "scheduler/core/cpu_budget.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/snapshots/state/fence.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/standbys.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/rules.h"
#include "snapshot_api.pb-c.h"
#include "tree_transfer.h"

enum { SWAPPER_AGAIN_MS = 500 };

/* One phase of one swap. */
struct swap_phase {
    struct snapshots *x;
    uint64_t id;
    Orlop__Swap__Phase phase;
    bool back;
    bool left; /* the phase is over; it is freed once no proposal is pending */
    bool proposing;
    bool put_off;              /* its tenant has used up its CPU budget */
    int64_t not_before_ms;     /* of the next proposal */
    struct map nodes;          /* struct swap_node */
    struct precopy *mover;     /* NULL if the stored swap already names the trees */
    struct replaced *replaced; /* NULL: this phase saves no data */
    struct err failed, waiting;
};

struct swap_node {
    struct swap_phase *phase;
    struct node_call *call;
    struct tree_transfer *bringing; /* the running transfer to this node, or NULL */
    bool has_trees, done;
    int64_t not_before_ms;
    struct err said;
};

static void free_phase_if_finished(struct swap_phase *p) {
    void *n;
    if (!p->left || p->proposing) return;
    for (size_t i = 0; map_next(&p->nodes, &i, NULL, &n);) mem_free(n);
    map_fini(&p->nodes);
    mem_free(p);
}

static void leave_phase(struct swap_phase *p) {
    map_each (struct swap_node, n, &p->nodes) {
        tree_transfer_cancel(steal_ptr(&n->bringing));
        node_call_cancel(n->call);
    }
    precopy_end(steal_ptr(&p->mover));
    replaced_snapshot_end(steal_ptr(&p->replaced));
    p->left = true;
    free_phase_if_finished(p);
}

static struct swap_phase *enter_swap_phase(struct snapshots *x, const Orlop__Swap *w) {
    struct swap_phase *p = mem_zalloc(sizeof *p);
    if (!p || map_set(&x->swaps, w->app, p) < 0) sched_die("out of memory");
    *p = (struct swap_phase){.x = x, .id = w->id, .phase = w->phase, .back = w->back};
    p->mover = precopy_begin(x, w);
    p->replaced = replaced_snapshot_begin(x, w);
    for (size_t i = 0; w->phase != ORLOP__SWAP__PHASE__STARTING && i < w->n_fills; i++) {
        if (map_get(&p->nodes, w->fills[i]->node)) continue;
        struct swap_node *n = mem_zalloc(sizeof *n);
        if (!n || map_set(&p->nodes, w->fills[i]->node, n) < 0) sched_die("out of memory");
        *n = (struct swap_node){.phase = p,
                                .done = w->phase == ORLOP__SWAP__PHASE__STOPPING && !p->mover};
    }
    return p;
}

/* --- nodes ----------------------------------------------------------------------------------- */

static void on_node_swapped(void *ctx, const struct node_call *, const struct err *err) {
    struct swap_node *n = ctx;
    struct swap_phase *p = n->phase;
    n->done = !err->code;
    n->said = *err;
    n->not_before_ms = clock_mono_ms() + SWAPPER_AGAIN_MS;
    if (p->x->sched->ready) sched__wake_loop(p->x->sched);
}

static int send_swap_request(struct swap_node *n, const Orlop__Swap *w, const char *node) {
    static const struct node_call_ops ops = {.done = on_node_swapped};
    Orlop__NodeSwapRequest q = ORLOP__NODE_SWAP_REQUEST__INIT;
    auto_free Orlop__SwapFill **fills = mem_array(w->n_fills + 1, sizeof *fills);
    if (!fills) return -EAGAIN;
    q.step = w->phase != ORLOP__SWAP__PHASE__SWAPPING ? ORLOP__NODE_SWAP_REQUEST__STEP__STAGE
             : w->back                                ? ORLOP__NODE_SWAP_REQUEST__STEP__BACK
                                                      : ORLOP__NODE_SWAP_REQUEST__STEP__SWAP;
    q.only_new = w->phase != ORLOP__SWAP__PHASE__SWAPPING &&
                 (w->kind != ORLOP__SWAP__KIND__ROLLBACK || w->failover);
    q.of_clone = w->kind == ORLOP__SWAP__KIND__CLONE;
    q.id = w->id;
    q.app = w->app;
    q.fills = fills;
    for (size_t i = 0; i < w->n_fills; i++) {
        if (!str_eq(w->fills[i]->node, node)) continue;
        fills[q.n_fills++] = w->fills[i];
        if (w->fills[i]->base_swap && n->phase->mover) q.base_id = w->fills[i]->base_swap;
    }
    return node_call_start(n->phase->x->sched, node, ORLOP__SNAPSHOT_METHOD__NODE_SWAP, &q.base,
                           &ops, n, &n->call);
}

static void on_trees_transferred(void *ctx, const struct err *err) {
    struct swap_node *n = ctx;
    n->bringing = NULL;
    n->has_trees = !err->code;
    n->said = *err;
    if (err->code) n->not_before_ms = clock_mono_ms() + SWAPPER_AGAIN_MS;
    if (n->phase->x->sched->ready) sched__wake_loop(n->phase->x->sched);
}

/* Returns true once NODE has the snapshot trees that W installs there. Otherwise starts their transfer. */
static bool ensure_trees_on_node(struct swap_node *n, const Orlop__Swap *w, const char *node) {
    if (n->has_trees || n->bringing) return n->has_trees;
    auto_free struct tree_transfer_item *trees = mem_array(w->n_fills + 1, sizeof *trees);
    struct tree_transfer_request o = {w->app, node, trees, 0, on_trees_transferred, n, false};
    if (!trees) sched_die("out of memory");
    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (str_eq(f->node, node))
            trees[o.n_trees++] =
                (struct tree_transfer_item){f->tree, f->from, f->n_from, f->bytes, NULL};
    }
    n->has_trees = tree_transfer_begin(n->phase->x->sched, &o, &n->bringing, &n->said) == 1;
    return n->has_trees;
}

/* A node that is down fails the swap before the SWAPPING phase, and is awaited during it. An undo
 * is retried indefinitely. */
static void poll_node(struct swap_phase *p, struct swap_node *n, const Orlop__Swap *w,
                      const char *name) {
    struct sched *s = p->x->sched;
    const struct node *node = state_node(&s->state, name);
    struct bus_conn *conn = agents_conn(s->agents, name);
    bool may_fail = !w->back && !p->failed.code;
    /* The standby has the final data, and the containers have exited. */
    if (w->failover && !w->back && w->phase == ORLOP__SWAP__PHASE__SWAPPING &&
        str_eq(name, w->failover->from) && !(node && node->up))
        return;
    if (may_fail && (!node || (!node->up && w->phase != ORLOP__SWAP__PHASE__SWAPPING)))
        err_say(&p->failed, -EHOSTDOWN, "node %s is %s", name, node ? "down" : "removed");
    else if (may_fail && n->said.code && !snapshots_is_transient(n->said.code))
        err_say(&p->failed, n->said.code, "node %s: %s", name, n->said.text);
    if (n->done || !node || p->failed.code) return;
    if (conn && !n->call && clock_mono_ms() >= n->not_before_ms &&
        (w->phase == ORLOP__SWAP__PHASE__SWAPPING || ensure_trees_on_node(n, w, name))) {
        int r = send_swap_request(n, w, name);
        if (r < 0) err_set(&n->said, r, "cannot send the request");
    }
    err_say(&p->waiting, -EAGAIN, "waiting for node %s%s%s", name,
            !conn || n->said.code ? ": " : "",
            !conn          ? "it is not connected"
            : n->said.code ? n->said.text
                           : "");
}

/* --- the next phase -------------------------------------------------------------------------- */

static void on_step_applied(void *ctx, int status, uint64_t) {
    struct swap_phase *p = ctx;
    (void) status; /* the next poll retries if needed */
    p->proposing = false;
    free_phase_if_finished(p);
}

static void propose_step(struct swap_phase *p, const Orlop__Swap *w) {
    Orlop__EntrySwapStep e = ORLOP__ENTRY_SWAP_STEP__INIT;
    if (clock_mono_ms() < p->not_before_ms) return;
    e.app = w->app;
    e.id = w->id;
    e.from = w->phase;
    e.back = w->back;
    e.failed = p->failed.text;
    e.fills = w->fills;
    e.n_fills = p->mover ? w->n_fills : 0;
    p->not_before_ms = clock_mono_ms() + SWAPPER_AGAIN_MS;
    p->proposing =
        sched_propose_one(p->x->sched, ORLOP__ENTRY__WHAT_SWAP_STEP, &e, on_step_applied, p) == 0;
}

/* A node that returns gets no lease before it has learned that T must stop. */
static void wait_for_lease_of_task(struct swap_phase *p, const struct task *t) {
    char name[STATE_NAME_MAX];
    const int64_t timeout_ms = t->node && !t->node->up ? fence_timeout_ms(t) : 0;
    if (timeout_ms <= 0) return;

    const int64_t left_ms = timeout_ms - agents_silent_ms(p->x->sched->agents, t->node->name);
    const bool must_stop = t->want == ORLOP__WANT__WANT_STOP || rule_final(t);
    if (left_ms > 0 || !must_stop)
        err_say(&p->waiting, -EAGAIN,
                "%s may still be writing on node %s: waiting up to %lld s for its lease to end",
                state_task_name(t, name), t->node->name, (long long) (timeout_ms + 999) / 1000);
}

/* The plan of an ordinary promotion has waited for the leases already. */
static bool needs_lease_wait(const Orlop__Swap *w) {
    return !standbys_is_promotion(w) || (w->failover->abandons_volumes && !w->failover->forced);
}

static void wait_for_leases(struct swap_phase *p, const Orlop__Swap *w) {
    const struct app *a = state_app(&p->x->sched->state, w->app);
    if (!a || w->phase != ORLOP__SWAP__PHASE__STOPPING || !needs_lease_wait(w)) return;

    map_each (const struct service, svc, &a->services) {
        if (!svc->held) continue;
        list_each (it, &svc->tasks)
            wait_for_lease_of_task(p, list_entry(it, struct task, service_link));
    }
}

/* The source of the move still has the files, and nothing else does. */
static void fail_if_target_was_removed(struct swap_phase *p, const Orlop__Swap *w) {
    const char *target = swaps_unproven_target(w);
    if (target && !state_node(&p->x->sched->state, target))
        err_say(&p->failed, -EHOSTDOWN, "node %s was removed", target);
}

static void reset_nodes_for_next_round(struct swap_phase *p) {
    map_each (struct swap_node, n, &p->nodes) {
        tree_transfer_cancel(n->bringing);
        node_call_cancel(n->call);
        *n = (struct swap_node){.phase = p};
    }
}

static void retry_if_patches_were_rejected(struct swap_phase *p, const Orlop__Swap *w) {
    const struct swap_node *n =
        p->mover && w->failover ? map_get(&p->nodes, w->failover->to) : NULL;
    if (n && precopy_retry_without_patches(p->mover, &n->said)) reset_nodes_for_next_round(p);
}

static void poll_swap(struct swap_phase *p, const Orlop__Swap *w) {
    struct sched *s = p->x->sched;
    const char *node;
    void *n;
    if (p->proposing) return;
    p->waiting = (struct err){0};
    retry_if_patches_were_rejected(p, w);
    const Orlop__Swap *with_trees =
        p->mover ? precopy_poll(p->mover, w, &p->waiting, &p->failed) : w;
    if (with_trees) w = with_trees;
    for (size_t i = 0; with_trees && map_next(&p->nodes, &i, &node, &n);) poll_node(p, n, w, node);
    if (p->mover && !p->failed.code && !p->waiting.code && precopy_needs_another_round(p->mover)) {
        reset_nodes_for_next_round(p);
        sched__wake_loop(s);
        return;
    }
    fail_if_target_was_removed(p, w);
    wait_for_leases(p, w);
    bool complete = !p->failed.code && !p->waiting.code &&
                    (w->phase == ORLOP__SWAP__PHASE__SWAPPING ||
                     swaps_check_can_advance(&s->state, w, sched_now_ms(s), &p->waiting) == 0);
    if (complete && p->replaced) replaced_snapshot_poll(p->replaced, w, &p->waiting, &p->failed);
    if (p->failed.code || (complete && !p->waiting.code)) propose_step(p, w);
}

void swapper_poll(struct snapshots *x) {
    struct sched *s = x->sched;
    struct cpu_budget_work work;
    const Orlop__Swap *w;
    const char *app;
    void *value;
    for (size_t i = 0; map_next(&x->swaps, &i, &app, &value);) {
        const struct swap_phase *p = value;
        w = s->ready ? snaps_find_app_swap(&s->state, app) : NULL;
        if (!w || w->id != p->id || w->phase != p->phase || w->back != p->back)
            leave_phase(map_del(&x->swaps, app));
    }
    /* Check all budgets before polling any swap. Otherwise a tenant's first swap could starve its
     * others. */
    for (size_t i = 0; s->ready && (w = snaps_next_swap(&s->state, &i));) {
        struct swap_phase *p = map_get(&x->swaps, w->app);
        if (snaps_swap_is_over(w)) continue;
        if (!p) p = enter_swap_phase(x, w);
        p->put_off = cpu_budget_wait_ms(s, w->app, CPU_BUDGET_SWAPS) > 0;
    }
    for (size_t i = 0; s->ready && map_next(&x->swaps, &i, &app, &value);) {
        struct swap_phase *p = value;
        if (p->put_off) continue;
        cpu_budget_begin(&work, app);
        poll_swap(p, snaps_find_app_swap(&s->state, app));
        cpu_budget_end(s, &work, CPU_BUDGET_SWAPS);
    }
}

const char *swapper_wait_reason(const struct snapshots *x, const char *app) {
    const struct swap_phase *p = x ? map_get(&x->swaps, app) : NULL;
    return p ? p->waiting.text : "";
}
