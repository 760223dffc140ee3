// SPDX-License-Identifier: Apache-2.0
/* The scheduler names a source node, which is dialed for IMAGE_TAKE. IMAGE_FETCH through the scheduler is the
 * fallback if the node has no address, is not reached within DIAL_MS or has the wrong identity, or if the scheduler
 * is older. A stream that breaks or stalls for SOURCE_STALL_MS resumes from another node.
 * The scheduler request stays open throughout, so that the scheduler can offer this node as a source. */
#include "agent/images/source.h"

#include <errno.h>
#include <stdio.h>

#include "agent/images/internal.h"
#include "bus.pb-c.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum { DIAL_MS = 3000, TRIES = 8, ANSWER_BUDGET = 4096, TICKET_MAX = 64 };

struct source {
    struct agent_images *owner;
    const struct source_ops *ops; /* NULL: it has ended */
    void *ctx;
    char digest[IMAGE_DIGEST_MAX];
    struct bus_conn *scheduler; /* NULL: it is lost */
    struct bus_stream *asked;   /* NULL: no question is open */
    bool told;
    struct bus_conn *node; /* NULL: none is dialed */
    char name[CERT_NAME_MAX + 1];
    uint8_t ticket[TICKET_MAX];
    size_t n_ticket;
    uint64_t from;
    unsigned tries;
    bool moved;         /* since the last look */
    struct timer timer; /* DIAL_MS, then SOURCE_STALL_MS again and again */
    unsigned refs;      /* the caller, and connections with a pending callback */
};

static void unref(struct source *s) {
    if (--s->refs) return;
    agent_images__unref(s->owner);
    mem_free(s);
}

struct source *source_new(struct agent_images *a, const char *digest, const struct source_ops *ops,
                          void *ctx) {
    struct source *s = mem_zalloc(sizeof *s);
    if (!s) return NULL;
    *s = (struct source){.owner = a, .ops = ops, .ctx = ctx, .refs = 1};
    snprintf(s->digest, sizeof s->digest, "%s", digest);
    a->refs++;
    return s;
}

static void hang_up(struct source *s) {
    timer_stop(&s->timer);
    if (s->node) bus_conn_close(s->node);
    s->node = NULL;
}

static void fail(struct source *s, int code, const char *text) {
    struct err err = {0};
    err_say(&err, code, "%s", text);
    hang_up(s);
    s->ops->failed(s->ctx, &err);
}

static void on_look(void *ctx) {
    struct source *s = ctx;
    bool moved = s->moved;
    s->moved = false;
    if (!moved) s->ops->stalled(s->ctx);
}

static void opened(struct source *s, struct bus_stream *stream) {
    bus_end(stream);
    s->moved = true;
    timer_repeat(&s->timer, s->owner->loop, SOURCE_STALL_MS, SOURCE_STALL_MS, on_look, s);
    s->ops->opened(s->ctx, stream);
}

/* ---- by the scheduler ---- */

/* It gives an image from its first byte on. */
static void fetch(struct source *s) {
    Orlop__ImageRef ref = ORLOP__IMAGE_REF__INIT;
    struct bus_stream *stream;
    hang_up(s);
    ref.name = s->digest;
    int r = s->from ? -EAGAIN : -ENOTCONN;
    if (!s->from && s->scheduler)
        r = bus_request_pb(s->scheduler, ORLOP__METHOD__IMAGE_FETCH, &ref.base, s->ops->stream,
                           s->ctx, &stream);
    if (r < 0) {
        fail(s, r, "no reachable node has the rest of the image");
        return;
    }
    opened(s, stream);
}

/* ---- from a node ---- */

static void take(struct source *s) {
    Orlop__ImageTake m = ORLOP__IMAGE_TAKE__INIT;
    struct bus_stream *stream;
    m.ticket = (ProtobufCBinaryData){s->n_ticket, s->ticket};
    m.from = s->from;
    timer_stop(&s->timer);
    int r = bus_request_pb(s->node, ORLOP__IMAGES_METHOD__IMAGE_TAKE, &m.base, s->ops->stream,
                           s->ctx, &stream);
    if (r < 0) {
        fetch(s);
        return;
    }
    opened(s, stream);
}

static bool ask_again(struct source *s);

/* The scheduler gives no rest of an image. */
static void not_reached(struct source *s, const char *why) {
    log_info("image.source", "image=%s node=%s err=\"%s\" next=\"%s\"", s->digest, s->name, why,
             s->from ? "try another node" : "relay through the scheduler");
    if (!s->from || !ask_again(s)) fetch(s);
}

