// SPDX-License-Identifier: Apache-2.0
/* SEND, RECEIVE and SHIP use the scheduler's stream. OFFER uses the stream that the authorized peer opens. FETCH
 * connects to the source, verifies its name, opens IMAGE_TAKE and reports the result to the scheduler.
 * A job is freed once its stream, pipe, connection and timer are all closed. */
#include "agent/snapshot/transfer.h"

#include <errno.h>

#include "agent/images/images.h"
#include "agent/prepare/volumes.h"
#include "agent/snapshot/dirs.h"
#include "agent/snapshot/internal.h"
#include "agent/snapshot/live.h"
#include "agent/snapshot/stream_pipe.h"
#include "agent/snapshot/upload.h"
#include "images.pb-c.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/model/fair_share.h"
#include "proto/model/tenant.h"
#include "runtime/snapshot/cipher.h"
#include "runtime/snapshot/live.h"

enum { PACK_DIAL_MS = 3000 };

struct pack_job {
    struct asnapshots *part;
    struct fair_share slot;
    unsigned users;
    struct arena arena;
    const Orlop__PackOrder *order;
    struct snapstore_id *trees, *bases;
    struct snap_sources sources; /* of a live sender */
    uint64_t lacking_bytes;
    struct bus_stream *asked; /* NULL: closed, or owned by `conduit` */
    struct stream_pipe *conduit;
    struct agent_images_peer guest;
    struct bus_conn *source; /* NULL: not connecting or connected */
    struct timer timer;
};

static void release_job(struct pack_job *j) {
    if (--j->users) return;
    fair_share_release(&j->slot);
    snap_sources_close(&j->sources);
    arena_fini(&j->arena);
    mem_free(j);
}

static void disconnect_source_node(struct pack_job *j) {
    if (!j->source) return;
    bus_conn_close(steal_ptr(&j->source));
    timer_stop(&j->timer);
}

/* --- data transfer ---------------------------------------------------------------------------- */

static bool is_sender(const Orlop__PackOrder *o) {
    return o->kind == ORLOP__PACK_ORDER__KIND__SEND || o->kind == ORLOP__PACK_ORDER__KIND__OFFER;
}

static int send_or_receive_snapshot(void *ctx, struct snapstore_pipe pipe,
                                    const atomic_bool *cancel, struct err *err) {
    struct pack_job *j = ctx;
    const Orlop__PackOrder *o = j->order;
    char path[SNAPDIR_PATH_MAX];
    const struct snapstore store =
        snapdir_tenant_store(&j->part->core->paths, o->app, cancel, path);
    struct snapstore_pack pack = {
        j->trees, o->n_trees, pipe, o->dialogue, o->most_bytes, o->most_listing_bytes, j->bases};
    struct snapstore_cipher cipher = {0};
    if (o->kind == ORLOP__PACK_ORDER__KIND__SHIP)
        return snap_upload_to_bucket(&store, j->trees, o, err);
    if (o->live)
        return is_sender(o) ? snap_live_send_current_files(&j->part->core->paths, o->move,
                                                           &j->sources, pipe, cancel, err)
                            : snapstore_receive_live(&store, &pipe, o->live->n_places,
                                                     &j->lacking_bytes, err);
    int r = o->key.len ? snapstore_cipher_init(&cipher, o->key.data, &pack.pipe, err) : 0;
    if (r == 0)
        r = is_sender(o) ? snapstore_send(&store, &pack, err)
                         : snapstore_receive(&store, &pack, &j->lacking_bytes, err);
    snapstore_cipher_fini(&cipher);
    return r;
}

static void on_transfer_done(void *ctx, const struct err *err) {
    struct pack_job *j = ctx;
    const Orlop__PackOrder *o = j->order;
    log_info("snapshot.pack", "app=%s kind=%d trees=%zu node=%s new_bytes=%llu err=\"%s\"", o->app,
             (int) o->kind, o->n_trees, o->node, (unsigned long long) j->lacking_bytes,
             err->code ? err->text : "");
    j->conduit = NULL;
    j->part->core->jobs--;
    disconnect_source_node(j);
    if (j->asked && err->code)
        bus_fail(j->asked, err->code, "%s", err->text);
    else if (j->asked)
        bus_end(j->asked);
    release_job(j);
}

static void start_pipe(struct pack_job *j, struct bus_stream *s) {
    static const struct stream_pipe_ops ops = {send_or_receive_snapshot, on_transfer_done};
    int r = j->part->core->stop == CORE_RUNS
                ? stream_pipe_start(j->part->core->loop, s, j->order->n_trees, &ops, j, &j->conduit)
                : -ESHUTDOWN;
    if (r < 0) {
        bus_fail(s, r, "cannot start the snapshot transfer: %s", err_text(r));
        if (j->asked) bus_fail(j->asked, r, "cannot start the snapshot transfer: %s", err_text(r));
        return;
    }
    j->users++;
    j->part->core->jobs++;
}

