// SPDX-License-Identifier: Apache-2.0
/* Each imported image in use on only one node goes from WANTED to ASKED to KEPT. KEPT lasts until the copy's node is
 * unavailable or IMAGE_COPIES_VERIFY_MS pass. After a refusal or timeout, the next node is tried IMAGE_COPIES_RETRY_MS later. */
#include "image_copies.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "bus.pb-c.h"
#include "images.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/validate/check.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/images/state/images.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/spec.h"

enum { DIGEST_MAX = 72 };

enum copy_state { WANTED, ASKED, KEPT };

struct copy {
    struct image_copies *owner;
    char digest[DIGEST_MAX];
    const struct node *on, *also;    /* up to two nodes that run the image, as of this scan */
    char holder[CHECK_NAME_MAX + 1]; /* name of ON, for messages */
    char had[CHECK_NAME_MAX + 1];    /* the node that imported or previously ran it; tried first */
    int64_t ran_ms;                  /* when it was last seen to run */
    enum copy_state state;
    char to[CHECK_NAME_MAX + 1]; /* the node that was asked last; "": there is none */
    struct node_call *call;      /* while ASKED */
    int64_t asked_ms;            /* when CALL started */
    int64_t since_ms;            /* when STATE was entered; for WANTED, the earliest retry */
    unsigned refused;
    char why[ERR_TEXT_MAX]; /* the error of the last attempt */
};

/* ---- choosing a node ---- */

/* Rendezvous hashing: a new leader picks the same node, and copies spread across the nodes. */
static uint64_t rendezvous_hash(const char *digest, const char *node, unsigned refused) {
    char text[DIGEST_MAX + CHECK_NAME_MAX + 16];
    int n = snprintf(text, sizeof text, "%u %s %s", refused, digest, node);
    return str_hash(text, (size_t) n);
}

static bool node_can_store_copy(const struct node *n, const struct node *holder) {
    return n != holder && n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE &&
           str_eq(n->inventory->arch, holder->inventory->arch);
}

const struct node *image_copies_choose_node(const struct state *s, const char *digest,
                                            const struct node *holder, unsigned refused,
                                            bool (*is_there)(void *ctx, const char *node),
                                            void *ctx) {
    const struct node *best = NULL;
    uint64_t lowest = 0;
    void *value;
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &value);) {
        const struct node *n = value;
        uint64_t r = rendezvous_hash(digest, n->name, refused);
        if ((best && r >= lowest) || !node_can_store_copy(n, holder) || !is_there(ctx, n->name))
            continue;
        best = n;
        lowest = r;
    }
    return best;
}

static bool is_connected(void *ctx, const char *node) {
    return agents_conn(((const struct sched *) ctx)->agents, node) != NULL;
}

/* ---- requesting a copy ---- */

static void set_state(struct copy *c, enum copy_state state, int64_t since_ms) {
    c->state = state;
    c->since_ms = since_ms;
}

static void on_copy_stored(void *ctx, struct node_call *call, const void *message) {
    struct copy *c = ctx;
    (void) call, (void) message;
    set_state(c, KEPT, clock_mono_ms());
    c->refused = 0;
    *c->why = 0;
}

static void on_closed(void *ctx, const struct node_call *call, const struct err *err) {
    struct copy *c = ctx;
    (void) call;
    c->owner->open--;
    if (c->state == KEPT) {
        log_info("image.copied", "image=%s from=%s to=%s", c->digest, c->holder, c->to);
        return;
    }
    bool busy = err->code == -EBUSY || err->code == -EAGAIN;
    set_state(c, WANTED, clock_mono_ms() + (busy ? 0 : IMAGE_COPIES_RETRY_MS));
    if (busy) return;
    c->refused++;
    if (str_eq(c->to, c->had)) *c->had = 0;
    if (err->code == -ENOSYS)
        snprintf(c->why, sizeof c->why, "%s must be upgraded to store a copy", c->to);
    else
        snprintf(c->why, sizeof c->why, "%s", err->text);
    log_warn("image.copy", "image=%s to=%s err=\"%s\"", c->digest, c->to, err->text);
}