static void on_up(void *ctx, struct bus_conn *c) {
    struct source *s = ctx;
    if (c != s->node) return;
    if (str_eq(bus_conn_peer(c).name, s->name))
        take(s);
    else
        not_reached(s, "a different node responded at that address");
}

static void on_dial_failed(void *ctx, struct bus_conn *c, const struct err *why) {
    struct source *s = ctx;
    if (c == s->node) not_reached(s, why->text);
}

/* The stream has been told already. */
static void on_down(void *ctx, struct bus_conn *c, const struct err *why) {
    struct source *s = ctx;
    (void) why;
    if (c == s->node)
        hang_up(s); /* and comes back here */
    else
        unref(s);
}

static void on_late(void *ctx) {
    not_reached(ctx, "no response");
}

static void dial(struct source *s, const char *address) {
    static const struct bus_conn_ops ops = {
        .up = on_up, .down = on_down, .dial_failed = on_dial_failed};
    char url[HOST_MAX];
    struct err err = {0};
    snprintf(url, sizeof url, "node://%s", address);
    if (bus_dial(s->owner->self.bus, url, &ops, s, &s->node, &err) < 0) {
        s->node = NULL;
        not_reached(s, err.text);
        return;
    }
    s->refs++;
    timer_start(&s->timer, s->owner->loop, DIAL_MS, on_late, s);
}

/* ---- the scheduler's answer ---- */

static void on_told(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct source *s = ctx;
    struct arena a;
    arena_init(&a, ANSWER_BUDGET);
    const Orlop__ImageSource *m = arena_unpack(&a, &orlop__image_source__descriptor, body, len);
    if (!m || s->told || m->ticket.len > sizeof s->ticket) {
        bus_fail(stream, EBADMSG, "malformed response");
    } else {
        s->told = true;
        snprintf(s->name, sizeof s->name, "%s", m->node);
        if (m->ticket.len) memcpy(s->ticket, m->ticket.data, m->ticket.len);
        s->n_ticket = m->ticket.len;
        if (*m->address)
            dial(s, m->address);
        else
            fetch(s);
    }
    arena_fini(&a);
}

static void on_asked_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct source *s = ctx;
    (void) stream;
    s->asked = NULL;
    if (err->code != -ENOSYS) s->scheduler = NULL; /* nothing says any more that it is there */
    if (s->told) return;
    s->told = true;
    if (err->code == -ENOSYS)
        fetch(s);
    else
        fail(s, err->code, err->text);
}

static void ask(struct source *s) {
    static const struct bus_stream_ops ops = {.data = on_told, .closed = on_asked_closed};
    Orlop__ImageWanted m = ORLOP__IMAGE_WANTED__INIT;
    union {
        const char *in;
        char *out;
    } node = {s->owner->self.node}; /* protobuf-c has no const */
    m.digest = s->digest;
    m.node = node.out;
    m.not_from = s->name;
    s->told = false;
    int r = bus_request_pb(s->scheduler, ORLOP__IMAGES_METHOD__IMAGE_SOURCE, &m.base, &ops, s,
                           &s->asked);
    if (r == 0) return;
    s->asked = NULL;
    fail(s, r, "cannot ask the scheduler which node has the image");
}

/* Its end is nothing to us any more. */
static void close_question(struct source *s, bool whole) {
    static const struct bus_stream_ops nobody = {0};
    if (!s->asked) return;
    bus_stream_accept(s->asked, &nobody, NULL);
    if (whole)
        bus_end(s->asked);
    else
        bus_cancel(s->asked);
    s->asked = NULL;
}

/* ---- */

void source_begin(struct source *s, struct bus_conn *scheduler) {
    s->scheduler = scheduler;
    if (s->owner->self.bus)
        ask(s);
    else
        fetch(s);
}

static bool ask_again(struct source *s) {
    if (!s->asked || ++s->tries == TRIES) return false;
    hang_up(s);
    close_question(s, false);
    ask(s);
    return true;
}

void source_moved(struct source *s) {
    if (s) s->moved = true;
}

bool source_again(struct source *s, uint64_t from) {
    if (!s->node && !from) return false; /* by the scheduler, who has nothing of it */
    log_info("image.source", "image=%s node=%s bytes=%llu next=\"try another node\"", s->digest,
             s->name, (unsigned long long) from);
    s->from = from;
    return ask_again(s);
}

void source_end(struct source *s, bool whole) {
    if (!s) return;
    s->ops = NULL;
    hang_up(s);
    close_question(s, whole);
    unref(s);
}