/* ---- between nodes ---- */

static void on_scheduler_stream_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct pack_job *j = ctx;
    (void) err;
    j->asked = NULL;
    if (j->conduit) stream_pipe_cancel(j->conduit, -ECANCELED, "the operation was cancelled");
    agent_images_revoke_peer(&j->guest);
    disconnect_source_node(j);
    release_job(j);
}

static void accept_scheduler_stream(struct pack_job *j, struct bus_stream *s) {
    static const struct bus_stream_ops ops = {.closed = on_scheduler_stream_closed};
    j->asked = s;
    j->users++;
    bus_stream_accept(s, &ops, j);
}

static void on_peer_connected(struct agent_images_peer *g, struct bus_stream *s,
                              const Orlop__ImageTake *) {
    agent_images_revoke_peer(g);
    start_pipe(container_of(g, struct pack_job, guest), s);
}

static int offer_snapshot_to_peer(struct pack_job *j, struct agent_images *images,
                                  struct err *err) {
    Orlop__ImageOffered m = ORLOP__IMAGE_OFFERED__INIT;
    j->guest.takes = on_peer_connected;
    int r = agent_images_authorize_peer(images, &j->guest, j->order->node, &j->order->ticket,
                                        &m.port, err);
    if (r == 0 && bus_send_pb(j->asked, &m.base) < 0)
        r = err_set(err, -ENOMEM, "cannot send the response");
    return r;
}

static void fail_source_unreachable(struct pack_job *j, const char *why) {
    disconnect_source_node(j);
    if (j->asked) bus_fail(j->asked, EHOSTUNREACH, "node %s: %s", j->order->node, why);
}

static void on_source_up(void *ctx, struct bus_conn *c) {
    static const struct bus_stream_ops nobody = {0};
    struct pack_job *j = ctx;
    Orlop__ImageTake m = ORLOP__IMAGE_TAKE__INIT;
    struct bus_stream *s;
    if (c != j->source) return;
    m.ticket = j->order->ticket;
    timer_stop(&j->timer);
    if (!str_eq(bus_conn_peer(c).name, j->order->node))
        fail_source_unreachable(j, "a different node responded at that address");
    else if (bus_request_pb(c, ORLOP__IMAGES_METHOD__IMAGE_TAKE, &m.base, &nobody, NULL, &s) < 0)
        fail_source_unreachable(j, "cannot send the request");
    else
        start_pipe(j, s);
}

static void on_source_failed(void *ctx, struct bus_conn *c, const struct err *why) {
    if (c == ((struct pack_job *) ctx)->source) fail_source_unreachable(ctx, why->text);
}

static void on_source_down(void *ctx, struct bus_conn *c, const struct err *why) {
    struct pack_job *j = ctx;
    bool last = bus_conn_is_closing(c);
    if (c == j->source) fail_source_unreachable(j, why->text);
    if (last) release_job(j);
}

static void on_source_timeout(void *ctx) {
    fail_source_unreachable(ctx, "no response");
}

static int fetch_snapshot_from_peer(struct pack_job *j, struct agent_images *images,
                                    struct err *err) {
    static const struct bus_conn_ops ops = {
        .up = on_source_up, .down = on_source_down, .dial_failed = on_source_failed};
    struct bus *bus = agent_images_bus(images);
    char url[HOST_MAX];
    snprintf(url, sizeof url, "node://%s", j->order->address);
    if (!bus || bus_dial(bus, url, &ops, j, &j->source, NULL) < 0) {
        j->source = NULL;
        return err_say(err, -EHOSTUNREACH, "cannot connect to node %s", j->order->node);
    }
    j->users++;
    timer_start(&j->timer, j->part->core->loop, PACK_DIAL_MS, on_source_timeout, j);
    return 0;
}

/* --- the request ------------------------------------------------------------------------------ */

/* An empty name becomes an ID that no tree has. */
static bool parse_bases(struct pack_job *j, const Orlop__PackOrder *o) {
    if (!o->n_bases) return true;
    if (!o->dialogue || o->n_bases != o->n_trees) return false;

    j->bases = arena_alloc(&j->arena, o->n_bases * sizeof *j->bases);
    for (size_t i = 0; j->bases && i < o->n_bases; i++) {
        j->bases[i] = (struct snapstore_id){0};
        if (*o->bases[i] && snapstore_id_parse(o->bases[i], &j->bases[i]) < 0) return false;
    }
    return j->bases != NULL;
}