/* This node need not be active: it should already have the image. */
static const struct node *previous_holder(const struct copy *c, struct sched *s) {
    const struct node *n = state_node(&s->state, c->had);
    return n && n != c->on && n->up && is_connected(s, n->name) ? n : NULL;
}

/* If one node occupies every slot, one extra request may go to another node, so that an
 * unresponsive node cannot block all copies. */
static bool has_free_slot(const struct image_copies *c, const char *node) {
    const char *all_to = NULL;
    void *value;
    if (c->open != IMAGE_COPIES_AT_ONCE) return c->open < IMAGE_COPIES_AT_ONCE;
    for (size_t i = 0; map_next(&c->rows, &i, NULL, &value);) {
        const struct copy *row = value;
        if (!row->call) continue;
        if (str_eq(row->to, node) || (all_to && !str_eq(row->to, all_to))) return false;
        all_to = row->to;
    }
    return true;
}

static void request_copy(struct copy *c, struct sched *s) {
    static const struct node_call_ops ops = {.response = on_copy_stored, .done = on_closed};
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    const struct node *n = previous_holder(c, s);
    if (!n) n = image_copies_choose_node(&s->state, c->digest, c->on, c->refused, is_connected, s);
    snprintf(c->to, sizeof c->to, "%s", n ? n->name : "");
    if (!n || !has_free_slot(c->owner, n->name)) return;
    ref.name = c->digest;
    if (node_call_start(s, n->name, ORLOP__IMAGES_METHOD__IMAGE_KEEP, &ref.base, &ops, c,
                        &c->call) < 0)
        return;
    bus_end(c->call->stream);
    c->owner->open++;
    c->asked_ms = clock_mono_ms();
    set_state(c, ASKED, c->asked_ms);
}

/* ---- periodic scan ---- */

static void stop_tracking_copy(struct copy *c) {
    if (c->call) c->owner->open--;
    node_call_cancel(c->call);
    (void) map_del(&c->owner->rows, c->digest);
    mem_free(c);
}

void image_copies_clear(struct image_copies *c) {
    void *row;
    for (size_t i = 0; map_next(&c->rows, &i, NULL, &row);) stop_tracking_copy(row);
    map_fini(&c->rows);
}

static struct copy *find_or_add_copy(struct image_copies *c, const Orlop__ImageName *file) {
    const char *digest = file->digest;
    struct copy *row = map_get(&c->rows, digest);
    if (row) return row;
    row = mem_zalloc(sizeof *row);
    if (!row || map_set(&c->rows, digest, row) < 0) {
        mem_free(row);
        return NULL;
    }
    row->owner = c;
    snprintf(row->digest, sizeof row->digest, "%s", digest);
    snprintf(row->had, sizeof row->had, "%s", file->node);
    return row;
}

/* After an allocation failure, the next scan tries again. */
static void record_image_use(struct image_copies *c, const struct map *files, const char *digest,
                             const struct node *on) {
    const Orlop__ImageName *file = map_get(files, digest);
    struct copy *row = file ? find_or_add_copy(c, file) : NULL;
    if (!row) return;
    if (!row->on) row->on = on;
    if (row->on != on) row->also = on;
}

static bool is_running_on_live_node(const struct task *t) {
    return t->node && t->node->up && t->status.state == ORLOP__TASK_STATE__RUNNING;
}

static void find_image_uses(struct image_copies *c, const struct map *files) {
    void *value;
    for (size_t i = 0; map_next(&c->sched->state.tasks, &i, NULL, &value);) {
        const struct task *t = value;
        if (!is_running_on_live_node(t)) continue;
        const Orlop__Service *def = t->def->def;
        record_image_use(c, files, def->image_digest, t->node);
        for (size_t k = 0; k < def->n_mounts; k++)
            record_image_use(c, files, def->mounts[k]->image_digest, t->node);
    }
}

/* Maps the digest of each image that was imported from a file to its record. */
static int list_imported_images(const struct state *s, struct map *ret) {
    const Orlop__ImageName *m;
    int r = 0;
    for (size_t i = 0; !r && (m = images_next(s, &i));)
        if (m->origin == ORLOP__IMAGE_ORIGIN__IMAGE_FILE && strlen(m->digest) < DIGEST_MAX)
            r = map_set(ret, m->digest, (void *) (uintptr_t) m);
    return r;
}

