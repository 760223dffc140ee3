// SPDX-License-Identifier: Apache-2.0
/*   the stream ──► come ──► reading ──► RUN ──► writing ──► going ──► the stream
 *
 * The lock guards `come` and `going`. The thread swaps them with its own buffers and wakes the loop, which
 * returns flow-control credit and sends the output. */
#include "agent/snapshot/stream_pipe.h"

#include <errno.h>
#include <pthread.h>
#include <string.h>

#include "agent/core/job_thread.h"
#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum { CONDUIT_PIECE = 256 << 10, CONDUIT_TREE_MS = 2000 };

struct stream_pipe {
    const struct stream_pipe_ops *ops;
    void *ctx;
    struct bus_stream *stream; /* NULL: closed */
    struct job_thread *thread;
    atomic_bool cancel;

    struct buf reading, writing; /* owned by the thread */
    size_t read_at;
    int64_t patience_ms;
    struct err result;

    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct buf come, going;
    size_t credit;
    bool ended; /* the peer has half-closed */
    struct err broken;
};

/* ---- the thread ---- */

static void swap_buffers(struct buf *a, struct buf *b) {
    const struct buf was = *a;
    *a = *b;
    *b = was;
}

static bool has_input(const struct stream_pipe *c) {
    return c->come.len || c->ended;
}

static bool is_output_sent(const struct stream_pipe *c) {
    return !c->going.len;
}

int64_t stream_pipe_timeout_ms(int64_t patience_ms, int64_t waited_ms, size_t bytes) {
    int64_t most_ms =
        patience_ms > STREAM_PIPE_STALL_S * 1000 ? patience_ms : STREAM_PIPE_STALL_S * 1000;
    patience_ms += (int64_t) bytes * 1000 / STREAM_PIPE_LEAST_BYTES_A_SECOND - waited_ms;
    return patience_ms < most_ms ? patience_ms : most_ms;
}

/* The caller holds the lock. */
static int wait_until(struct stream_pipe *c, bool (*condition)(const struct stream_pipe *),
                      struct err *err) {
    bool is_slow = c->patience_ms < STREAM_PIPE_STALL_S * 1000 / 2;
    int64_t began_ms = clock_mono_ms(),
            until_ms = began_ms + (c->patience_ms < STREAM_PIPE_STALL_S * 1000
                                       ? c->patience_ms
                                       : STREAM_PIPE_STALL_S * 1000);
    const struct timespec until = {until_ms / 1000, until_ms % 1000 * 1000000};
    while (!c->broken.code && !condition(c))
        if (pthread_cond_clockwait(&c->changed, &c->lock, CLOCK_MONOTONIC, &until) == ETIMEDOUT)
            return is_slow
                       ? err_say(err, -ETIMEDOUT, "the snapshot transfer is slower than %d KiB/s",
                                 STREAM_PIPE_LEAST_BYTES_A_SECOND >> 10)
                       : err_say(err, -ETIMEDOUT, "the snapshot transfer stalled for %d s",
                                 (int) ((until_ms - began_ms) / 1000));
    c->patience_ms = stream_pipe_timeout_ms(c->patience_ms, clock_mono_ms() - began_ms,
                                            condition == has_input ? c->come.len : c->writing.len);
    return c->broken.code ? err_say(err, c->broken.code, "%s", c->broken.text) : 0;
}

static int pass_output_to_loop(struct stream_pipe *c, struct err *err) {
    if (!c->writing.len) return 0;
    pthread_mutex_lock(&c->lock);
    int r = wait_until(c, is_output_sent, err);
    if (r == 0) swap_buffers(&c->writing, &c->going);
    pthread_mutex_unlock(&c->lock);
    job_thread_notify(c->thread);
    return r;
}

static int wait_for_input_from_loop(struct stream_pipe *c, struct err *err) {
    buf_reset(&c->reading);
    c->read_at = 0;
    pthread_mutex_lock(&c->lock);
    int r = wait_until(c, has_input, err);
    if (r == 0) swap_buffers(&c->reading, &c->come);
    c->credit += c->reading.len;
    pthread_mutex_unlock(&c->lock);
    job_thread_notify(c->thread);
    return r < 0 || c->reading.len ? r : err_say(err, -ENODATA, "the snapshot is truncated");
}

static int read_from_stream(void *ctx, void *data, size_t n, struct err *err) {
    struct stream_pipe *c = ctx;
    int r = pass_output_to_loop(c, err);
    for (size_t done = 0; r == 0 && done < n;) {
        size_t len = c->reading.len - c->read_at;
        if (len > n - done) len = n - done;
        if (len) memcpy((char *) data + done, c->reading.data + c->read_at, len);
        done += len;
        c->read_at += len;
        if (done < n) r = wait_for_input_from_loop(c, err);
    }
    return r;
}

static int write_to_stream(void *ctx, const void *data, size_t n, struct err *err) {
    struct stream_pipe *c = ctx;
    int r = 0;
    for (size_t done = 0, len; r == 0 && done < n; done += len) {
        len = CONDUIT_PIECE - c->writing.len;
        if (len > n - done) len = n - done;
        if (buf_add(&c->writing, (const char *) data + done, len) < 0)
            return err_set(err, -ENOMEM, "cannot send the snapshot");
        if (c->writing.len == CONDUIT_PIECE) r = pass_output_to_loop(c, err);
    }
    return r;
}