static int parse_transfer_request(struct pack_job *j, const uint8_t *body, size_t len,
                                  struct err *err) {
    const Orlop__PackOrder *o = arena_unpack(&j->arena, &orlop__pack_order__descriptor, body, len);
    bool ok = o && o->kind >= ORLOP__PACK_ORDER__KIND__SEND &&
              o->kind <= ORLOP__PACK_ORDER__KIND__REPORT &&
              (!o->live || (o->move && str_eq(o->live->app, o->app))) && volumes_name_ok(o->app) &&
              (!o->n_most_bytes || o->n_most_bytes == o->n_trees) &&
              (!o->key.len || (o->key.len == SNAPSTORE_KEY_BYTES && !o->dialogue)) &&
              (o->kind != ORLOP__PACK_ORDER__KIND__SHIP || (o->key.len && o->bucket));
    if (ok) ok = (j->trees = arena_alloc(&j->arena, (o->n_trees + 1) * sizeof *j->trees)) != NULL;
    for (size_t i = 0; ok && i < o->n_trees; i++)
        ok = snapstore_id_parse(o->trees[i], &j->trees[i]) == 0;
    j->order = o;
    return ok && parse_bases(j, o) ? 0 : err_say(err, -EBADMSG, "malformed request");
}

static int check_transfer_limit(const struct asnapshots *p, const char *app, struct err *err) {
    if (p->core->stop != CORE_RUNS) return err_say(err, -ESHUTDOWN, "the agent is shutting down");
    if (fair_share_is_free(&p->packs, app, SNAP_TRANSFER_MAX, SNAP_TRANSFER_MAX / 2)) return 0;
    return err_say(err, -EBUSY, "too many snapshot transfers on this node; retry later");
}

bool snap_transfer_is_running_for_move(const struct asnapshots *p, uint64_t move) {
    list_each_entry (const struct pack_job, j, &p->packs, slot.node)
        if (j->conduit && j->order->move == move) return true;
    return false;
}

static int open_live_sources(struct pack_job *j, struct err *err) {
    if (snap_transfer_is_running_for_move(j->part, j->order->move))
        return err_say(err, -EBUSY, "the previous transfer is still in progress");
    return snap_sources_open(&j->sources, &j->arena, j->part->core, j->order->live, err);
}

static int begin_job(struct pack_job *j, struct agent_images *images, struct bus_stream *s,
                     struct err *err) {
    bool offers = j->order->kind == ORLOP__PACK_ORDER__KIND__OFFER;
    if (j->order->kind == ORLOP__PACK_ORDER__KIND__REPORT)
        return snap_live_respond_with_result(&j->part->core->paths, j->order->move, s, err);
    int r = j->order->live && is_sender(j->order) ? open_live_sources(j, err) : 0;
    if (r < 0) return r;
    fair_share_take(&j->part->packs, &j->slot, j->order->app);
    if (!offers && j->order->kind != ORLOP__PACK_ORDER__KIND__FETCH) {
        start_pipe(j, s);
        return 0;
    }
    accept_scheduler_stream(j, s);
    return offers ? offer_snapshot_to_peer(j, images, err)
                  : fetch_snapshot_from_peer(j, images, err);
}

bool snap_transfer_handle_request(struct asnapshots *p, struct agent_images *images,
                                  struct bus_stream *s, uint32_t method, const uint8_t *body,
                                  size_t len) {
    struct err err = {0};
    if (method != ORLOP__PACK_METHOD__NODE_PACK) return false;
    struct pack_job *j = core_require_alloc(mem_alloc(sizeof *j));
    *j = (struct pack_job){.part = p, .users = 1};
    list_init(&j->slot.node);
    list_init(&j->guest.link);
    arena_init(&j->arena, ASNAPSHOTS_REQUEST_BUDGET);
    int r = parse_transfer_request(j, body, len, &err);
    if (r == 0) r = check_transfer_limit(p, j->order->app, &err);
    if (r == 0) r = begin_job(j, images, s, &err);
    if (r < 0) bus_fail(s, r, "%s", err.text);
    release_job(j);
    return true;
}

void snap_transfer_cancel(struct asnapshots *p) {
    list_each_entry (struct pack_job, j, &p->packs, slot.node) {
        if (j->conduit) stream_pipe_cancel(j->conduit, -ESHUTDOWN, "the agent is shutting down");
        agent_images_revoke_peer(&j->guest);
        if (j->asked) bus_fail(j->asked, ESHUTDOWN, "the agent is shutting down");
    }
}
