// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/live.h"

#include <errno.h>
#include <fcntl.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/chunks.h"

/* An unchanged chunk is replaced by padding, so that the receiver does not time out while a large file is compared. */
constexpr uint32_t LENGTH_OF_PADDING = UINT32_MAX;
enum { PADDING_BYTES = 124 };

/* ---- send ---- */

struct live_sender {
    const struct snapstore_pipe *pipe;
    pthread_mutex_t lock;
};

static int send_chunk_or_padding(void *ctx, const void *data, uint32_t len, struct err *err) {
    static const uint8_t padding[PADDING_BYTES];
    struct live_sender *s = ctx;
    const uint32_t head = data ? len : LENGTH_OF_PADDING;
    pthread_mutex_lock(&s->lock);
    int r = s->pipe->write(s->pipe->ctx, &head, sizeof head, err);
    if (r == 0)
        r = s->pipe->write(s->pipe->ctx, data ? data : padding, data ? len : sizeof padding, err);
    pthread_mutex_unlock(&s->lock);
    return r;
}

static int send_live_chunks(struct snapstore index, const struct snapstore_live *what,
                            struct snapstore_tree *ret, struct err *err) {
    struct live_sender sender = {&what->pipe, PTHREAD_MUTEX_INITIALIZER};
    struct snapstore_capture *c = NULL;
    index.forward = send_chunk_or_padding;
    index.forward_ctx = &sender;
    int r = snapstore_begin(&index, what->sources, what->n_sources, &c, err);
    if (r == 0 && !what->at_rest) r = snapstore_precopy(c, err);
    if (r == 0) r = snapstore_final_pass(c, err);
    if (r == 0) r = snapstore_commit_capture(c, ret, err);
    snapstore_capture_free(c);
    return r;
}

static int send_live_trees(const struct snapstore *index, const struct snapstore_pipe *pipe,
                           const struct snapstore_tree *trees, size_t n, struct err *err) {
    auto_free struct snapstore_id *ids = mem_array(n + 1, sizeof *ids);
    const struct snapstore_pack pack = {
        .trees = ids, .n_trees = n, .pipe = *pipe, .dialogue = true};
    const uint32_t end_and_count[] = {0, (uint32_t) n};
    if (!ids) return err_set(err, -ENOMEM, "cannot send the files");
    for (size_t i = 0; i < n; i++) ids[i] = trees[i].id;
    int r = pipe->write(pipe->ctx, end_and_count, sizeof end_and_count, err);
    if (r == 0) r = pipe->write(pipe->ctx, ids, n * sizeof *ids, err);
    if (r == 0) r = snapstore_send(index, &pack, err);
    if (r == -EBADMSG) /* the receiver has requested a chunk, and the index has no data */
        return err_say(err, -EAGAIN, "the receiver no longer has the files sent earlier");
    return r;
}

int snapstore_send_live(const struct snapstore *index, const struct snapstore_live *what,
                        struct snapstore_tree *ret, struct err *err) {
    int r = send_live_chunks(*index, what, ret, err);
    if (r == 0) r = send_live_trees(index, &what->pipe, ret, what->n_sources, err);
    if (r < 0) (void) fd_remove_tree(AT_FDCWD, index->path); /* a stale index is detected later */
    return r;
}

int snapstore_end_live(const struct snapstore_pipe *pipe, struct err *err) {
    return pipe->write(pipe->ctx, "", 1, err);
}

/* ---- receive ---- */

static int store_live_chunks(struct chunks *chunks, struct chunk_io *io,
                             const struct snapstore_pipe *pipe, uint64_t *bytes, struct err *err) {
    for (;;) {
        uint32_t len = 0, number = 0;
        int r = pipe->read(pipe->ctx, &len, sizeof len, err);
        if (r < 0 || !len) return r;
        bool is_padding = len == LENGTH_OF_PADDING;
        if (!is_padding && len > CHUNK_BYTES)
            return err_say(err, -EBADMSG, "the files were damaged in transit");
        r = pipe->read(pipe->ctx, io->data, is_padding ? PADDING_BYTES : len, err);
        if (r == 0 && is_padding) continue;
        if (r == 0) r = chunks_add(chunks, io, len, false, &number, err);
        if (r < 0) return r;
        chunks->all[number].used = true;
        *bytes += len;
    }
}

static int receive_live_chunks(const struct snapdir *dir, const struct snapstore_pipe *pipe,
                               uint64_t *bytes, struct err *err) {
    auto_chunks struct chunks *chunks = NULL;
    struct chunk_io io;
    int r = chunk_io_init(&io, dir);
    if (r < 0) err_set(err, r, "cannot receive the files");
    if (r == 0) r = chunks_open(dir, &chunks, err);
    if (r == 0) r = store_live_chunks(chunks, &io, pipe, bytes, err);
    chunk_io_fini(&io);
    return r < 0 ? r : chunks_commit(chunks, err);
}

int snapstore_receive_live(const struct snapstore *s, const struct snapstore_pipe *pipe,
                           size_t max_trees, uint64_t *ret_bytes, struct err *err) {
    auto_snapdir struct snapdir dir = SNAPDIR_CLOSED; /* its lock protects new chunks from sweeps */
    auto_free struct snapstore_id *ids = mem_array(max_trees + 1, sizeof *ids);
    uint64_t lacking;
    uint32_t n = 0;
    *ret_bytes = 0;
    if (!ids) return err_set(err, -ENOMEM, "cannot receive the files");
    int r = snapdir_open(&dir, s, SNAPDIR_WRITE, err);
    if (r == 0) r = receive_live_chunks(&dir, pipe, ret_bytes, err);
    if (r == 0) r = pipe->read(pipe->ctx, &n, sizeof n, err);
    if (r == 0 && n > max_trees) r = err_say(err, -EBADMSG, "the files were damaged in transit");
    if (r == 0) r = pipe->read(pipe->ctx, ids, n * sizeof *ids, err);
    const struct snapstore_pack pack = {
        .trees = ids, .n_trees = n, .pipe = *pipe, .dialogue = true};
    if (r == 0) r = snapstore_receive(s, &pack, &lacking, err);
    return r < 0 ? r : pipe->read(pipe->ctx, &(uint8_t){0}, 1, err);
}
