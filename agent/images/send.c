// SPDX-License-Identifier: Apache-2.0
/* The sending side of IMAGE_FETCH, IMAGE_TAKE and IMAGE_SAVE. The thread pool reads one chunk at a time, and the next
 * only after it is sent. An image that is still downloading is polled every SPOOL_POLL_MS. A node that reads nothing
 * for STALL_MS is disconnected to free its slot.
 * A receiver that needs a blob which the download omits waits for the download to end, and then gets the stored image. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/images/incoming.h"
#include "agent/images/internal.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"

enum { CHUNK_BYTES = 256 << 10, SPOOL_POLL_MS = 20, STALL_MS = 60000 };

struct sending {
    struct list link;           /* in agent_images.sendings */
    char to[CERT_NAME_MAX + 1]; /* the receiving node; "" for a client */
    struct agent_images *owner;
    struct bus_stream *stream; /* NULL: closed */
    struct image_export *image;
    char digest[IMAGE_DIGEST_MAX]; /* "": IMAGE_SAVE of NAMES */
    struct strv names;
    struct omissions omitted;
    uint64_t at;             /* offset of the next byte to send */
    struct arrival *arrival; /* the incoming download; NULL if the image is stored */
    int spool;               /* ARRIVAL's file */
    int64_t starved_ms;      /* when the spool ran out of data; 0 while it has some */
    struct timer timer;      /* SPOOL_POLL_MS, STALL_MS */
    struct workq_job job;
    bool working;
    ssize_t n; /* unsent bytes in CHUNK, or a negative errno */
    struct err err;
    uint8_t chunk[CHUNK_BYTES];
};

static void free_sending(void *ctx) {
    struct sending *s = ctx;
    list_del(&s->link);
    agent_images__unref(s->owner);
    incoming_unref(s->arrival);
    fd_close(&s->spool);
    strv_fini(&s->names);
    mem_free(s);
}

/* Runs in the thread pool, because it may block on the store's lock. */
static void close_export_in_pool(void *ctx) {
    image_export_close(((struct sending *) ctx)->image);
}

static void close_sending(struct sending *s) {
    s->working = true;
    timer_stop(&s->timer);
    workq_queue(&s->owner->threads, &s->job, "", close_export_in_pool, free_sending, s);
}

static int open_image_export(struct sending *s) {
    struct image_store *store = s->owner->store;
    if (s->image) return 0;
    return *s->digest ? image_export_open(store, s->digest, s->at, &s->image, &s->err)
                      : image_export_open_named(store, s->names.v, s->names.n, &s->image, &s->err);
}

static ssize_t read_export_chunk(struct sending *s, size_t len, bool has_skipped) {
    int r = open_image_export(s);
    if (r == 0 && has_skipped) r = image_export_seek(s->image, s->at, &s->err);
    return r < 0 ? r : image_export_read(s->image, s->chunk, len, &s->err);
}

static uint64_t spool_position(const struct sending *s) {
    return omissions_count_before(&s->arrival->omitted, s->at);
}

static ssize_t read_partial_download(struct sending *s, size_t len) {
    ssize_t n = pread(s->spool, s->chunk, len, (off_t) spool_position(s));
    return n < 0 ? err_set(&s->err, -errno, "cannot read the partially received image") : n;
}

static void read_chunk(void *ctx) {
    struct sending *s = ctx;
    const uint64_t before = s->at;
    uint64_t run;
    s->at = omissions_skip(&s->omitted, s->at, &run);

    const size_t len = run < CHUNK_BYTES ? (size_t) run : CHUNK_BYTES;
    s->n = s->arrival ? read_partial_download(s, len) : read_export_chunk(s, len, s->at != before);
}

static void queue_read(struct sending *s);

static void on_spool_poll(void *ctx) {
    queue_read(ctx);
}

static void on_stall(void *ctx) {
    struct sending *s = ctx;
    bus_fail(s->stream, ETIMEDOUT, "the receiver read no image data for %d s", STALL_MS / 1000);
}

static void send_chunk(struct sending *s) {
    int r = bus_send(s->stream, s->chunk, (size_t) s->n);
    if (r == -EAGAIN) {
        if (*s->digest) timer_start(&s->timer, s->owner->loop, STALL_MS, on_stall, s);
        return;
    }
    timer_stop(&s->timer);
    s->at += (uint64_t) s->n;
    s->n = 0;
    s->starved_ms = 0;
    if (r < 0)
        bus_fail(s->stream, r, "cannot send image data");
    else
        queue_read(s);
}

static void wait_for_download_progress(struct sending *s) {
    int64_t now = clock_mono_ms();
    if (!s->starved_ms) s->starved_ms = now;
    if (now - s->starved_ms > STALL_MS)
        bus_fail(s->stream, EPIPE, "the source node's own download of the image stalled");
    else
        timer_start(&s->timer, s->owner->loop, SPOOL_POLL_MS, on_spool_poll, s);
}

