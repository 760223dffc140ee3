// SPDX-License-Identifier: Apache-2.0
#include "snap_capture.h"

#include <errno.h>

#include "proto/base/mem.h"
#include "proto/model/microvm.h"
#include "proto/model/snapshot_names.h"
#include "scheduler/fanout/node_call.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/features/snapshots/state/snaps.h"
#include "scheduler/features/snapshots/state/snaps_quota.h"
#include "snapshot_pack.pb-c.h"
#include "tree_transfer.h"

enum { CAPTURE_RESPONSE_BYTES = 4 << 20 };
#define BIND_UNREACHABLE "Orlop's state, or a link or disk in another bind mount"

struct capture_leg {
    struct snap_capture *capture;
    struct node_call *call; /* NULL: closed */
    const char *node;
    Orlop__CaptureRequest *request;
    Orlop__CaptureNews__Step step; /* the last step that the node reported */
};

struct snap_capture {
    struct sched *sched;
    struct choice *choice;
    snap_capture_done done;
    void *ctx;
    Orlop__CaptureNews__Step awaited;
    /* For a streaming capture, which reads one node at a time: */
    const char *to;
    uint64_t move;
    struct tree_transfer *transfer;

    size_t n_legs, n_heard;
    struct capture_leg legs[];
};

void snap_capture_cancel(struct snap_capture *t) {
    tree_transfer_cancel(t->transfer);
    for (size_t i = 0; i < t->n_legs; i++)
        if (t->legs[i].step == ORLOP__CAPTURE_NEWS__STEP__SEALED)
            node_call_detach(t->legs[i].call);
        else
            node_call_cancel(t->legs[i].call);
    mem_free(t);
}

const char *snap_capture_awaited_node(const struct snap_capture *t) {
    for (size_t i = 0; i < t->n_legs; i++)
        if (t->legs[i].step != t->awaited) return t->legs[i].node;
    return "";
}

/* Frees T. */
static void finish_capture(struct snap_capture *t, const struct err *err) {
    snap_capture_done done = t->done;
    void *ctx = t->ctx;
    snap_capture_cancel(t);
    done(ctx, err);
}

static int send_next_step(struct snap_capture *t, struct err *why) {
    Orlop__CaptureOrder m = ORLOP__CAPTURE_ORDER__INIT;
    m.step = t->awaited == ORLOP__CAPTURE_NEWS__STEP__WARM    ? ORLOP__CAPTURE_ORDER__STEP__HOOKS
             : t->awaited == ORLOP__CAPTURE_NEWS__STEP__READY ? ORLOP__CAPTURE_ORDER__STEP__FREEZE
                                                              : ORLOP__CAPTURE_ORDER__STEP__GO_ON;
    int r = selection_check_still_valid(t->choice, &t->sched->state, why);
    if (m.step == ORLOP__CAPTURE_ORDER__STEP__GO_ON)
        t->choice->snap.moment_unix_ms = sched_now_ms(t->sched);
    for (size_t i = 0; !r && i < t->n_legs; i++)
        if ((r = bus_send_pb(t->legs[i].call->stream, &m.base)) < 0)
            err_set(why, r, "node %s", t->legs[i].node);
    t->awaited++;
    t->n_heard = 0;
    return r;
}

/* MADE is the volume's create request, which another node stores. Driver options could mount any host path there. */
static int copy_volume_create_request(struct arena *a, const ProtobufCBinaryData *made,
                                      Orlop__SnapPart *p) {
    if (!made->len) return 0;
    const Orlop__VolumeCreateRequest *m =
        made->len <= SNAP_MADE_BYTES
            ? arena_unpack(a, &orlop__volume_create_request__descriptor, made->data, made->len)
            : NULL;
    if (!m || m->n_options) return -EBADMSG;
    if (!(p->made.data = arena_alloc(a, made->len))) return -ENOMEM;
    memcpy(p->made.data, made->data, p->made.len = made->len);
    return 0;
}

