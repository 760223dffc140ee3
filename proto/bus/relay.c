// SPDX-License-Identifier: Apache-2.0
/* Stream forwarding with per-hop flow control. A message is consumed on one stream once it is queued on the other;
 * until then it is buffered here, up to one window. Credit cannot be revoked, so above BUS_RELAY_BYTES the largest
 * stream of the client with the most buffered data is aborted. Choosing the largest stream overall would let a
 * client with many small ones abort those of others. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "internal.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"

enum { RELAY_MAX = BUS_WINDOW + BUS_FRAME_MAX, PREFIX = sizeof(uint32_t), QUEUE_MIN = 4096 };
enum { ASKER_MAX = 32 };

static size_t waiting(const struct relay_queue *q) {
    return q->bytes.len - q->bytes.at;
}

static void set_cap(struct bus_stream *s, size_t cap) {
    struct bus *b = s->conn->bus;
    b->relay_bytes = b->relay_bytes - s->queue.bytes.cap + cap;
    s->queue.bytes.cap = cap;
}

static int append(struct bus_stream *s, const uint8_t *body, size_t len) {
    struct wire_bytes *b = &s->queue.bytes;
    size_t need = waiting(&s->queue) + PREFIX + len;
    if (need > RELAY_MAX) return -ENOBUFS; /* only a flood of tiny messages gets here */
    if (b->at > 0) {
        memmove(b->p, b->p + b->at, waiting(&s->queue));
        b->len -= b->at;
        b->at = 0;
    }
    if (need > b->cap) {
        size_t cap = b->cap ? b->cap : QUEUE_MIN;
        while (cap < need) cap *= 2;
        uint8_t *p = mem_resize(b->p, cap, 1);
        if (!p) return -ENOMEM;
        b->p = p;
        set_cap(s, cap);
    }
    uint32_t n = (uint32_t) len;
    memcpy(b->p + b->len, &n, PREFIX);
    memcpy(b->p + b->len + PREFIX, body, len);
    b->len += PREFIX + len;
    return 0;
}

void relay__fini(struct bus_stream *s) {
    set_cap(s, 0);
    mem_free(s->queue.bytes.p);
    s->queue.bytes = (struct wire_bytes){0};
}

static void fail_both(struct bus_stream *s, int code, const char *text) {
    struct bus_stream *other = s->relay;
    stream__fail(s, code, text);
    if (other) stream__fail(other, code, text);
}

void bus_stream_count_for(struct bus_stream *s, const char *asker) {
    snprintf(s->asker, sizeof s->asker, "%s", asker);
}

/* Who has asked for what S keeps: as we were told, since many may share a connection; else a member, with all its
 * connections, or one connection without a name. */
static const char *asker_of(const struct bus_stream *s, char buf[static ASKER_MAX]) {
    const struct bus_stream *asked = s->ours && s->relay ? s->relay : s;
    const struct bus_conn *c = asked->conn;
    if (*asked->asker) return asked->asker;
    if (*c->peer.name) return c->peer.name;
    snprintf(buf, ASKER_MAX, " %p", (const void *) c);
    return buf;
}

struct census {
    struct map kept; /* asker -> bytes */
    struct bus_stream *most;
    uintptr_t most_of_all; /* of its asker */
};

static void add_up(struct census *n, struct bus_stream *s, const char *asker) {
    uintptr_t all = (uintptr_t) map_get(&n->kept, asker) + s->queue.bytes.cap;
    (void) !map_set(&n->kept, asker, (void *) all); /* without memory the fullest stream goes */
}

static void choose(struct census *n, struct bus_stream *s, const char *asker) {
    uintptr_t all = (uintptr_t) map_get(&n->kept, asker);
    if (all < n->most_of_all) return;
    if (!n->most || all > n->most_of_all || s->queue.bytes.cap > n->most->queue.bytes.cap)
        n->most = s;
    n->most_of_all = all;
}

static void each_that_keeps(struct bus *b, struct census *n,
                            void (*then)(struct census *, struct bus_stream *, const char *)) {
    char buf[ASKER_MAX];
    list_each (it, &b->conns) {
        const struct table *t = &list_entry(it, struct bus_conn, link)->streams;
        for (size_t i = 0; i < t->cap; i++)
            for (struct bus_stream *s = t->buckets[i]; s; s = s->next)
                if (s->queue.bytes.cap) then(n, s, asker_of(s, buf));
    }
}