static void count_saved_bytes(void *ctx, size_t n) {
    struct stream_pipe *c = ctx;
    c->patience_ms = stream_pipe_timeout_ms(c->patience_ms, 0, n);
}

static void run_pipe(void *arg) {
    struct stream_pipe *c = arg;
    const struct snapstore_pipe pipe = {
        .read = read_from_stream, .write = write_to_stream, .saved = count_saved_bytes, .ctx = c};
    int r = c->ops->run(c->ctx, pipe, &c->cancel, &c->result);
    if (r == 0) r = pass_output_to_loop(c, &c->result);
    pthread_mutex_lock(&c->lock);
    if (r == 0 && c->going.len) r = wait_until(c, is_output_sent, &c->result);
    c->result.code = r;
    if (r == -ECANCELED && c->broken.code) c->result = c->broken;
    pthread_mutex_unlock(&c->lock);
}

/* ---- the loop ---- */

/* The caller holds the lock. */
static void set_error_and_cancel(struct stream_pipe *c, int code, const char *text) {
    if (!c->broken.code) err_say(&c->broken, code, "%s", text);
    c->cancel = true;
}

static void unlock_and_signal(struct stream_pipe *c) {
    pthread_cond_signal(&c->changed);
    pthread_mutex_unlock(&c->lock);
}

void stream_pipe_cancel(struct stream_pipe *c, int code, const char *text) {
    pthread_mutex_lock(&c->lock);
    set_error_and_cancel(c, code, text);
    unlock_and_signal(c);
}

static void free_pipe(struct stream_pipe *c) {
    buf_fini(&c->reading);
    buf_fini(&c->writing);
    buf_fini(&c->come);
    buf_fini(&c->going);
    mem_free(c);
}

static void on_done(void *ctx) {
    static const struct bus_stream_ops nobody = {0};
    struct stream_pipe *c = ctx;
    if (c->stream) {
        bus_consumed(c->stream, c->come.len);
        bus_stream_accept(c->stream, &nobody, NULL);
        if (c->result.code)
            bus_fail(c->stream, c->result.code, "%s", c->result.text);
        else
            bus_end(c->stream);
    }
    c->ops->over(c->ctx, &c->result);
    free_pipe(c);
}

static void send_output_and_credit(void *ctx) {
    struct stream_pipe *c = ctx;
    int r = -EAGAIN;
    pthread_mutex_lock(&c->lock);
    if (c->stream && c->credit) bus_consumed(c->stream, c->credit);
    c->credit = 0;
    if (c->going.len) r = c->stream ? bus_send(c->stream, c->going.data, c->going.len) : -EPIPE;
    if (r == 0) buf_reset(&c->going);
    if (r < 0 && r != -EAGAIN) set_error_and_cancel(c, r, "the snapshot cannot be sent");
    unlock_and_signal(c);
}

static void on_stream_data(void *ctx, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct stream_pipe *c = ctx;
    if (!len) return;
    bus_stream_hold(s);
    pthread_mutex_lock(&c->lock);
    if (buf_add(&c->come, body, len) < 0) set_error_and_cancel(c, -ENOMEM, "out of memory");
    unlock_and_signal(c);
}

static void on_stream_end(void *ctx, struct bus_stream *) {
    struct stream_pipe *c = ctx;
    pthread_mutex_lock(&c->lock);
    c->ended = true;
    unlock_and_signal(c);
}

static void on_stream_writable(void *ctx, struct bus_stream *) {
    send_output_and_credit(ctx);
}

static void on_stream_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct stream_pipe *c = ctx;
    c->stream = NULL;
    stream_pipe_cancel(c, err->code ? err->code : -EPIPE, err->text);
}

int stream_pipe_start(uv_loop_t *loop, struct bus_stream *s, size_t n_trees,
                      const struct stream_pipe_ops *ops, void *ctx, struct stream_pipe **ret) {
    static const struct job_thread_ops thread_ops = {
        .run = run_pipe, .progress = send_output_and_credit, .done = on_done};
    static const struct bus_stream_ops stream_ops = {on_stream_data, on_stream_end,
                                                     on_stream_writable, on_stream_closed};
    struct stream_pipe *c = mem_alloc(sizeof *c);
    if (!c) return -ENOMEM;
    *c = (struct stream_pipe){.ops = ops,
                              .ctx = ctx,
                              .stream = s,
                              .patience_ms =
                                  STREAM_PIPE_STALL_S * 1000 + (int64_t) n_trees * CONDUIT_TREE_MS,
                              .lock = PTHREAD_MUTEX_INITIALIZER,
                              .changed = PTHREAD_COND_INITIALIZER};
    buf_init(&c->reading, BUS_WINDOW + BUS_FRAME_MAX);
    buf_init(&c->come, BUS_WINDOW + BUS_FRAME_MAX);
    buf_init(&c->writing, CONDUIT_PIECE);
    buf_init(&c->going, CONDUIT_PIECE);
    int r = job_thread_start(loop, &thread_ops, c, &c->thread);
    if (r < 0) {
        free_pipe(c);
        return r;
    }
    bus_stream_accept(s, &stream_ops, c);
    *ret = c;
    return 0;
}
