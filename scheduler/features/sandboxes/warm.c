// SPDX-License-Identifier: Apache-2.0
#include "warm.h"

#include <errno.h>
#include <stdio.h>

#include "placement.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"

enum { RETRY_MS = 60 * 1000, RETRY_AFTER_ERROR_MS = 10 * 60 * 1000 };

bool warm_is_wanted(const Orlop__SandboxTemplate *t) {
    return *t->program->ready && !*t->source;
}

static bool runs_sandboxes(const struct node *n) {
    return n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE && *n->inventory->microvms;
}

bool warm_is_available(const struct state *s, const Orlop__SandboxTemplate *t) {
    map_each_while (t->n_warm, struct node, n, &s->nodes)
        if (runs_sandboxes(n) && warm_for_node(s, t, n)) return true;
    return false;
}

/* --- changes --- */

/* Memory whose holders are down is kept until other memory has replaced it. */
static bool is_used(const struct state *s, const Orlop__SandboxTemplate *t,
                    const Orlop__SandboxWarm *w) {
    if (!sandbox_count_copies(s, sandbox_find_snapshot(s, t->tenant, w->snapshot))) return false;
    map_each (const struct node, n, &s->nodes) {
        const Orlop__SandboxWarm *chosen = warm_for_node(s, t, n);
        if (*n->inventory->microvms && (chosen ? chosen == w : warm_suits_node(w, n))) return true;
    }
    return false;
}

static Orlop__SandboxTemplate *edit_without_warm(struct sandbox_plan *p,
                                                 const Orlop__SandboxTemplate *t) {
    Orlop__SandboxTemplate *next = plan_edit_template(p, t);
    next->warm = NULL;
    next->n_warm = 0;
    return next;
}

bool warm_plan_dropping_unused(struct sandbox_plan *p, const Orlop__SandboxTemplate *t) {
    size_t unused = 0;
    while (unused < t->n_warm && is_used(p->state, t, t->warm[unused])) unused++;
    if (unused == t->n_warm) return false;

    Orlop__SandboxTemplate *next = edit_without_warm(p, t);
    for (size_t i = 0; i < t->n_warm; i++)
        if (i != unused) PB_LIST_ADD(p->arena, next, warm, t->warm[i]);
    return true;
}

static const struct node *first_cold_node(const struct state *s, const Orlop__SandboxTemplate *t) {
    map_each (struct node, n, &s->nodes)
        if (runs_sandboxes(n) && !warm_for_node(s, t, n)) return n;
    return NULL;
}

int warm_plan_beginning(struct sandbox_plan *p, const Orlop__SandboxTemplate *t, struct err *why) {
    char name[SANDBOX_SNAPSHOT_NAME_MAX];
    const struct node *cold = first_cold_node(p->state, t), *n;
    if (!t->capturing && (!cold || t->n_warm == WARM_MAX)) return -EALREADY;

    /* The first memory is for all nodes, so the least busy one can make it. */
    const bool is_first = !warm_is_available(p->state, t);
    const struct placement_wish wish = {.preferred = is_first ? NULL : cold, .id = t->id};
    const int r = placement_choose_for_app(p->state, t->program->app, &wish, &n, why);
    if (r < 0) return r;
    if (!is_first && n != cold) return err_say(why, -ENOSPC, "node %s has no room", cold->name);

    Orlop__SandboxWarm *w = pb_new(p->arena, sandbox_warm);
    if (!w) return err_say(why, -ENOMEM, "out of memory");
    w->snapshot = plan_strdup(p, sandbox_snapshot_name(p->state, t->id, "-warm", name));
    w->node = n->name;
    w->version = n->inventory->version;
    plan_edit_template(p, t)->warming = w;
    return 0;
}

void warm_plan_success(struct sandbox_plan *p, const Orlop__SandboxTemplate *t) {
    Orlop__SandboxTemplate *next = edit_without_warm(p, t);
    PB_LIST_ADD(p->arena, next, warm, t->warming);
    for (size_t i = 0; i < t->n_warm; i++) PB_LIST_ADD(p->arena, next, warm, t->warm[i]);
    next->warming = NULL;
    next->warm_error = plan_strdup(p, "");
}

void warm_plan_later(struct sandbox_plan *p, const Orlop__SandboxTemplate *t, const char *error) {
    Orlop__SandboxTemplate *next = plan_edit_template(p, t);
    next->warm_after_unix_ms = p->now_ms + (*error && t->warming ? RETRY_AFTER_ERROR_MS : RETRY_MS);
    next->warming = NULL;
    next->warm_error = plan_strdup(p, error);
}

bool warm_plan_unfit_node(struct sandbox_plan *p, const Orlop__Sandbox *m) {
    const Orlop__SandboxTemplate *t = sandbox_template_of_snapshot(p->state, m->origin);
    const struct task *task = t ? sandbox_task(p->state, m) : NULL;
    if (!task || !task->node || !*task->more->not_resumed) return false;

    for (size_t i = 0; i < t->n_warm; i++) {
        const Orlop__SandboxWarm *old = t->warm[i];
        if (!str_eq(old->snapshot, m->origin) || !warm_suits_node(old, task->node)) continue;
        Orlop__SandboxWarm *w = arena_copy(p->arena, &old->base);
        if (!w) return false;
        w->unfit_nodes = NULL;
        w->n_unfit_nodes = 0;
        PB_LIST_ADD(p->arena, w, unfit_nodes, task->node->name);
        for (size_t k = 0; k < old->n_unfit_nodes; k++)
            PB_LIST_ADD(p->arena, w, unfit_nodes, old->unfit_nodes[k]);

        Orlop__SandboxTemplate *next = edit_without_warm(p, t);
        for (size_t k = 0; k < t->n_warm; k++)
            PB_LIST_ADD(p->arena, next, warm, k == i ? w : t->warm[k]);
        return true;
    }
    return false;
}