static void on_end_of_data(struct sending *s) {
    int r = s->arrival ? incoming_is_complete_at(s->arrival, spool_position(s)) : 1;
    if (r < 0)
        bus_fail(s->stream, r, "the source node's own download of the image failed");
    else if (r == 0)
        wait_for_download_progress(s);
    else
        bus_end(s->stream);
}

static void on_chunk_read(void *ctx) {
    struct sending *s = ctx;
    s->working = false;
    if (!s->stream)
        close_sending(s);
    else if (s->n < 0)
        bus_fail(s->stream, (int) -s->n, "%s", s->err.text);
    else if (s->n == 0)
        on_end_of_data(s);
    else
        send_chunk(s);
}

static bool spool_has_what_is_wanted(const struct sending *s) {
    return s->arrival->is_planned && omissions_include(&s->omitted, &s->arrival->omitted);
}

static void queue_read(struct sending *s) {
    if (s->arrival && !spool_has_what_is_wanted(s)) {
        if (!s->arrival->over) {
            wait_for_download_progress(s);
            return;
        }
        incoming_unref(steal_ptr(&s->arrival));
    }

    int fd = s->arrival && s->spool < 0 ? incoming_open_spool_file(s->arrival) : s->spool;
    if (fd == -EAGAIN) {
        wait_for_download_progress(s);
    } else if (s->arrival && fd < 0) {
        bus_fail(s->stream, fd, "the source node's own download of the image failed");
    } else {
        s->spool = fd;
        s->working = true;
        workq_queue(&s->owner->threads, &s->job, "", read_chunk, on_chunk_read, s);
    }
}

static void on_writable(void *ctx, struct bus_stream *) {
    struct sending *s = ctx;
    if (!s->working && s->n > 0) send_chunk(s);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct sending *s = ctx;
    (void) err;
    s->stream = NULL;
    if (!s->working) close_sending(s);
}

static const struct bus_stream_ops ops = {
    .data = agent_images__reject_stream_data, .writable = on_writable, .closed = on_closed};

/* A node's first transfer may use extra slots, so that slow receivers do not lock out other
 * nodes. */
bool agent_images__has_send_slot(const struct agent_images *a, const char *to) {
    size_t all = 0, own = 0;
    list_each (it, &a->sendings) {
        all++;
        own += str_eq(list_entry(it, struct sending, link)->to, to);
    }
    return all < (own ? AGENT_IMAGES_SENDINGS_MAX : 2 * AGENT_IMAGES_SENDINGS_MAX);
}

/* At the transfer limit, fails STREAM and returns NULL. */
static struct sending *sending_new(struct agent_images *a, struct bus_stream *stream,
                                   const char *to) {
    struct sending *s = agent_images__has_send_slot(a, to) ? mem_zalloc(sizeof *s) : NULL;
    if (!s) {
        bus_fail(stream, EBUSY, "this node is already sending %d images",
                 AGENT_IMAGES_SENDINGS_MAX);
        return NULL;
    }
    s->owner = a;
    s->stream = stream;
    s->spool = -1;
    a->refs++;
    snprintf(s->to, sizeof s->to, "%s", to);
    list_add_tail(&a->sendings, &s->link);
    bus_stream_accept(stream, &ops, s);
    return s;
}

static int select_part(struct sending *s, const Orlop__ImageTake *take) {
    int r = 0;
    s->at = take->from;
    for (size_t i = 0; r == 0 && i < take->n_omit; i++)
        r = omissions_add(&s->omitted, take->omit[i]->offset, take->omit[i]->bytes);
    return r;
}

void agent_images__send(struct agent_images *a, struct bus_stream *stream, const char *to,
                        const char *digest, const Orlop__ImageTake *take) {
    struct sending *s = sending_new(a, stream, to);
    if (!s) return;
    if (take && select_part(s, take) < 0) {
        bus_fail(stream, EBADMSG, "the request is malformed");
        return;
    }

    snprintf(s->digest, sizeof s->digest, "%s", digest);
    s->arrival = incoming_find(&a->arrivals, digest);
    if (s->arrival) s->arrival->refs++;
    queue_read(s);
}

void agent_images__save(struct agent_images *a, struct bus_stream *stream, const char *const *names,
                        size_t n) {
    struct sending *s = sending_new(a, stream, "");
    int r = 0;
    if (!s) return;
    for (size_t i = 0; r == 0 && i < n; i++) r = strv_add(&s->names, names[i]);
    if (r < 0)
        bus_fail(stream, -r, "out of memory");
    else
        queue_read(s);
}
