// SPDX-License-Identifier: Apache-2.0
/* Image import: stream data passes through a socket to a thread that runs image_import_if. For a fetch, source.c
 * opens the stream and replaces it if it breaks.
 * If the socket is full, at most one window waits in `pending`, and no credit is returned until the thread reads it.
 * If the stream closes before END, the store discards the partial image. If the thread fails early, further data is
 * dropped and the response is its error. An import that waits for its turn has the socket, but no thread yet. */
#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/socket.h>

#include "agent/core/job_thread.h"
#include "agent/images/incoming.h"
#include "agent/images/internal.h"
#include "agent/images/source.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { PENDING_MAX = BUS_WINDOW + BUS_FRAME_MAX };

struct import {
    struct agent_images *owner;
    struct fair_share place;   /* in its owner's imports, or waiting_imports */
    struct bus_stream *stream; /* NULL: closed */
    char *name;
    bool built;
    uv_poll_t poll; /* room in the socket */
    int write_fd, read_fd;
    unsigned handles; /* the poll handle and the thread */
    bool polling, finished, ended /* END came */;
    atomic_bool whole;
    struct buf pending;
    size_t taken; /* of pending, given to the socket */
    size_t owed;  /* of pending, to streams that are over */

    int result;
    struct err err;
    struct image_info info;

    /* Of one that we fetch; else "" and the answer goes to the stream. */
    char digest[IMAGE_DIGEST_MAX];
    struct images_share share;
    agent_images_over over;
    void *ctx;
    struct source *source;   /* NULL: it is not fetched, or has come */
    struct arrival *arrival; /* the same */
    struct err refused;      /* why no more of it came */
};

static void start_waiting_imports(struct agent_images *a);

static void free_if_over(struct import *m) {
    if (m->handles || m->stream) return;
    fair_share_release(&m->place);
    start_waiting_imports(m->owner);
    agent_images__unref(m->owner);
    fd_close(&m->write_fd);
    fd_close(&m->read_fd);
    image_info_fini(&m->info);
    buf_fini(&m->pending);
    strv_fini(&m->share.in_use);
    mem_free(m->name);
    mem_free(m);
}

static void on_poll_closed(uv_handle_t *h) {
    struct import *m = container_of((uv_poll_t *) h, struct import, poll);
    m->handles--;
    fd_close(&m->write_fd); /* only now is libuv done with it */
    free_if_over(m);
}

/* [import thread] The sender is gone, or all of it came. */
static bool is_whole(void *ctx) {
    struct import *m = ctx;
    return atomic_load(&m->whole);
}

static void on_staged(void *ctx, int stage) {
    incoming_set_staging_dir(((struct import *) ctx)->arrival, stage);
}

static void run(void *ctx) {
    struct import *m = ctx;
    struct image_store *s = m->owner->store;
    const struct image_arrival a = {is_whole, on_staged, m, m->share.of};
    if (*m->digest)
        m->result = image_import_digest(s, m->read_fd, m->digest, &a, &m->info, &m->err);
    else if (m->share.of.tenant)
        m->result = image_import_for_tenant(s, m->read_fd, m->name, &a, &m->info, &m->err);
    else if (m->built)
        m->result = image_import_built(s, m->read_fd, m->name, is_whole, m, &m->info, &m->err);
    else
        m->result = image_import_if(s, m->read_fd, m->name, is_whole, m, &m->info, &m->err);
    fd_close(&m->read_fd); /* the loop's writes fail from here on */
}

/* No more bytes for the thread: it sees the end once it has read what is in the socket. */
static void end_input(struct import *m) {
    if (m->write_fd < 0 || uv_is_closing((uv_handle_t *) &m->poll)) return;
    (void) shutdown(m->write_fd, SHUT_WR); /* fails only when the thread has hung up: as good */
    uv_close((uv_handle_t *) &m->poll, on_poll_closed);
}

/* N bytes of pending are gone: room for as many more. */
static void give_credit(struct import *m, size_t n) {
    size_t old = n < m->owed ? n : m->owed;
    m->owed -= old;
    source_record_progress(m->source);
    if (m->stream && n > old) bus_consumed(m->stream, n - old);
}

static void drop_pending(struct import *m) {
    size_t rest = m->pending.len - m->taken;
    buf_reset(&m->pending);
    m->taken = 0;
    give_credit(m, rest);
}

static void on_room(uv_poll_t *h, int status, int events);

static void set_polling(struct import *m, bool on) {
    if (m->polling == on) return;
    m->polling = on;
    if (on)
        (void) uv_poll_start(&m->poll, UV_WRITABLE, on_room); /* fails only for a closing handle */
    else
        (void) uv_poll_stop(&m->poll);
}

