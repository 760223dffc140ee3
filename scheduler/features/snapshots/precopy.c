// SPDX-License-Identifier: Apache-2.0
#include "precopy.h"

#include <errno.h>

#include "failover_patches.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "scheduler/features/images/image_prefetch.h"
#include "scheduler/features/snapshots/state/move.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/swaps.h"
#include "scheduler/state/data/volname.h"
#include "scheduler/state/policy.h"
#include "scheduler/state/rules.h"
#include "snap_capture.h"
#include "snap_gc.h"

enum {
    MOVER_AGAIN_MS = 500,
    MOVER_SHORT_MS = 1000, /* a shorter round ends the pre-copy phase */
};

struct precopy {
    struct snapshots *x;
    struct arena arena;
    Orlop__Swap *swap; /* a copy of the stored swap */
    struct map held;   /* nodes whose garbage collection is suspended */
    struct choice choice;
    struct snap_capture *taking;      /* the running capture, or NULL */
    struct failover_patches *patches; /* of the last round, if it had any */
    bool uses_patches;                /* for the volumes; the other files are captured after them */
    bool is_sending_patches;
    bool has_trees, is_last;
    unsigned rounds, tries;
    int64_t began_ms, last_round_ms, not_before_ms;
    struct err said;
};

static void wake_swapper(const struct precopy *m) {
    if (m->x->sched->ready) sched__wake_loop(m->x->sched);
}

/* --- images ---------------------------------------------------------------------------------- */

/* No container stops until the new node has its images. */
static void prefetch_images_on_target(const struct precopy *m, struct err *waiting,
                                      struct err *failed) {
    struct sched *s = m->x->sched;
    for (size_t i = 0; i < m->swap->n_only; i++) {
        const struct service *svc = state_service(&s->state, m->swap->app, m->swap->only[i]);
        struct err why = {0};
        if (svc && rule_wanted(svc) &&
            image_prefetch_service(s, svc, m->swap->fills[1]->node, true, &why) < 0)
            *(why.code == -EINPROGRESS ? waiting : failed) = why;
    }
}

/* --- one capture ----------------------------------------------------------------------------- */

/* Returns the ID of the task that owns F's files, or "" for a volume or bind mount. Returns NULL if
 * the plan is out of date. */
static const char *source_task_id(const struct precopy *m, const Orlop__SwapFill *f,
                                  struct err *why) {
    const struct state *s = &m->x->sched->state;
    const Orlop__SnapPlace *p = f->place;
    if (p->kind == ORLOP__SNAP_PLACE__KIND__BIND) return "";
    if (p->kind == ORLOP__SNAP_PLACE__KIND__VOLUME) {
        const struct app *other = volname_user(s, p->volume, state_app(s, m->swap->app));
        if (!other) return "";
        err_say(why, -ESTALE, "app %s now also uses volume %s", tenant_bare(other->name),
                tenant_bare(p->volume));
        return NULL;
    }
    const struct service *svc = state_service(s, m->swap->app, p->service);
    const struct task *t = svc ? move_source_task(svc, p->slot, p->kind) : NULL;
    if (t && str_eq(t->node->name, f->node)) return t->id;
    err_say(why, -ESTALE, "a container of %s left node %s during the move", p->service, f->node);
    return NULL;
}

static bool is_sent_as_patch(const struct precopy *m, const Orlop__SwapFill *f) {
    return m->uses_patches && *f->place->volume;
}

static int add_source_to_capture(struct precopy *m, const Orlop__SwapFill *f, struct err *why) {
    struct choice *c = &m->choice;
    const char *task = source_task_id(m, f, why);
    if (!task) return -ESTALE;
    if (is_sent_as_patch(m, f)) return 0;
    Orlop__CaptureRequest *q = map_get(&c->nodes, f->node);
    if (!q) q = pb_new(&c->arena, capture_request);
    Orlop__CapturePlace *p = pb_new(&c->arena, capture_place);
    if (!q || !p || map_set(&c->nodes, f->node, q) < 0) sched_die("out of memory");
    q->app = m->swap->app;
    q->at_rest = m->swap->phase == ORLOP__SWAP__PHASE__STOPPING;
    q->for_standby = m->swap->failover != NULL;
    p->place = f->place;
    p->place->file = ""; /* pointed into the previous round's arena */
    p->task = arena_strdup(&c->arena, task);
    PB_LIST_ADD(&c->arena, q, places, p);
    if (c->arena.exhausted) sched_die("out of memory");
    return 0;
}

