// SPDX-License-Identifier: Apache-2.0
/* Captures file data. The action depends on the step and on the file:
 *
 *            idle                      being written, reflinks    being written, no reflinks
 *   warm     written back, then read   reflinked                  read
 *   settle   nothing                   the reflink catches up     read again; what differs is stored
 *
 * Writes to a dirty mapped page do not update the ctime. After writeback, the next write does. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/snapshot/capture.h"

enum { REFLINK_MIN_BYTES = 1 << 20 }; /* smaller files are faster to read than to write back */

struct span *content_new_span(struct span ***tail, uint64_t place, uint32_t n, int listed_fd) {
    const size_t numbers_bytes = listed_fd < 0 ? n * sizeof(uint32_t) : 0;
    struct span *s = mem_alloc(sizeof *s + numbers_bytes);
    if (!s) return NULL;
    *s = (struct span){.place = place, .listed_fd = listed_fd, .n = n};
    memset(s->chunk, 0xff, numbers_bytes);
    **tail = s;
    *tail = &s->next;
    return s;
}

void content_free_spans(struct inode *i) {
    while (i->spans) {
        struct span *s = i->spans;
        i->spans = s->next;
        mem_free(s);
    }
}

static int flush_dirty_pages(int fd, uint64_t at, uint64_t len, struct err *err) {
    if (sync_file_range(fd, (off_t) at, (off_t) len,
                        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE |
                            SYNC_FILE_RANGE_WAIT_AFTER) == 0)
        return 0;
    return err_set(err, -errno, "cannot write a file back to its disk");
}

static bool is_zeros(const uint8_t *p, size_t n) {
    return !p[0] && !memcmp(p, p + 1, n - 1);
}

static int open_block_hashes(const struct inode *i) {
    char key[INODE_KEY_MAX];
    if (!i->patch) return -1;
    return patch_capture_open_hashes(i->patch, scan_inode_key(i->stamp.dev, i->stamp.ino, key),
                                     i->head.size);
}

/* H->data is the chunk at PLACE in the file I. */
static int list_chunk(const struct inode *i, uint64_t place, int hashes, struct chunk_io *h,
                      uint32_t len, struct listing_chunk *ret, struct err *err) {
    ret->place = place;
    if (i->patch) return patch_capture_add(i->patch, h, len, hashes, place, &ret->id, err);
    const int r = snapstore__digest(h->data, len, &ret->id);
    return r < 0 ? err_set(err, r, "cannot hash a file") : 0;
}

static int save_listed_chunks(struct snapstore_capture *c, struct span *s,
                              const struct listing_chunk *listed, uint32_t n, struct err *err) {
    const size_t len = n * sizeof *listed;
    s->listed = (struct chunk_table){atomic_fetch_add(&c->listed_bytes, len), n};
    const int r = fd_pwrite_all(s->listed_fd, listed, len, s->listed.at);
    return r < 0 ? err_set(err, r, "cannot write to the snapshot store") : 0;
}

/* JOB->from is the span's length in bytes. JOB->to is nonzero if it must be written back first. */
static int read_and_store_span(const struct crew_job *job, struct chunk_io *h, struct err *err) {
    struct snapstore_capture *c = job->ctx;
    struct span *s = job->what;
    struct listing_chunk listed[SPAN_CHUNKS];
    uint32_t n_listed = 0;
    auto_fd int hashes = open_block_hashes(s->inode);
    int r = job->to ? flush_dirty_pages(job->fd, s->place * CHUNK_BYTES, job->from, err) : 0;
    for (uint32_t k = 0; r == 0 && k < s->n; k++) {
        uint32_t len = listing_chunk_len(job->from, k);
        ssize_t n = snapdir_pread(job->fd, h->data, len, (s->place + k) * CHUNK_BYTES);
        if (n < 0) return err_set(err, (int) n, "cannot read a file");
        memset(h->data + n, 0, len - (size_t) n); /* the file has shrunk; the next pass notices */
        if (is_zeros(h->data, len)) continue;

        if (s->listed_fd < 0)
            r = chunks_add(c->chunks, h, len, c->step == CAPTURE_SETTLE, &s->chunk[k], err);
        else
            r = list_chunk(s->inode, s->place + k, hashes, h, len, &listed[n_listed++], err);
    }
    return r < 0 || !n_listed ? r : save_listed_chunks(c, s, listed, n_listed, err);
}