static int add_captured_tree(const struct capture_leg *leg, Orlop__SnapPlace *place,
                             const Orlop__CapturedTree *tree) {
    struct choice *c = leg->capture->choice;
    char name[TENANT_FULL_MAX];
    if (tree->elsewhere && *place->path)
        selection_note_omission(c, "host path %.100s: " SNAP_BIND_UNSUPPORTED, place->path);
    else if (tree->elsewhere)
        selection_note_omission(c, "volume %s, which driver options store elsewhere",
                                tenant_bare(place->volume));
    /* An omission note makes a move fail, and a path that does not exist need not be moved. */
    if (*tree->omission && *place->path && (*tree->tree || !leg->capture->to))
        selection_note_omission(c, "host path %.100s: %s", place->path, tree->omission);
    if (tree->lacks_data)
        selection_mark_unsaved(c, place, tree->elsewhere ? BIND_UNREACHABLE : tree->omission);
    if (!*tree->tree && snap_is_memory(place))
        selection_note_omission(c, "%s, which was not running",
                                snap_describe_place(c->snap.app, place, name));
    if (!*tree->tree) return 0;
    if (!snaps_is_tree_digest(tree->tree) ||
        (tree->bytes | tree->new_bytes | tree->listing_bytes) >> 50)
        return -EBADMSG;
    if (!*place->volume && tree->machine != place->machine) return -EBADMSG;
    Orlop__SnapPart *p = pb_new(&c->arena, snap_part);
    if (!p) return -ENOMEM;
    p->place = place;
    place->machine = tree->machine;
    if (*place->path) place->file = arena_strdup(&c->arena, tree->file);
    p->tree = arena_strdup(&c->arena, tree->tree);
    p->bytes = tree->bytes;
    p->listing_bytes = tree->listing_bytes;
    p->node = arena_strdup(&c->arena, leg->node);
    PB_LIST_ADD_WORD(&c->arena, p, nodes, leg->capture->to ? leg->capture->to : leg->node);
    PB_LIST_ADD(&c->arena, &c->snap, parts, p);
    c->snap.new_bytes += tree->new_bytes;
    if (c->arena.exhausted) return -ENOMEM;
    return c->flags & SELECT_MADE ? copy_volume_create_request(&c->arena, &tree->made, p) : 0;
}

static int apply_node_progress(struct capture_leg *leg, const Orlop__CaptureNews *m) {
    struct choice *c = leg->capture->choice;
    if (!m || m->step != leg->capture->awaited || m->step == leg->step) return -EBADMSG;
    if (m->step == ORLOP__CAPTURE_NEWS__STEP__SEALED && m->n_trees != leg->request->n_places)
        return -EBADMSG;
    int r = 0;
    for (size_t i = 0; !r && m->step == ORLOP__CAPTURE_NEWS__STEP__SEALED && i < m->n_trees; i++)
        r = add_captured_tree(leg, leg->request->places[i]->place, m->trees[i]);
    for (size_t i = 0; i < m->n_notes && i < SELECTION_NOTES_MAX; i++)
        selection_note_omission(c, "%s", m->notes[i]);
    if (m->still_us > c->snap.still_us) c->snap.still_us = m->still_us;
    leg->step = m->step;
    return r;
}

static int stream_from_next_node(struct snap_capture *t, struct err *why);

static void on_node_capture_response(void *ctx, struct node_call *call, const void *message) {
    struct capture_leg *leg = ctx;
    struct snap_capture *t = leg->capture;
    struct err err = {0};
    int r = apply_node_progress(leg, message);
    if (r < 0) err_set(&err, r, "invalid response from node %s", call->node);
    if (!r && ++t->n_heard < t->n_legs && (!t->to || stream_from_next_node(t, &err) == 0)) return;
    if (r < 0 || t->awaited == ORLOP__CAPTURE_NEWS__STEP__SEALED || send_next_step(t, &err) < 0)
        finish_capture(t, &err);
}

static void on_node_capture_closed(void *ctx, const struct node_call *call, const struct err *err) {
    struct capture_leg *leg = ctx;
    struct snap_capture *t = leg->capture;
    struct err why = *err;
    if (leg->step == ORLOP__CAPTURE_NEWS__STEP__SEALED) return;
    if (!why.code || why.code == -ECONNRESET)
        err_say(&why, -EHOSTDOWN, "connection lost; nothing was saved");
    if (map_len(&t->sched->state.nodes) > 1 || why.code == -EHOSTDOWN)
        err_wrap(&why, why.code, "node %s", call->node);
    finish_capture(t, &why);
}

/* A receiving node validates and limits micro-VM files differently from container files, so the
 * scheduler sets the kind instead of trusting the source. A volume keeps the kind that it was
 * created with; a wrong one only prevents its container from starting. */
static void set_microvm_flags(const struct state *s, const Orlop__CaptureRequest *q) {
    for (size_t i = 0; i < q->n_places; i++) {
        const struct task *t = state_task(s, q->places[i]->task);
        if (t) q->places[i]->place->machine = microvm_wanted(t->def->def);
    }
}