/* Parts are matched to fills by their place pointer. A directory that does not exist yields no
 * part, so nothing is transferred for it. */
static void set_captured_trees_on_fills(struct precopy *m) {
    for (size_t i = 0; i + 1 < m->swap->n_fills; i += 2) {
        const Orlop__SwapFill *from = m->swap->fills[i];
        Orlop__SwapFill *to = m->swap->fills[i + 1];
        if (is_sent_as_patch(m, to)) continue;
        to->base_swap = 0;
        to->tree = to->place->file = "";
        to->n_from = to->made.len = 0;
        for (size_t k = 0; k < m->choice.snap.n_parts; k++) {
            const Orlop__SnapPart *p = m->choice.snap.parts[k];
            if (p->place != from->place) continue;
            to->place->machine = p->place->machine;
            to->place->file = p->place->file;
            to->tree = p->tree;
            to->bytes = p->bytes;
            to->made = p->made;
            to->from = p->nodes;
            to->n_from = p->n_nodes;
        }
    }
    m->has_trees = true;
}

static void note_failure(struct precopy *m, const struct err *err) {
    m->said = *err;
    m->tries = snapshots_is_transient(err->code) ? m->tries + 1 : PRECOPY_TRIES;
    m->not_before_ms = clock_mono_ms() + MOVER_AGAIN_MS;
}

static void on_round_captured(void *ctx, const struct err *err) {
    struct precopy *m = ctx;
    struct err why = *err;
    m->taking = NULL;
    if (!why.code && m->choice.snap.n_left_out)
        err_say(&why, -EINVAL, "cannot move %s", m->choice.snap.left_out[0]);
    if (why.code)
        note_failure(m, &why);
    else
        set_captured_trees_on_fills(m);
    wake_swapper(m);
}

static void capture_files(struct precopy *m) {
    struct err why = {0};
    int r = 0;
    selection_fini(&m->choice);
    m->choice = (struct choice){.snap = ORLOP__SNAP__INIT, .unfrozen = true, .flags = SELECT_MADE};
    m->choice.snap.app = m->swap->app;
    arena_init(&m->choice.arena, PB_LIST_BUDGET_BYTES);
    for (size_t i = 0; !r && i < m->swap->n_fills; i += 2)
        r = add_source_to_capture(m, m->swap->fills[i], &why);
    if (!r && !map_len(&m->choice.nodes)) {
        on_round_captured(m, &why);
        return;
    }

    /* A stream would resend the files that the standby has already. */
    if (!r && !m->swap->failover)
        r = snap_capture_stream(m->x->sched, &m->choice, m->swap->fills[1]->node, m->swap->id,
                                on_round_captured, m, &m->taking, &why);
    else if (!r)
        r = snap_capture_begin(m->x->sched, &m->choice, UINT64_MAX, on_round_captured, m,
                               &m->taking, &why);
    if (r < 0) note_failure(m, &why);
}

static void on_patches_sent(void *ctx, const struct err *err) {
    struct precopy *m = ctx;
    m->is_sending_patches = false;
    if (!err->code)
        capture_files(m);
    else if (!precopy_retry_without_patches(m, err))
        note_failure(m, err);
    wake_swapper(m);
}

static void begin_round(struct precopy *m) {
    struct err why = {0};
    m->began_ms = clock_mono_ms();
    m->said = (struct err){0};
    if (!m->uses_patches) {
        capture_files(m);
        return;
    }

    failover_patches_free(steal_ptr(&m->patches));
    m->is_sending_patches = true;
    if (failover_patches_send(m->x->sched, m->swap, on_patches_sent, m, &m->patches, &why) < 0)
        on_patches_sent(m, &why);
}

/* --- for the swapper ------------------------------------------------------------------------- */

