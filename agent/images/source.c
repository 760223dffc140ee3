// SPDX-License-Identifier: Apache-2.0
/* The scheduler names a source node, which is dialed for IMAGE_TAKE. IMAGE_FETCH through the scheduler is the
 * fallback if the node has no address, is not reached within SOURCE_DIAL_MS or has the wrong identity.
 * A stream that breaks or stalls for SOURCE_STALL_MS resumes from another node.
 * The first node is asked for the image's blobs, so that those in this node's store can be omitted.
 * The scheduler request stays open throughout, so that the scheduler can offer this node as a source. */
#include "agent/images/source.h"

#include <errno.h>
#include <stdio.h>

#include "agent/images/internal.h"
#include "bus.pb-c.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum { TRIES = 8, ANSWER_BUDGET = 4096, BLOBS_BUDGET = 128 << 10, TICKET_MAX = 64 };

struct source {
    struct agent_images *owner;
    const struct source_ops *ops; /* NULL after source_end */
    void *ctx;
    char digest[IMAGE_DIGEST_MAX];
    struct bus_conn *scheduler;        /* NULL: disconnected */
    struct bus_stream *source_request; /* the open IMAGE_SOURCE stream, or NULL */
    bool answered;
    struct bus_conn *node; /* NULL: no source node is connected */
    bool connecting;       /* to that node, until IMAGE_TAKE is sent */
    char name[CERT_NAME_MAX + 1];
    uint8_t ticket[TICKET_MAX];
    size_t n_ticket;
    uint64_t from; /* offset in the whole archive */
    struct arrival *arrival;
    bool reuses_blobs;
    struct bus_stream *blobs_request; /* the open IMAGE_BLOBS stream, or NULL */
    struct workq_job job;             /* owns the next two while it runs */
    struct image_export_blobs blobs;
    struct omissions omitted;
    unsigned tries;
    bool progressed;    /* data arrived since the last stall check */
    struct timer timer; /* SOURCE_DIAL_MS once, then every SOURCE_STALL_MS */
    unsigned refs;      /* the caller, and connections with a pending callback */
};

static void unref(struct source *s) {
    if (--s->refs) return;
    agent_images__unref(s->owner);
    mem_free(s);
}

struct source *source_new(struct agent_images *a, struct arrival *arrival, bool reuses_blobs,
                          const struct source_ops *ops, void *ctx) {
    struct source *s = mem_zalloc(sizeof *s);
    if (!s) return NULL;
    s->owner = a;
    s->arrival = arrival;
    s->reuses_blobs = reuses_blobs;
    s->ops = ops;
    s->ctx = ctx;
    s->refs = 1;
    snprintf(s->digest, sizeof s->digest, "%s", arrival->digest);
    a->refs++;
    return s;
}

static void disconnect_node(struct source *s) {
    timer_stop(&s->timer);
    s->blobs_request = NULL; /* it closes with the connection */
    if (s->node) bus_conn_close(s->node);
    s->node = NULL;
}

static void fail_source(struct source *s, int code, const char *text) {
    struct err err = {0};
    err_say(&err, code, "%s", text);
    disconnect_node(s);
    s->ops->failed(s->ctx, &err);
}

static void check_stall(void *ctx) {
    struct source *s = ctx;
    bool progressed = s->progressed;
    s->progressed = false;
    if (!progressed) s->ops->stalled(s->ctx);
}

static void start_stall_detection(struct source *s, struct bus_stream *stream) {
    bus_end(stream);
    s->progressed = true;
    timer_repeat(&s->timer, s->owner->loop, SOURCE_STALL_MS, SOURCE_STALL_MS, check_stall, s);
    s->ops->opened(s->ctx, stream);
}

/* ---- through the scheduler ---- */

/* The relay can neither resume nor omit blobs. */
static void fetch_via_scheduler(struct source *s) {
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    struct bus_stream *stream;
    disconnect_node(s);
    ref.name = s->digest;
    s->arrival->is_planned = true;
    const bool wants_all = !s->from && !s->arrival->omitted.n;
    int r = wants_all ? -ENOTCONN : -EAGAIN;
    if (wants_all && s->scheduler)
        r = bus_request_pb(s->scheduler, ORLOP__METHOD__IMAGE_FETCH, &ref.base, s->ops->stream,
                           s->ctx, &stream);
    if (r < 0) {
        fail_source(s, r, "no reachable node has the rest of the image");
        return;
    }
    start_stall_detection(s, stream);
}

/* ---- from a node ---- */