static const struct node_call_ops leg_ops = {.type = &orlop__capture_news__descriptor,
                                             .decode_bytes = CAPTURE_RESPONSE_BYTES,
                                             .streaming = true,
                                             .response = on_node_capture_response,
                                             .done = on_node_capture_closed};

static int start_capture_on_node(struct snap_capture *t, const char *node, Orlop__CaptureRequest *q,
                                 struct err *why) {
    struct capture_leg *leg = &t->legs[t->n_legs++];
    *leg = (struct capture_leg){.capture = t, .node = node, .request = q};
    int r = node_call_start(t->sched, node, ORLOP__SNAPSHOT_METHOD__NODE_CAPTURE, &q->base,
                            &leg_ops, leg, &leg->call);
    if (r == -ENOTCONN) return err_say(why, -EAGAIN, "node %s is not connected", node);
    if (r < 0) return err_set(why, r, "cannot send a request to node %s", node);
    bus_stream_urgent(leg->call->stream);
    return 0;
}

int snap_capture_begin(struct sched *s, struct choice *c, uint64_t room_bytes,
                       snap_capture_done done, void *ctx, struct snap_capture **ret,
                       struct err *why) {
    struct snap_capture *t = mem_zalloc(sizeof *t + map_len(&c->nodes) * sizeof *t->legs);
    const char *node;
    void *value;
    int r = 0;
    if (!t) return err_set(why, -ENOMEM, "snapshot");
    *t = (struct snap_capture){.sched = s,
                               .choice = c,
                               .done = done,
                               .ctx = ctx,
                               .awaited = ORLOP__CAPTURE_NEWS__STEP__WARM};
    for (size_t i = 0; !r && map_next(&c->nodes, &i, &node, &value);) {
        Orlop__CaptureRequest *q = value;
        q->limited = room_bytes != UINT64_MAX;
        q->room_bytes = room_bytes;
        q->store_counts = snaps_quota_is_of_store(&s->state, &c->snap);
        set_microvm_flags(&s->state, q);
        r = start_capture_on_node(t, node, q, why);
    }
    if (r < 0)
        snap_capture_cancel(t);
    else
        *ret = t;
    return r;
}

/* ---- streaming ---- */

static void on_node_data_streamed(void *ctx, const struct err *err) {
    struct capture_leg *leg = ctx;
    struct snap_capture *t = leg->capture;
    Orlop__PackOrder o = ORLOP__PACK_ORDER__INIT;
    struct err why = *err;
    t->transfer = NULL;
    o.kind = ORLOP__PACK_ORDER__KIND__REPORT;
    o.app = leg->request->app;
    o.move = t->move;
    if (!why.code && node_call_start(t->sched, leg->node, ORLOP__PACK_METHOD__NODE_PACK, &o.base,
                                     &leg_ops, leg, &leg->call) < 0)
        err_say(&why, -EAGAIN, "cannot send a request to node %s now", leg->node);
    if (why.code) finish_capture(t, &why);
}

static int stream_from_next_node(struct snap_capture *t, struct err *why) {
    struct capture_leg *leg = &t->legs[t->n_heard];
    const struct tree_transfer_request o = {
        .app = t->choice->snap.app, .node = t->to, .done = on_node_data_streamed, .ctx = leg};
    return tree_transfer_begin_live(t->sched, &o, leg->node, leg->request, t->move, &t->transfer,
                                    why);
}

int snap_capture_stream(struct sched *s, struct choice *c, const char *to, uint64_t move,
                        snap_capture_done done, void *ctx, struct snap_capture **ret,
                        struct err *why) {
    struct snap_capture *t = mem_zalloc(sizeof *t + map_len(&c->nodes) * sizeof *t->legs);
    const char *node;
    void *request;
    if (!t) return err_set(why, -ENOMEM, "move");
    *t = (struct snap_capture){.sched = s,
                               .choice = c,
                               .done = done,
                               .ctx = ctx,
                               .awaited = ORLOP__CAPTURE_NEWS__STEP__SEALED,
                               .to = to,
                               .move = move};
    for (size_t i = 0; map_next(&c->nodes, &i, &node, &request);) {
        set_microvm_flags(&s->state, request);
        t->legs[t->n_legs++] = (struct capture_leg){.capture = t, .node = node, .request = request};
    }
    int r = stream_from_next_node(t, why);
    if (r < 0)
        snap_capture_cancel(t);
    else
        *ret = t;
    return r;
}