static void keep_bounded(struct bus *b) {
    while (b->relay_bytes > BUS_RELAY_BYTES) {
        struct census n = {0};
        each_that_keeps(b, &n, add_up);
        each_that_keeps(b, &n, choose);
        map_fini(&n.kept);
        if (!n.most) return;
        fail_both(n.most, -EBUSY,
                  "the stream is read too slowly, and the forwarding buffers are full");
    }
}

static struct bus_stream *find_rejected(struct bus *b, bus_asker_check *check, void *ctx,
                                        struct err *why) {
    list_each (it, &b->conns) {
        const struct table *t = &list_entry(it, struct bus_conn, link)->streams;
        for (size_t i = 0; i < t->cap; i++)
            for (struct bus_stream *s = t->buckets[i]; s; s = s->next)
                if (*s->asker && !s->over && check(ctx, s->asker, why) < 0) return s;
    }
    return NULL;
}

/* The callbacks of a failed stream can close others, so each search starts again. */
void bus_check_askers(struct bus *b, bus_asker_check *check, void *ctx) {
    struct err why = {0};
    for (struct bus_stream *s; (s = find_rejected(b, check, ctx, &why)) != NULL;)
        fail_both(s, why.code, why.text);
}

void relay__data(struct bus_stream *s, const uint8_t *body, size_t len) {
    struct bus_stream *to = s->relay;
    if (s->ops && s->ops->data) s->ops->data(s->ctx, s, body, len);
    if (!to) {
        stream__consume(s, len); /* its reader has gone; END or ERROR is under way */
        return;
    }
    int r = waiting(&to->queue) > 0 ? -EAGAIN : stream__send(to, body, len);
    if (r == 0) {
        stream__consume(s, len);
        return;
    }
    if (r == -EAGAIN) r = append(to, body, len);
    if (r < 0) fail_both(s, r, "cannot forward a message");
    keep_bounded(s->conn->bus);
}

void relay__writable(struct bus_stream *s) {
    struct relay_queue *q = &s->queue;
    while (waiting(q) > 0) {
        uint32_t n;
        memcpy(&n, q->bytes.p + q->bytes.at, PREFIX);
        int r = stream__send(s, q->bytes.p + q->bytes.at + PREFIX, n);
        if (r == -EAGAIN) return;
        if (r < 0) {
            fail_both(s, r, "cannot forward a message");
            return;
        }
        q->bytes.at += PREFIX + n;
        if (s->relay) stream__consume(s->relay, n);
    }
    relay__fini(s);
    if (q->end) bus_end(s);
}

/* The peer of S sends no more. Where that is who answers, nothing more is said to it: who has asked may never end, and would
 * keep a stream of a connection that all share. */
void relay__end(struct bus_stream *s) {
    struct bus_stream *to = s->relay;
    if (!to) return;
    if (waiting(&to->queue) > 0)
        to->queue.end = true;
    else
        bus_end(to);
    if (s->ours && !to->ours) bus_end(s);
}

/* After END in both directions the other one goes on until its queue is empty. */
void relay__over(struct bus_stream *s) {
    struct bus_stream *other = s->relay;
    s->relay = NULL;
    relay__fini(s); /* it sends no more */
    if (!other) return;
    other->relay = NULL;
    if (s->err.code != 0) stream__fail(other, s->err.code, s->err.text);
}

static void join(struct bus_stream *s, struct bus_stream *other) {
    s->ops = NULL;
    s->ctx = NULL;
    s->relayed = true;
    s->relay = other;
    /* What the old reader still held. */
    stream__consume(s, s->outstanding - s->owed - other->queue.early);
}

int bus_relay_first(struct bus_stream *to, const void *body, size_t len) {
    int r = waiting(&to->queue) > 0 ? -EAGAIN : bus_send(to, body, len);
    if (r != -EAGAIN) return r;
    r = append(to, body, len);
    if (r == 0) to->queue.early += len;
    return r;
}

void bus_relay(struct bus_stream *a, struct bus_stream *b) {
    ensure(a != b && !a->relayed && !b->relayed);
    a->held = b->held = true; /* within data(): that message has just been accounted for */
    join(a, b);
    join(b, a);
    if (a->over) relay__over(a);
    if (b->over) relay__over(b);
    if (a->remote_end && !a->over) relay__end(a);
    if (b->remote_end && !b->over) relay__end(b);
}

void bus_observe(struct bus_stream *s, const struct bus_stream_ops *ops, void *ctx) {
    ensure(s->relayed && !s->ops);
    s->ops = ops;
    s->ctx = ctx;
}