struct precopy *precopy_begin(struct snapshots *x, const Orlop__Swap *w) {
    if (w->kind != ORLOP__SWAP__KIND__MOVE || w->back || w->phase > ORLOP__SWAP__PHASE__STOPPING ||
        w->n_fills < 2)
        return NULL;
    struct precopy *m = mem_zalloc(sizeof *m);
    if (!m) sched_die("out of memory");
    m->x = x;
    m->last_round_ms = INT32_MAX;
    m->uses_patches = failover_patches_are_possible(&x->sched->state, w);
    /* Each patch has all changes since the standby copy, so further rounds would not get shorter. */
    m->is_last = w->phase == ORLOP__SWAP__PHASE__STOPPING || m->uses_patches;
    arena_init(&m->arena, PB_LIST_BUDGET_BYTES);
    arena_init(&m->choice.arena, PB_LIST_BUDGET_BYTES);
    if (!(m->swap = arena_copy(&m->arena, &w->base))) sched_die("out of memory");
    for (size_t i = 0; i < w->n_fills; i++) {
        if (map_get(&m->held, w->fills[i]->node)) continue;
        if (map_set(&m->held, w->fills[i]->node, m) < 0) sched_die("out of memory");
        snap_gc_hold(x, w->fills[i]->node, w->app);
    }
    return m;
}

static int check_nodes_are_up(const struct precopy *m, struct err *why) {
    const char *name;
    for (size_t i = 0; map_next(&m->held, &i, &name, NULL);) {
        const struct node *n = state_node(&m->x->sched->state, name);
        if (!n || !n->up)
            return err_say(why, -EHOSTDOWN, "node %s is %s", name, n ? "down" : "removed");
    }
    return 0;
}

const Orlop__Swap *precopy_poll(struct precopy *m, const Orlop__Swap *w, struct err *waiting,
                                struct err *failed) {
    struct sched *s = m->x->sched;
    if (failed->code || check_nodes_are_up(m, failed) < 0) return NULL;
    if (w->phase != ORLOP__SWAP__PHASE__STOPPING) prefetch_images_on_target(m, waiting, failed);
    if (failed->code) return NULL;
    if (m->has_trees) return m->swap;
    if (w->phase == ORLOP__SWAP__PHASE__STOPPING &&
        swaps_check_can_advance(&s->state, w, sched_now_ms(s), waiting) < 0)
        return NULL;
    const bool is_busy = m->taking || m->is_sending_patches;
    if (!is_busy && m->tries < PRECOPY_TRIES && clock_mono_ms() >= m->not_before_ms) begin_round(m);
    if (m->tries >= PRECOPY_TRIES) *failed = m->said;
    err_say(waiting, -EAGAIN, "waiting for node %s to read the files%s%s", w->fills[0]->node,
            m->said.code ? ": " : "", m->said.text);
    return NULL;
}

/* Data written during a round is copied by the next one, and the remainder while the containers are
 * stopped. Rounds end once they no longer get shorter. */
bool precopy_needs_another_round(struct precopy *m) {
    int64_t took_ms = clock_mono_ms() - m->began_ms;
    m->is_last = m->is_last || ++m->rounds >= PRECOPY_ROUNDS_MAX || took_ms < MOVER_SHORT_MS ||
                 took_ms > m->last_round_ms * 3 / 4;
    m->last_round_ms = took_ms;
    m->has_trees = m->is_last;
    return !m->is_last;
}

bool precopy_retry_without_patches(struct precopy *m, const struct err *err) {
    const bool lacks_space = err->code == -ENOSPC || err->code == -EDQUOT;
    if (!m->uses_patches || !err->code || snapshots_is_transient(err->code) || lacks_space)
        return false;

    log_warn("standby.failover", "app=%s error=\"%s\" next=\"send the whole volumes\"",
             m->swap->app, err->text);
    m->uses_patches = m->has_trees = false;
    m->is_last = m->swap->phase == ORLOP__SWAP__PHASE__STOPPING;
    return true;
}

void precopy_end(struct precopy *m) {
    const char *node;
    if (!m) return;
    if (m->taking) snap_capture_cancel(steal_ptr(&m->taking));
    failover_patches_free(m->patches);
    for (size_t i = 0; map_next(&m->held, &i, &node, NULL);)
        snap_gc_release(m->x, node, m->swap->app, false);
    selection_fini(&m->choice);
    map_fini(&m->held);
    arena_fini(&m->arena);
    mem_free(m);
}