static void fetch_from_node(struct source *s) {
    Orlop__ImageTake m = ORLOP__IMAGE_TAKE__INIT;
    Orlop__ImageBlob ranges[IMAGE_EXPORT_BLOBS_MAX], *pointers[IMAGE_EXPORT_BLOBS_MAX];
    const struct omissions *omitted = &s->arrival->omitted;
    struct bus_stream *stream;
    for (size_t i = 0; i < omitted->n; i++) {
        orlop__image_blob__init(&ranges[i]);
        ranges[i].offset = omitted->v[i].offset;
        ranges[i].bytes = omitted->v[i].len;
        pointers[i] = &ranges[i];
    }

    m.ticket = (ProtobufCBinaryData){s->n_ticket, s->ticket};
    m.from = s->from;
    m.omit = pointers;
    m.n_omit = omitted->n;
    s->connecting = false;
    timer_stop(&s->timer);
    int r = bus_request_pb(s->node, ORLOP__IMAGES_METHOD__IMAGE_TAKE, &m.base, s->ops->stream,
                           s->ctx, &stream);
    if (r < 0) {
        fetch_via_scheduler(s);
        return;
    }
    start_stall_detection(s, stream);
}

static bool request_other_source(struct source *s);

/* A partial transfer tries another node, because the relay cannot resume it. */
static void on_unreachable(struct source *s, const char *why) {
    log_info("image.source", "image=%s node=%s err=\"%s\" next=\"%s\"", s->digest, s->name, why,
             s->from ? "try another node" : "relay through the scheduler");
    if (!s->from || !request_other_source(s)) fetch_via_scheduler(s);
}

static void on_dial_timeout(void *ctx) {
    on_unreachable(ctx, "no response");
}

/* ---- the plan: which blobs to omit ---- */

static void find_reusable_blobs(void *ctx) {
    struct source *s = ctx;
    for (size_t i = 0; s->reuses_blobs && i < s->blobs.n; i++) {
        const struct image_export_blob *b = &s->blobs.v[i];
        if (!image_can_reuse_blob(s->owner->store, b->digest)) continue;
        if (omissions_add(&s->omitted, b->offset, b->len) < 0) return; /* the rest is fetched */
    }
}

static void fetch_as_planned(void *ctx) {
    struct source *s = ctx;
    /* The node may have been lost meanwhile, or the fetch cancelled. */
    if (s->node && !s->arrival->is_planned) {
        s->arrival->blobs = s->blobs;
        s->arrival->omitted = s->omitted;
        s->arrival->is_planned = true;
        fetch_from_node(s);
    }
    unref(s);
}

static void on_blobs_response(void *ctx, struct bus_stream *stream, const uint8_t *body,
                              size_t len) {
    struct source *s = ctx;
    SCOPED_ARENA(a, BLOBS_BUDGET);
    const Orlop__ImageBlobs *m = arena_unpack(&a, &orlop__image_blobs__descriptor, body, len);
    if (stream != s->blobs_request || !m || m->n_blobs > IMAGE_EXPORT_BLOBS_MAX) return;

    s->blobs.n = m->n_blobs;
    for (size_t i = 0; i < m->n_blobs; i++) {
        struct image_export_blob *b = &s->blobs.v[i];
        *b = (struct image_export_blob){.offset = m->blobs[i]->offset, .len = m->blobs[i]->bytes};
        snprintf(b->digest, sizeof b->digest, "%s", m->blobs[i]->digest);
    }
}

/* If the request has failed, the node is asked for all blobs. */
static void on_blobs_request_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct source *s = ctx;
    (void) err;
    if (stream != s->blobs_request) return;

    s->blobs_request = NULL;
    timer_stop(&s->timer);
    s->refs++;
    workq_queue(&s->owner->looks, &s->job, "", find_reusable_blobs, fetch_as_planned, s);
}

static void request_blobs(struct source *s) {
    static const struct bus_stream_ops ops = {.data = on_blobs_response,
                                              .closed = on_blobs_request_closed};
    Orlop__ImageTake m = ORLOP__IMAGE_TAKE__INIT;
    m.ticket = (ProtobufCBinaryData){s->n_ticket, s->ticket};
    if (bus_request_pb(s->node, ORLOP__IMAGES_METHOD__IMAGE_BLOBS, &m.base, &ops, s,
                       &s->blobs_request) < 0) {
        on_unreachable(s, "cannot send the request");
        return;
    }

    bus_end(s->blobs_request);
    /* The node may still be connecting to its own source. */
    timer_start(&s->timer, s->owner->loop, SOURCE_STALL_MS, on_dial_timeout, s);
}

/* ---- the connection ---- */

static void on_up(void *ctx, struct bus_conn *c) {
    struct source *s = ctx;
    if (c != s->node) return;
    if (!str_eq(bus_conn_peer(c).name, s->name))
        on_unreachable(s, "a different node responded at that address");
    else if (s->arrival->is_planned)
        fetch_from_node(s);
    else
        request_blobs(s);
}