static void flush(struct import *m) {
    if (uv_is_closing((uv_handle_t *) &m->poll)) {
        drop_pending(m);
        return;
    }
    while (m->taken < m->pending.len) {
        ssize_t n = send(m->write_fd, m->pending.data + m->taken, m->pending.len - m->taken,
                         MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n < 0 && errno == EINTR) continue;
        if (n < 0 && errno == EAGAIN) {
            set_polling(m, true);
            return;
        }
        if (n < 0) { /* the import has failed already: its result is on the way */
            end_input(m);
            drop_pending(m);
            return;
        }
        m->taken += (size_t) n;
        give_credit(m, (size_t) n);
    }
    buf_reset(&m->pending);
    m->taken = 0;
    set_polling(m, false);
    if (!m->ended) return;
    atomic_store(&m->whole, true);
    end_input(m);
}

static void on_room(uv_poll_t *h, int status, int events) {
    (void) status;
    (void) events;
    flush(container_of(h, struct import, poll));
}

static void on_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct import *m = ctx;
    if (m->finished) return;
    if (m->taken > BUS_WINDOW / 2) {
        buf_consume(&m->pending, m->taken);
        m->taken = 0;
    }
    bus_stream_hold(s);
    if (buf_add(&m->pending, body, len) < 0) {
        bus_fail(s, -buf_error(&m->pending), "out of memory");
        return;
    }
    if (m->arrival) m->arrival->bytes += len;
    flush(m);
}

static void on_end(void *ctx, struct bus_stream *s) {
    struct import *m = ctx;
    (void) s;
    m->ended = true;
    if (m->arrival) m->arrival->whole = true;
    if (!m->finished) flush(m);
}

static void on_closed(void *ctx, struct bus_stream *s, const struct err *err) {
    struct import *m = ctx;
    (void) s;
    m->stream = NULL;
    m->owed = m->pending.len - m->taken;
    if (!m->ended && m->source && source_resume_from_other_node(m->source)) return;
    if (!m->ended) m->refused = *err;
    /* After END the import goes on without its sender; what is still pending is sent. */
    if (!m->ended) end_input(m);
    free_if_over(m);
}

static const struct bus_stream_ops import_ops = {
    .data = on_data, .end = on_end, .closed = on_closed};

/* Why it did not come says more than that it did not. */
static void tell_over(struct import *m) {
    bool broken = m->result < 0 && m->refused.code;
    int code = m->refused.code < 0 ? m->refused.code : -m->refused.code;
    source_end(m->source, m->result >= 0);
    incoming_end_download(m->arrival);
    m->source = NULL;
    m->arrival = NULL;
    if (m->result >= 0 || m->result == -EAGAIN)
        agent_images__evict_over_quota(m->owner, &m->share.of);
    m->over(m->ctx, broken ? code : m->result, broken ? &m->refused : &m->err);
    if (m->stream) bus_cancel(m->stream);
}

static void answer(struct import *m) {
    struct strv in_use = {0};
    if (m->result >= 0 || m->result == -EAGAIN)
        agent_images__evict_over_quota(m->owner, &m->share.of);
    if (m->owner->in_use && !m->share.of.tenant) m->owner->in_use(m->owner->ctx, NULL, &in_use);
    agent_images__answer_info(m->stream, m->result, &m->err, &m->info, &in_use);
    strv_fini(&in_use);
}

static void on_done(void *ctx) {
    struct import *m = ctx;
    m->finished = true;
    collection_record_arrival(m->owner, m->result, 0, m->place.owner.set);
    drop_pending(m);
    end_input(m);
    if (m->over)
        tell_over(m);
    else
        answer(m);
    m->handles--;
    free_if_over(m);
}

static int open_socket(struct import *m) {
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0) return -errno;
    m->write_fd = fds[0];
    m->read_fd = fds[1];
    int r = uv_poll_init(m->owner->loop, &m->poll, m->write_fd); /* makes it non-blocking */
    if (r == 0) m->handles++;
    return r;
}

static int start_thread(struct import *m) {
    static const struct job_thread_ops thread_ops = {.run = run, .done = on_done};
    return job_thread_start(m->owner->loop, &thread_ops, m, NULL);
}

static int start(struct import *m, bool waits) {
    int r = open_socket(m);
    if (r == 0 && !waits) r = start_thread(m);
    if (r < 0) return r;

    m->handles++; /* the thread's, also while it waits */
    if (!waits) return 0;
    list_del(&m->place.node);
    list_add_tail(&m->owner->waiting_imports, &m->place.node);
    return 0;
}

/* Frees an import whose thread did not start. */
static void give_up(struct import *m) {
    if (m->handles) uv_close((uv_handle_t *) &m->poll, on_poll_closed);
    free_if_over(m);
}

