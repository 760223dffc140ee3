// SPDX-License-Identifier: Apache-2.0
#include "transport.h"

#include <errno.h>

#include "bus.pb-c.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

enum { CHUNK = 128 << 10 };

/* A queued message. In `done`, it waits for its callback to run. */
struct parcel {
    struct list link;
    struct rpc_out out;
    size_t left;
    struct raft_io_send *req;
    int status;
};

/* An outbound stream and its queue. */
struct way {
    struct links *links;
    struct bus_stream *stream; /* NULL if not open */
    struct list queue;
    size_t queued;
    bool ends; /* close after the last message: a snapshot stream */
};

struct inlet {
    struct list link;
    struct peer *peer; /* NULL once the peer is closed */
    struct bus_stream *stream;
    struct rpc_in in;
};

struct peer {
    struct list link;
    struct links *links;
    uint64_t id;
    struct bus_conn *conn;
    struct way all, snapshot;
    struct list inlets;
    unsigned n_inlets;
    int64_t heard_ms;
    bool no_room;
    bool too_old;
};

void transport_init(struct links *l, uint64_t self,
                    void (*deliver)(void *ctx, uint64_t from, struct rpc_in *in), void *ctx) {
    *l = (struct links){.self = self, .deliver = deliver, .ctx = ctx};
    list_init(&l->peers);
    list_init(&l->done);
}

static struct peer *find_peer(const struct links *l, uint64_t id) {
    list_each_entry (struct peer, p, &l->peers, link)
        if (p->id == id) return p;
    return NULL;
}

static struct peer *find_or_create_peer(struct links *l, uint64_t id) {
    struct peer *p = find_peer(l, id);
    if (p) return p;
    p = mem_zalloc(sizeof *p);
    if (!p) return NULL;
    *p =
        (struct peer){.links = l, .id = id, .all.links = l, .snapshot = {.links = l, .ends = true}};
    list_init(&p->all.queue);
    list_init(&p->snapshot.queue);
    list_init(&p->inlets);
    list_add_tail(&l->peers, &p->link);
    return p;
}

/* --- sending --------------------------------------------------------------------------------- */

static void complete_message(struct links *l, struct parcel *p, int status) {
    list_del(&p->link);
    p->status = status;
    list_add_tail(&l->done, &p->link);
}

static void fail_queue(struct way *w, int status) {
    while (!list_empty(&w->queue))
        complete_message(w->links, list_entry(w->queue.next, struct parcel, link), status);
    w->queued = 0;
}

/* Detaches the stream's callbacks first, so that none of them reaches W. */
static void close_outbound(struct way *w, int status) {
    static const struct bus_stream_ops no_callbacks = {0};
    if (w->stream) {
        bus_stream_accept(w->stream, &no_callbacks, NULL);
        bus_cancel(w->stream);
    }
    w->stream = NULL;
    fail_queue(w, status);
}

/* Sends as much of P as the stream accepts now. */
static int send_message_chunks(struct way *w, struct parcel *p) {
    static uint8_t chunk[CHUNK]; /* event loop only */
    while (p->left) {
        size_t n = p->left < sizeof chunk ? p->left : sizeof chunk;
        if (!bus_may_send(w->stream, n)) return -EAGAIN;
        ensure(rpc_copy_encoded_bytes(&p->out, chunk, n) == n);
        int r = bus_send(w->stream, chunk, n);
        if (r < 0) return r;
        p->left -= n;
    }
    return 0;
}

static void flush_queue(struct way *w) {
    while (w->stream && !list_empty(&w->queue)) {
        struct parcel *p = list_entry(w->queue.next, struct parcel, link);
        int r = send_message_chunks(w, p);
        if (r == -EAGAIN) return;
        if (r < 0) {
            close_outbound(w, RAFT_NOCONNECTION);
            return;
        }
        w->queued -= p->out.size;
        complete_message(w->links, p, 0);
    }
    if (w->stream && w->ends) bus_end(w->stream);
}

static void on_writable(void *ctx, struct bus_stream *) {
    flush_queue(ctx);
}

static void on_outbound_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct way *w = ctx;
    if (err->code) log_debug("raft.link", "why=\"%s\"", err->text);
    w->stream = NULL;
    fail_queue(w, RAFT_NOCONNECTION);
}

static const struct bus_stream_ops outbound_ops = {.writable = on_writable,
                                                   .closed = on_outbound_closed};

static int open_outbound(struct peer *p, struct way *w) {
    Orlop__RaftOpen open = ORLOP__RAFT_OPEN__INIT;
    open.from = p->links->self;
    if (!p->conn) return -ENOTCONN;
    int r = bus_request_pb(p->conn, ORLOP__METHOD__RAFT, &open.base, &outbound_ops, w, &w->stream);
    if (r == 0 && !w->ends) bus_stream_urgent(w->stream);
    return r;
}

void transport_connect(struct links *l, uint64_t id, struct bus_conn *conn) {
    struct peer *p = conn ? find_or_create_peer(l, id) : find_peer(l, id);
    if (!p) return;
    if (p->conn) {
        close_outbound(&p->all, RAFT_NOCONNECTION);
        close_outbound(&p->snapshot, RAFT_NOCONNECTION);
    }
    p->conn = conn;
    (void) open_outbound(p, &p->all); /* on failure, the next send retries */
}

