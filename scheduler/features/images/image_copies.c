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
    const struct node *on, *also;    /* where it runs, of this look */
    char holder[CHECK_NAME_MAX + 1]; /* the same, to be told */
    char had[CHECK_NAME_MAX + 1]; /* another one that it came to, or ran on: that is asked first */
    int64_t ran_ms;               /* when it was last seen to run */
    enum copy_state state;
    char to[CHECK_NAME_MAX + 1]; /* the node that was asked last; "": there is none */
    struct node_call *call;      /* while ASKED */
    int64_t asked_ms;            /* of CALL */
    int64_t since_ms;            /* of STATE; WANTED: not before */
    unsigned refused;
    char why[ERR_TEXT_MAX]; /* it was refused */
};

/* ---- which node ---- */

/* Each image has its own order of nodes: the next leader finds the same one, and no node gets them all. */
static uint64_t rank(const char *digest, const char *node, unsigned refused) {
    char text[DIGEST_MAX + CHECK_NAME_MAX + 16];
    int n = snprintf(text, sizeof text, "%u %s %s", refused, digest, node);
    return str_hash(text, (size_t) n);
}

static bool may_keep(const struct node *n, const struct node *holder) {
    return n != holder && n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE &&
           str_eq(n->inventory->arch, holder->inventory->arch);
}

const struct node *image_copies_choose(const struct state *s, const char *digest,
                                       const struct node *holder, unsigned refused,
                                       bool (*is_there)(void *ctx, const char *node), void *ctx) {
    const struct node *best = NULL;
    uint64_t lowest = 0;
    void *value;
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &value);) {
        const struct node *n = value;
        uint64_t r = rank(digest, n->name, refused);
        if ((best && r >= lowest) || !may_keep(n, holder) || !is_there(ctx, n->name)) continue;
        best = n;
        lowest = r;
    }
    return best;
}

static bool is_connected(void *ctx, const char *node) {
    return agents_conn(((const struct sched *) ctx)->agents, node) != NULL;
}

/* ---- asking it ---- */

static void become(struct copy *c, enum copy_state state, int64_t since_ms) {
    c->state = state;
    c->since_ms = since_ms;
}

static void on_kept(void *ctx, struct node_call *call, const void *message) {
    struct copy *c = ctx;
    (void) call, (void) message;
    become(c, KEPT, clock_mono_ms());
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
    become(c, WANTED, clock_mono_ms() + (busy ? 0 : IMAGE_COPIES_RETRY_MS));
    if (busy) return;
    c->refused++;
    if (str_eq(c->to, c->had)) *c->had = 0;
    if (err->code == -ENOSYS)
        snprintf(c->why, sizeof c->why, "%s must be upgraded to store a copy", c->to);
    else
        snprintf(c->why, sizeof c->why, "%s", err->text);
    log_warn("image.copy", "image=%s to=%s err=\"%s\"", c->digest, c->to, err->text);
}

/* It need not take anything new to keep what it has. */
static const struct node *who_had_it(const struct copy *c, struct sched *s) {
    const struct node *n = state_node(&s->state, c->had);
    return n && n != c->on && n->up && is_connected(s, n->name) ? n : NULL;
}