static struct import *import_new(struct agent_images *a, const char *name, const char *app) {
    struct import *m = mem_zalloc(sizeof *m);
    if (!m || !(m->name = mem_strdup(name))) {
        mem_free(m);
        return NULL;
    }
    m->owner = a;
    m->write_fd = m->read_fd = -1;
    buf_init(&m->pending, PENDING_MAX);
    a->refs++;
    fair_share_take(&a->imports, &m->place, app);
    return m;
}

/* A tenant's first one waits for no other tenant: each image that is missing begins here. */
static bool has_place(const struct agent_images *a, const char *app) {
    const struct share_count n = fair_share_count(&a->imports, app);
    if (tenant_of(app).set && !n.tenant) return n.group < AGENT_IMAGES_TENANTS_MAX;
    return fair_share_is_free(&a->imports, app, AGENT_IMAGES_IMPORTS_MAX,
                              AGENT_IMAGES_TENANT_PULLS_MAX);
}

static void start_waiting_imports(struct agent_images *a) {
    while (!list_empty(&a->waiting_imports) && has_place(a, "")) {
        struct import *m = list_entry(a->waiting_imports.next, struct import, place.node);
        list_del(&m->place.node);
        list_add_tail(&a->imports, &m->place.node);

        const int r = start_thread(m);
        if (r == 0) continue;
        m->result = err_set(&m->err, r, "import");
        on_done(m);
    }
}

static bool may_wait(const struct agent_images *a, const char *owner) {
    return !tenant_of(owner).set &&
           fair_share_count(&a->waiting_imports, owner).group < AGENT_IMAGES_WAITING_MAX;
}

void agent_images__import(struct agent_images *a, struct bus_stream *s,
                          const Orlop__ImageImportRequest *q) {
    char owner[TENANT_FULL_MAX];
    const bool waits = !has_place(a, tenant_full(q->tenant, "", owner));
    if (waits && !may_wait(a, owner)) {
        bus_fail(s, EBUSY, "too many imports are in progress on this node: try again later");
        return;
    }
    struct import *m = import_new(a, *q->tenant ? q->stored_name : q->name, owner);
    if (!m) {
        bus_fail(s, ENOMEM, "out of memory");
        return;
    }
    m->built = q->built;
    agent_images__quota_init(&m->share, a, owner, q->image_bytes);
    int r = start(m, waits);
    if (r < 0) {
        bus_fail(s, -r, "import: %s", err_text(r));
        give_up(m);
        return;
    }
    m->stream = s;
    bus_stream_accept(s, &import_ops, m);
}

static void on_opened(void *ctx, struct bus_stream *s) {
    ((struct import *) ctx)->stream = s;
}

/* Nobody has it, or gives it: the thread ends without an image. */
static void on_refused(void *ctx, const struct err *err) {
    struct import *m = ctx;
    m->refused = *err;
    end_input(m);
}

static void on_stalled(void *ctx) {
    struct import *m = ctx;
    if (m->stream && !m->ended) bus_fail(m->stream, ETIMEDOUT, "the image transfer stalled");
}

static const struct source_ops source_ops = {&import_ops, on_opened, on_refused, on_stalled};

/* NULL: no memory. */
static struct import *fetched_new(struct agent_images *a, const char *digest, const char *app) {
    struct import *m = import_new(a, "", app);
    if (!m) return NULL;
    snprintf(m->digest, sizeof m->digest, "%s", digest);
    m->arrival = incoming_new(&a->arrivals, digest);
    /* A digest is no secret, so a tenant gets no blob merely by naming it. */
    m->source = m->arrival ? source_new(a, m->arrival, !tenant_of(app).set, &source_ops, m) : NULL;
    if (m->source) return m;
    if (m->arrival) incoming_end_download(m->arrival);
    free_if_over(m);
    return NULL;
}

int agent_images__fetch(struct agent_images *a, struct bus_conn *c, const char *digest,
                        const struct agent_images_wanted *w, agent_images_over over, void *ctx,
                        struct err *err) {
    const char *app = w->app ? w->app : "";
    if (!has_place(a, app))
        return err_say(err, -EAGAIN, "waiting for other image transfers to finish");
    struct import *m = fetched_new(a, digest, app);
    if (!m) return err_set(err, -ENOMEM, "cannot fetch an image");
    if (w->image_bytes) agent_images__quota_init(&m->share, a, w->app, w->image_bytes);
    int r = start(m, false);
    if (r < 0) {
        source_end(m->source, false);
        incoming_end_download(m->arrival);
        give_up(m);
        return err_set(err, r, "cannot fetch an image");
    }
    m->over = over;
    m->ctx = ctx;
    source_start_download(m->source, c);
    return 0;
}