/* Finds the next range of chunks with data, [*PLACE, *RET_END). Returns 0 if there is none. */
static int find_next_data_range(int fd, uint64_t size, uint64_t *place, uint64_t *ret_end) {
    if (*place * CHUNK_BYTES >= size) return 0;
    off_t from = lseek(fd, (off_t) (*place * CHUNK_BYTES), SEEK_DATA);
    off_t to = from < 0 ? -1 : lseek(fd, from, SEEK_HOLE);
    if (to < 0) return errno == ENXIO ? 0 : -errno;
    if ((uint64_t) from >= size) return 0;
    uint64_t last = to > from ? (uint64_t) to - 1 : (uint64_t) from;
    *place = (uint64_t) from / CHUNK_BYTES;
    *ret_end = (last < size ? last : size - 1) / CHUNK_BYTES + 1;
    return 1;
}

/* Queues the reads in the thread pool. A pool thread passes its H, and reads directly. */
static int capture_file_chunks(struct snapstore_capture *c, struct inode *i, int fd,
                               bool referenced, struct chunk_io *h, struct err *err) {
    const int listed_fd = referenced || i->patch ? c->listed : -1;
    struct span **tail = &i->spans;
    struct crew_job job = {.run = read_and_store_span, .ctx = c, .fd = fd, .to = i->stamp.trusted};
    for (uint64_t place = 0, end = 0, n;; place += n) {
        int r = place < end ? 1 : find_next_data_range(fd, i->head.size, &place, &end);
        if (r <= 0) return r < 0 ? err_set(err, r, "cannot find the holes of a sparse file") : 0;
        n = end - place < SPAN_CHUNKS ? end - place : SPAN_CHUNKS;
        struct span *span = content_new_span(&tail, place, (uint32_t) n, listed_fd);
        if (!span) return err_set(err, -ENOMEM, "cannot read a file");
        span->inode = i;
        job.what = span;
        job.from = (n - 1) * CHUNK_BYTES + listing_chunk_len(i->head.size, place + n - 1);
        r = h ? read_and_store_span(&job, h, err) : thread_pool_submit(c->crew, &job, err);
        if (r == 0) r = snapdir_check_cancel(&c->shelf, err);
        if (r < 0) return r;
    }
}

static int open_reflink(const struct snapstore_capture *c, uint64_t number, int flags) {
    char name[24];
    snprintf(name, sizeof name, "%llu", (unsigned long long) number);
    return openat(c->reflinks, name, flags | O_CLOEXEC, 0600);
}

static bool probe_reflink_support(const struct snapstore_capture *c, struct source *s, int fd) {
    if (s->reflinks == REFLINKS_UNTRIED) {
        const struct file_clone_range first = {.src_fd = fd, .src_length = CHUNK_BYTES};
        auto_fd int trial = open_reflink(c, 0, O_WRONLY | O_CREAT | O_TRUNC);
        bool work = trial >= 0 && ioctl(trial, FICLONERANGE, &first) == 0;
        s->reflinks = work ? REFLINKS_WORK : REFLINKS_FAIL;
    }
    return s->reflinks == REFLINKS_WORK;
}

static int reflink_file(const struct crew_job *job, struct chunk_io *h, struct err *err) {
    struct snapstore_capture *c = job->ctx;
    struct inode *i = job->what;
    bool again = c->step == CAPTURE_WARM;
    auto_fd int copy = open_reflink(c, i->reflink.number, O_RDWR | O_CREAT);
    int r = copy < 0 ? -errno : reflink_update_copy(&i->reflink, copy, job->fd, again);
    if (r == -EIO) return err_set(err, r, "cannot write a file back to its disk");
    i->reflink.unread = r == 0 && !again;
    /* Fall back to reading: btrfs cannot reflink NOCOW files. */
    return r < 0 ? capture_file_chunks(c, i, job->fd, false, h, err) : 0;
}

int content_capture_file(struct snapstore_capture *c, struct source *s, struct inode *i, int fd,
                         struct err *err) {
    const struct crew_job job = {.run = reflink_file, .ctx = c, .what = i, .fd = fd};
    if (i->stamp.trusted || i->head.size < REFLINK_MIN_BYTES || !probe_reflink_support(c, s, fd))
        return capture_file_chunks(c, i, fd, i->stamp.trusted && s->reference_idle, NULL, err);
    c->flushed = true;
    if (!i->reflink.number) i->reflink.number = ++c->n_reflinks;
    return thread_pool_submit(c->crew, &job, err);
}

int content_read_reflink(struct snapstore_capture *c, struct inode *i, struct err *err) {
    auto_fd int fd = open_reflink(c, i->reflink.number, O_RDONLY);
    return fd < 0 ? err_set(err, -errno, "cannot open a reflink")
                  : capture_file_chunks(c, i, fd, false, NULL, err);
}