/* A node that has all places, and may never answer, leaves one more to the others. */
static bool has_place(const struct image_copies *c, const char *node) {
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

static void ask(struct copy *c, struct sched *s) {
    static const struct node_call_ops ops = {.response = on_kept, .done = on_closed};
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    const struct node *n = who_had_it(c, s);
    if (!n) n = image_copies_choose(&s->state, c->digest, c->on, c->refused, is_connected, s);
    snprintf(c->to, sizeof c->to, "%s", n ? n->name : "");
    if (!n || !has_place(c->owner, n->name)) return;
    ref.name = c->digest;
    if (node_call_start(s, n->name, ORLOP__IMAGES_METHOD__IMAGE_KEEP, &ref.base, &ops, c,
                        &c->call) < 0)
        return;
    bus_end(c->call->stream);
    c->owner->open++;
    c->asked_ms = clock_mono_ms();
    become(c, ASKED, c->asked_ms);
}

/* ---- a look at all ---- */

static void drop(struct copy *c) {
    if (c->call) c->owner->open--;
    node_call_cancel(c->call);
    (void) map_del(&c->owner->rows, c->digest);
    mem_free(c);
}

void image_copies_clear(struct image_copies *c) {
    void *row;
    for (size_t i = 0; map_next(&c->rows, &i, NULL, &row);) drop(row);
    map_fini(&c->rows);
}

static struct copy *row_of(struct image_copies *c, const Orlop__ImageName *file) {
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

/* Without memory the next look finds it. */
static void note(struct image_copies *c, const struct map *files, const char *digest,
                 const struct node *on) {
    const Orlop__ImageName *file = map_get(files, digest);
    struct copy *row = file ? row_of(c, file) : NULL;
    if (!row) return;
    if (!row->on) row->on = on;
    if (row->on != on) row->also = on;
}

static bool runs_there(const struct task *t) {
    return t->node && t->node->up && t->status.state == ORLOP__TASK_STATE__RUNNING;
}

static void find_runs(struct image_copies *c, const struct map *files) {
    void *value;
    for (size_t i = 0; map_next(&c->sched->state.tasks, &i, NULL, &value);) {
        const struct task *t = value;
        if (!runs_there(t)) continue;
        const Orlop__Service *def = t->def->def;
        note(c, files, def->image_digest, t->node);
        for (size_t k = 0; k < def->n_mounts; k++)
            note(c, files, def->mounts[k]->image_digest, t->node);
    }
}

/* Of each image that people gave us as a file. */
static int list_files(const struct state *s, struct map *ret) {
    const Orlop__ImageName *m;
    int r = 0;
    for (size_t i = 0; !r && (m = images_next(s, &i));)
        if (m->origin == ORLOP__IMAGE_ORIGIN__IMAGE_FILE && strlen(m->digest) < DIGEST_MAX)
            r = map_set(ret, m->digest, (void *) (uintptr_t) m);
    return r;
}

static void look_at(struct copy *c, struct sched *s, int64_t now_ms) {
    if (c->on) c->ran_ms = now_ms;
    if (c->also || now_ms - c->ran_ms >
                       IMAGE_COPIES_VERIFY_MS) { /* on several machines, or on none for long */
        drop(c);
        return;
    }
    if (c->call && now_ms - c->asked_ms > IMAGE_COPIES_TIMEOUT_MS) /* others wait for its place */
        bus_fail(c->call->stream, -ETIMEDOUT, "the copy to %s timed out", c->to);
    if (!c->on && c->state == KEPT) become(c, WANTED, now_ms); /* nothing keeps a prune from it */
    if (!c->on) return;                                        /* it may be on its way to another */
    if (*c->holder && !str_eq(c->holder, c->on->name)) memcpy(c->had, c->holder, sizeof c->had);
    snprintf(c->holder, sizeof c->holder, "%s", c->on->name);
    const struct node *to = state_node(&s->state, c->to);
    bool lost = !to || !to->up || to == c->on;
    if (c->state == KEPT && (lost || now_ms - c->since_ms > IMAGE_COPIES_VERIFY_MS))
        become(c, WANTED, now_ms);
    if (c->state == WANTED && !c->call && now_ms >= c->since_ms) ask(c, s);
}

static void look(struct image_copies *c, int64_t now_ms) {
    struct sched *s = c->sched;
    struct map files = {0};
    void *row;
    c->looked_ms = now_ms;
    for (size_t i = 0; map_next(&c->rows, &i, NULL, &row);)
        ((struct copy *) row)->on = ((struct copy *) row)->also = NULL;
    if (list_files(&s->state, &files) == 0) {
        if (map_len(&files)) find_runs(c, &files);
        for (size_t i = 0; map_next(&c->rows, &i, NULL, &row);) look_at(row, s, now_ms);
    }
    map_fini(&files);
}

static void scan_if_due(struct image_copies *c, int64_t interval_ms) {
    int64_t now_ms = clock_mono_ms();
    if (!c->sched->ready || map_len(&c->sched->state.nodes) <= 1)
        image_copies_clear(c);
    else if (now_ms - c->looked_ms >= interval_ms)
        look(c, now_ms);
}

void image_copies_scan(struct image_copies *c) {
    scan_if_due(c, IMAGE_COPIES_SCAN_MS);
}

/* ---- */

/* The last look may be older than its start. */
static bool runs_beside(const struct service *svc, const char *digest, const char *holder) {
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        if (runs_there(t) && !str_eq(t->node->name, holder) &&
            str_eq(t->def->def->image_digest, digest))
            return true;
    }
    return false;
}

bool image_copies_lack(struct image_copies *c, const struct service *svc, const char *digest,
                       char text[static ERR_TEXT_MAX]) {
    scan_if_due(c, IMAGE_COPIES_STATUS_MS);
    const struct copy *row = map_get(&c->rows, digest);
    if (!row || !row->on || row->state == KEPT || who_had_it(row, c->sched) ||
        runs_beside(svc, digest, row->holder))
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