static void on_dial_failed(void *ctx, struct bus_conn *c, const struct err *why) {
    struct source *s = ctx;
    if (c == s->node) on_unreachable(s, why->text);
}

/* If there was a stream, its close callback has already reported the result. */
static void on_down(void *ctx, struct bus_conn *c, const struct err *why) {
    struct source *s = ctx;
    bool last = bus_conn_is_closing(c);
    if (c == s->node && s->connecting)
        fail_source(s, why->code, why->text);
    else if (c == s->node)
        disconnect_node(s);
    if (last) unref(s);
}

static void dial(struct source *s, const char *address) {
    static const struct bus_conn_ops ops = {
        .up = on_up, .down = on_down, .dial_failed = on_dial_failed};
    char url[HOST_MAX];
    struct err err = {0};
    snprintf(url, sizeof url, "node://%s", address);
    if (bus_dial(s->owner->self.bus, url, &ops, s, &s->node, &err) < 0) {
        s->node = NULL;
        on_unreachable(s, err.text);
        return;
    }
    s->refs++;
    s->connecting = true;
    timer_start(&s->timer, s->owner->loop, s->owner->dial_ms, on_dial_timeout, s);
}

/* ---- the IMAGE_SOURCE request ---- */

static void on_source_response(void *ctx, struct bus_stream *stream, const uint8_t *body,
                               size_t len) {
    struct source *s = ctx;
    struct arena a;
    arena_init(&a, ANSWER_BUDGET);
    const Orlop__ImageSource *m = arena_unpack(&a, &orlop__image_source__descriptor, body, len);
    if (!m || s->answered || m->ticket.len > sizeof s->ticket) {
        bus_fail(stream, EBADMSG, "malformed response");
    } else {
        s->answered = true;
        snprintf(s->name, sizeof s->name, "%s", m->node);
        if (m->ticket.len) memcpy(s->ticket, m->ticket.data, m->ticket.len);
        s->n_ticket = m->ticket.len;
        if (*m->address)
            dial(s, m->address);
        else
            fetch_via_scheduler(s);
    }
    arena_fini(&a);
}

static void on_source_request_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct source *s = ctx;
    s->source_request = NULL;
    /* The pointer is only known to be valid while the stream is open. */
    s->scheduler = NULL;
    if (s->answered) return;
    s->answered = true;
    fail_source(s, err->code, err->text);
}

static void request_source(struct source *s) {
    static const struct bus_stream_ops ops = {.data = on_source_response,
                                              .closed = on_source_request_closed};
    Orlop__ImageWanted m = ORLOP__IMAGE_WANTED__INIT;
    m.digest = s->digest;
    m.node = s->owner->self.node;
    m.not_from = s->name;
    s->answered = false;
    int r = bus_request_pb(s->scheduler, ORLOP__IMAGES_METHOD__IMAGE_SOURCE, &m.base, &ops, s,
                           &s->source_request);
    if (r == 0) return;
    s->source_request = NULL;
    fail_source(s, r, "cannot ask the scheduler which node has the image");
}

/* Removes the callbacks first, so that the close is not reported. */
static void close_source_request(struct source *s, bool whole) {
    static const struct bus_stream_ops no_callbacks = {0};
    if (!s->source_request) return;
    bus_stream_accept(s->source_request, &no_callbacks, NULL);
    if (whole)
        bus_end(s->source_request);
    else
        bus_cancel(s->source_request);
    s->source_request = NULL;
}

/* ---- interface ---- */

void source_start_download(struct source *s, struct bus_conn *scheduler) {
    s->scheduler = scheduler;
    if (s->owner->self.bus)
        request_source(s);
    else
        fetch_via_scheduler(s);
}

static bool request_other_source(struct source *s) {
    if (!s->source_request || ++s->tries == TRIES) return false;
    disconnect_node(s);
    close_source_request(s, false);
    request_source(s);
    return true;
}

void source_record_progress(struct source *s) {
    if (s) s->progressed = true;
}

bool source_resume_from_other_node(struct source *s) {
    const uint64_t from = omissions_offset_after(&s->arrival->omitted, s->arrival->bytes);
    if (!s->node && !from) return false; /* the relay has delivered nothing */
    log_info("image.source", "image=%s node=%s bytes=%llu next=\"try another node\"", s->digest,
             s->name, (unsigned long long) from);
    s->from = from;
    return request_other_source(s);
}

void source_end(struct source *s, bool whole) {
    if (!s) return;
    s->ops = NULL;
    disconnect_node(s);
    close_source_request(s, whole);
    unref(s);
}
