// SPDX-License-Identifier: Apache-2.0
#include "copies.h"

#include "placement.h"
#include "scheduler/features/snapshots/replication.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/temporary.h"
#include "scheduler/state/rows.h"

enum { COPIES_AT_ONCE = 4, SWEEP_ROWS = 512, DUE_MAX = 1024, KEPT_COPIES = 2 };

/* --- decisions --- */

static bool is_active(const struct node *n) {
    return n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE;
}

/* A node that can resume the sandbox is better. */
static bool is_better_target(const struct node *n, const struct node *than, const Orlop__Snap *m) {
    if (!*n->inventory->microvms != !*than->inventory->microvms) return *n->inventory->microvms;
    return placement_shuffle(n, m->name) < placement_shuffle(than, m->name);
}

/* NULL: there is no active node without a copy of M. */
static const struct node *choose_target(const struct state *s, const Orlop__Snap *m) {
    const struct node *n, *best = NULL;
    for (size_t i = 0; (n = map_next_value(&s->nodes, &i));)
        if (is_active(n) && !snap_has_copy(s, m, n->name) &&
            (!best || is_better_target(n, best, m)))
            best = n;
    return best;
}

/* A drained node may be switched off. */
static bool must_leave_draining_node(const struct state *s, const Orlop__Snap *m) {
    const struct node *n = snap_live_node_with_all_parts(s, m);
    if (!n || n->mode != ORLOP__NODE_MODE__NODE_DRAINING) return false;
    for (size_t i = 0; (n = map_next_value(&s->nodes, &i));)
        if (is_active(n) && snap_has_copy(s, m, n->name)) return false;
    return true;
}

/* A node that is down keeps its copy until it is removed, so a reboot moves no data. */
static bool lacks_second_copy(const struct state *s, const Orlop__Snap *m) {
    return sandbox_count_copies(s, m) < KEPT_COPIES && sandbox_snapshot_needs_copy(s, m) &&
           snap_live_node_with_all_parts(s, m);
}

/* NULL: M needs no copy, or no node can take it. */
static const struct node *next_target(const struct state *s, const Orlop__Snap *m) {
    return lacks_second_copy(s, m) || must_leave_draining_node(s, m) ? choose_target(s, m) : NULL;
}

uint32_t copies_count_for_drain(const struct sched *s, const struct node *n) {
    const Orlop__Snap *m;
    uint32_t pending = 0;
    for (size_t i = 0; (m = snaps_next_in(&s->state, SNAPS_OF_SANDBOXES, &i));)
        pending += snap_is_on(&s->state, m, n->name) && must_leave_draining_node(&s->state, m) &&
                   choose_target(&s->state, m);
    return pending;
}

/* --- work --- */

void copies_hurry(struct sandbox_copies *c, const char *tenant, const char *name) {
    char key[TENANT_FULL_MAX];
    if (*name && map_set(&c->due, tenant_full(tenant, name, key), c) < 0)
        sched_die("out of memory");
}

void copies_keep_origin(struct sched *s, const Orlop__Sandbox *m) {
    const Orlop__SandboxTemplate *t = sandbox_template_of_snapshot(&s->state, m->origin);
    const Orlop__Snap *origin = sandbox_find_snapshot(&s->state, m->tenant, m->origin);
    const struct task *task = sandbox_task(&s->state, m);
    if (t && !t->expires_unix_ms && origin && task && task->node)
        (void) replication_start_if_needed(snapshots_of(s), origin, task->node->name);
}

/* A capture can finish after its sandbox or template has abandoned it, which leaves an unowned snapshot. */
static void sweep(struct sandbox_copies *c, struct sched *s) {
    for (size_t n = 0; n < SWEEP_ROWS && map_len(&c->due) < DUE_MAX; n++) {
        const Orlop__Snap *m = snaps_next_in(&s->state, SNAPS_OF_SANDBOXES, &c->sweep_at);
        if (!m) {
            c->sweep_at = 0;
            return;
        }

        if (!sandbox_snapshot_is_owned(&s->state, m))
            temporary_propose_snapshot_removal(s, m);
        else if (next_target(&s->state, m))
            copies_hurry(c, tenant_of(m->app).name, m->name);
    }
}

/* A copy that waits for its retry leaves the list, so that it delays no others. The sweep finds it again. */
static void start_due_copies(struct sandbox_copies *c, struct sched *s) {
    struct snapshots *x = snapshots_of(s);
    size_t running = 0;
    const char *key;
    for (size_t i = 0; running < COPIES_AT_ONCE && map_next(&c->due, &i, &key, NULL);) {
        const Orlop__Snap *m = snaps_find(&s->state, key);
        const struct node *target = m ? next_target(&s->state, m) : NULL;
        if (target && (replication_is_running(x, m, target->name) ||
                       replication_start_if_needed(x, m, target->name)))
            running++;
        else
            map_del(&c->due, key);
    }
}

void copies_tick(struct sandbox_copies *c, struct sched *s) {
    sweep(c, s);
    start_due_copies(c, s);
}

void copies_fini(struct sandbox_copies *c) {
    map_fini(&c->due);
}
