// SPDX-License-Identifier: Apache-2.0
#include "failover_patches.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/model/standby.h"
#include "proto/model/upgrade.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/standbys.h"
#include "tree_transfer.h"

struct failover_patches {
    struct sched *sched;
    Orlop__Swap *swap;
    const Orlop__StandbyCopy *base; /* in the arena of `choice` */
    struct choice choice;
    struct snap_capture *capture;
    struct tree_transfer *transfer;
    snap_capture_done done;
    void *ctx;
};

static const Orlop__Standby *standby_with_copy(const struct state *s, const Orlop__Swap *w) {
    const Orlop__Standby *m = w->failover ? snaps_standby(s, w->app, w->failover->service) : NULL;
    return m && m->ready->n_parts && str_eq(m->node, w->failover->to) ? m : NULL;
}

bool failover_patches_are_possible(const struct state *s, const Orlop__Swap *w) {
    size_t volumes = 0, patches = 0;
    if (!upgrade_is_complete(s->rules) || !standby_with_copy(s, w)) return false;

    for (size_t i = 0; i < w->n_fills; i++) {
        const Orlop__SwapFill *f = w->fills[i];
        if (!*f->place->volume) continue;
        if (f->was_here && !str_eq(f->node, w->failover->from)) return false;
        if (f->was_here) volumes++;
        patches += f->base_swap != 0;
    }

    /* If the staging phase had to send whole volumes, the last changes are relative to those. */
    const bool staged_otherwise = w->phase == ORLOP__SWAP__PHASE__STOPPING && !patches;
    return volumes > 0 && volumes <= STANDBY_VOLUMES_MAX && !staged_otherwise;
}

static const char *base_tree_of(const struct failover_patches *p, const char *volume) {
    const Orlop__SnapPart *old = standbys_find_volume_part(p->base, volume);
    return old ? old->tree : "";
}

/* A volume that does not exist has no part, and so gets no tree. */
static void set_patch_on_fill(struct failover_patches *p, Orlop__SwapFill *to) {
    const Orlop__Snap *m = &p->choice.snap;
    to->base_swap = p->base->swap;
    to->tree = "";
    to->n_from = to->made.len = 0;
    for (size_t i = 0; i < m->n_parts; i++) {
        const Orlop__SnapPart *part = m->parts[i];
        if (!str_eq(part->place->volume, to->place->volume)) continue;
        to->place->machine = part->place->machine;
        to->tree = part->tree;
        to->bytes = part->bytes;
        to->made = part->made;
        to->from = &to->node;
        to->n_from = 1;
    }
}

static void on_patches_transferred(void *ctx, const struct err *err) {
    struct failover_patches *p = ctx;
    p->transfer = NULL;
    for (size_t i = 0; !err->code && i < p->swap->n_fills; i++) {
        Orlop__SwapFill *f = p->swap->fills[i];
        if (*f->place->volume && !f->was_here) set_patch_on_fill(p, f);
    }
    p->done(p->ctx, err);
}

/* Returns like tree_transfer_begin. */
static int transfer_patches(struct failover_patches *p, struct err *why) {
    const Orlop__Snap *m = &p->choice.snap;
    struct tree_transfer_item trees[STANDBY_VOLUMES_MAX];
    if (m->n_left_out) return err_say(why, -EINVAL, "cannot move %s", m->left_out[0]);

    for (size_t i = 0; i < m->n_parts; i++) {
        const Orlop__SnapPart *part = m->parts[i];
        trees[i] = (struct tree_transfer_item){part->tree, part->nodes, part->n_nodes, part->bytes,
                                               base_tree_of(p, part->place->volume)};
    }
    const struct tree_transfer_request q = {.app = p->swap->app,
                                            .node = p->swap->failover->to,
                                            .trees = trees,
                                            .n_trees = m->n_parts,
                                            .done = on_patches_transferred,
                                            .ctx = p,
                                            .as_patches = true};
    return tree_transfer_begin(p->sched, &q, &p->transfer, why);
}

static void on_patches_captured(void *ctx, const struct err *err) {
    struct failover_patches *p = ctx;
    struct err why = *err;
    p->capture = NULL;
    if (why.code || transfer_patches(p, &why) != 0) on_patches_transferred(p, &why);
}

static int add_volumes_to_capture(struct failover_patches *p) {
    struct arena *a = &p->choice.arena;
    Orlop__CaptureRequest *q = pb_new(a, capture_request);
    if (!q) return -ENOMEM;
    q->app = p->swap->app;
    q->as_patches = q->for_standby = true;

    for (size_t i = 0; i < p->swap->n_fills; i++) {
        const Orlop__SwapFill *f = p->swap->fills[i];
        if (!*f->place->volume || !f->was_here) continue;
        Orlop__CapturePlace *place = pb_new(a, capture_place);
        if (!place) return -ENOMEM;
        place->place = f->place;
        place->base_tree = base_tree_of(p, f->place->volume);
        PB_LIST_ADD(a, q, places, place);
    }
    return a->exhausted ? -ENOMEM : map_set(&p->choice.nodes, p->swap->failover->from, q);
}

static int capture_patches(struct failover_patches *p, struct err *why) {
    const Orlop__Standby *m = standby_with_copy(&p->sched->state, p->swap);
    if (!m) return err_say(why, -ESTALE, "the standby copy is gone");

    p->base = arena_copy(&p->choice.arena, &m->ready->base);
    if (!p->base || add_volumes_to_capture(p) < 0) return err_set(why, -ENOMEM, "failover");
    return snap_capture_begin(p->sched, &p->choice, UINT64_MAX, on_patches_captured, p, &p->capture,
                              why);
}

int failover_patches_send(struct sched *s, Orlop__Swap *w, snap_capture_done done, void *ctx,
                          struct failover_patches **ret, struct err *why) {
    struct failover_patches *p = mem_zalloc(sizeof *p);
    if (!p) return err_set(why, -ENOMEM, "failover");
    *p = (struct failover_patches){.sched = s, .swap = w, .done = done, .ctx = ctx};
    p->choice = (struct choice){.snap = ORLOP__SNAP__INIT, .unfrozen = true, .flags = SELECT_MADE};
    p->choice.snap.app = w->app;
    arena_init(&p->choice.arena, PB_LIST_BUDGET_BYTES);

    const int r = capture_patches(p, why);
    if (r < 0)
        failover_patches_free(p);
    else
        *ret = p;
    return r;
}

void failover_patches_free(struct failover_patches *p) {
    if (!p) return;
    if (p->capture) snap_capture_cancel(p->capture);
    tree_transfer_cancel(p->transfer);
    selection_fini(&p->choice);
    mem_free(p);
}