/* Returns the stream for OUT, opening it if needed, or NULL if none is available. */
static struct way *outbound_for(struct peer *p, const struct rpc_out *out) {
    struct way *w = out->snapshot.base ? &p->snapshot : &p->all;
    if (w->stream) return w->ends ? NULL : w; /* one snapshot at a time */
    return open_outbound(p, w) == 0 ? w : NULL;
}

void transport_send(struct links *l, uint64_t to, struct rpc_out *out, struct raft_io_send *req) {
    struct parcel *n = mem_zalloc(sizeof *n);
    ensure(n); /* without it, the callback could not be queued */
    *n = (struct parcel){.out = *out, .left = out->size, .req = req};
    struct peer *p = find_peer(l, to);
    struct way *w = p ? outbound_for(p, out) : NULL;
    bool full = w && !list_empty(&w->queue) && w->queued + out->size > TRANSPORT_QUEUE_BYTES;
    if (!w || full) {
        complete_message(l, n, RAFT_NOCONNECTION);
        return;
    }
    w->queued += out->size;
    list_add_tail(&w->queue, &n->link);
    flush_queue(w);
}

void transport_run_send_callbacks(struct links *l) {
    struct list due;
    list_init(&due);
    list_move_all(&due, &l->done);
    while (!list_empty(&due)) {
        struct parcel *p = list_entry(due.next, struct parcel, link);
        list_del(&p->link);
        if (p->req && p->req->cb) p->req->cb(p->req, p->status);
        rpc_out_fini(&p->out);
        mem_free(p);
    }
}

/* --- receiving ------------------------------------------------------------------------------- */

static void on_data(void *ctx, struct bus_stream *stream, const uint8_t *data, size_t len) {
    struct inlet *i = ctx;
    while (i->peer && len) {
        int r = rpc_feed_input(&i->in, &data, &len);
        if (r == 0) return;
        if (r < 0) {
            log_warn("raft.message", "member=%lu error=%d", (unsigned long) i->peer->id, r);
            bus_fail(stream, r, "malformed Raft message");
            return;
        }
        i->peer->heard_ms = clock_mono_ms();
        if (i->in.message->what_case == ORLOP__RAFT_MESSAGE__WHAT__NOT_SET)
            i->peer->no_room = i->in.message->no_room;
        i->peer->links->deliver(i->peer->links->ctx, i->peer->id, &i->in);
        rpc_in_fini(&i->in);
    }
}

static void on_end(void *, struct bus_stream *stream) {
    bus_end(stream);
}

static void on_inbound_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct inlet *i = ctx;
    (void) err;
    if (i->peer) {
        list_del(&i->link);
        i->peer->n_inlets--;
    }
    rpc_in_fini(&i->in);
    mem_free(i);
}

void transport_accept(struct links *l, uint64_t from, struct bus_stream *stream) {
    static const struct bus_stream_ops ops = {
        .data = on_data, .end = on_end, .closed = on_inbound_closed};
    struct peer *p = find_or_create_peer(l, from);
    struct inlet *i = p && p->n_inlets < TRANSPORT_INBOUND_MAX ? mem_zalloc(sizeof *i) : NULL;
    if (!i) {
        bus_fail(stream, -EBUSY, "too many Raft streams from member %lu", (unsigned long) from);
        return;
    }
    i->peer = p;
    i->stream = stream;
    rpc_in_init(&i->in);
    list_add_tail(&p->inlets, &i->link);
    p->n_inlets++;
    bus_stream_accept(stream, &ops, i);
}

/* --- shutdown and status --------------------------------------------------------------------- */

static void close_peer(struct peer *p) {
    close_outbound(&p->all, RAFT_CANCELED);
    close_outbound(&p->snapshot, RAFT_CANCELED);
    list_each_safe (it, &p->inlets) {
        struct inlet *i = list_entry(it, struct inlet, link);
        list_del(&i->link);
        i->peer = NULL;
        bus_cancel(i->stream);
    }
}

void transport_close(struct links *l) {
    list_each_safe (it, &l->peers) {
        struct peer *p = list_entry(it, struct peer, link);
        close_peer(p);
        list_del(&p->link);
        mem_free(p);
    }
    while (!list_empty(&l->done)) transport_run_send_callbacks(l);
}

bool transport_is_up(const struct links *l, uint64_t id) {
    const struct peer *p = find_peer(l, id);
    return p && p->conn && p->all.stream;
}

bool transport_sends_snapshot(const struct links *l, uint64_t id) {
    const struct peer *p = find_peer(l, id);
    return p && p->snapshot.stream;
}

void transport_set_too_old(struct links *l, uint64_t id, bool too_old) {
    struct peer *p = too_old ? find_or_create_peer(l, id) : find_peer(l, id);
    if (p) p->too_old = too_old;
}

bool transport_is_too_old(const struct links *l, uint64_t id) {
    const struct peer *p = find_peer(l, id);
    return p && p->too_old;
}

int64_t transport_last_seen_ms(const struct links *l, uint64_t id) {
    const struct peer *p = find_peer(l, id);
    return p ? p->heard_ms : 0;
}

bool transport_peer_has_disk_space(const struct links *l, uint64_t id) {
    const struct peer *p = find_peer(l, id);
    return p && !p->no_room;
}