static void update_copy(struct copy *c, struct sched *s, int64_t now_ms) {
    if (c->on) c->ran_ms = now_ms;
    if (c->also ||
        now_ms - c->ran_ms > IMAGE_COPIES_VERIFY_MS) { /* runs on several nodes, or long unused */
        stop_tracking_copy(c);
        return;
    }
    if (c->call && now_ms - c->asked_ms > IMAGE_COPIES_TIMEOUT_MS) /* free its slot */
        bus_fail(c->call->stream, -ETIMEDOUT, "the copy to %s timed out", c->to);
    if (!c->on && c->state == KEPT) set_state(c, WANTED, now_ms); /* an unused copy may be pruned */
    if (!c->on) return; /* its task may be moving to another node */
    if (*c->holder && !str_eq(c->holder, c->on->name)) memcpy(c->had, c->holder, sizeof c->had);
    snprintf(c->holder, sizeof c->holder, "%s", c->on->name);
    const struct node *to = state_node(&s->state, c->to);
    bool lost = !to || !to->up || to == c->on;
    if (c->state == KEPT && (lost || now_ms - c->since_ms > IMAGE_COPIES_VERIFY_MS))
        set_state(c, WANTED, now_ms);
    if (c->state == WANTED && !c->call && now_ms >= c->since_ms) request_copy(c, s);
}

static void scan_images(struct image_copies *c, int64_t now_ms) {
    struct sched *s = c->sched;
    struct map files = {0};
    void *row;
    c->looked_ms = now_ms;
    for (size_t i = 0; map_next(&c->rows, &i, NULL, &row);)
        ((struct copy *) row)->on = ((struct copy *) row)->also = NULL;
    if (list_imported_images(&s->state, &files) == 0) {
        if (map_len(&files)) find_image_uses(c, &files);
        for (size_t i = 0; map_next(&c->rows, &i, NULL, &row);) update_copy(row, s, now_ms);
    }
    map_fini(&files);
}

static void scan_if_due(struct image_copies *c, int64_t interval_ms) {
    int64_t now_ms = clock_mono_ms();
    if (!c->sched->ready || map_len(&c->sched->state.nodes) <= 1)
        image_copies_clear(c);
    else if (now_ms - c->looked_ms >= interval_ms)
        scan_images(c, now_ms);
}

void image_copies_scan(struct image_copies *c) {
    scan_if_due(c, IMAGE_COPIES_SCAN_MS);
}

/* ---- status ---- */

/* Checks the tasks directly, because one may have started since the last scan. */
static bool runs_on_other_node(const struct service *svc, const char *digest, const char *holder) {
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (is_running_on_live_node(t) && !str_eq(t->node->name, holder) &&
            str_eq(t->def->def->image_digest, digest))
            return true;
    }
    return false;
}

bool image_copies_warn_if_single(struct image_copies *c, const struct service *svc,
                                 const char *digest, char text[static ERR_TEXT_MAX]) {
    scan_if_due(c, IMAGE_COPIES_STATUS_MS);
    const struct copy *row = map_get(&c->rows, digest);
    if (!row || !row->on || row->state == KEPT || previous_holder(row, c->sched) ||
        runs_on_other_node(svc, digest, row->holder))
        return false;
    int n = snprintf(text, ERR_TEXT_MAX,
                     "its image is only on %s, and no registry has it: ", row->holder);
    size_t room = ERR_TEXT_MAX - (size_t) n;
    if (*row->why)
        snprintf(text + n, room, "%s", row->why);
    else if (*row->to)
        snprintf(text + n, room, "a copy to %s is pending", row->to);
    else
        snprintf(text + n, room, "no other node can keep a copy");
    return true;
}

bool image_copies_pending(const struct image_copies *c, const char *digest, const char *node) {
    const struct copy *row = map_get(&c->rows, digest);
    return row && row->state == ASKED && str_eq(row->to, node);
}
