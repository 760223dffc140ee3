// SPDX-License-Identifier: Apache-2.0
/* Writes the Raft log. raftlog_load.c reads it at startup. */
#include "raftlog.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "raftlog_records.h"

enum {
    RECORD_BYTES = 16 * RAFTLOG_MIB, /* a new record starts at this size */
    SPARE_BYTES = 1 * RAFTLOG_MIB,   /* largest buffer kept for the next record */
    KEEP_BYTES = 8 * RAFTLOG_MIB,    /* limit on old entries kept after a snapshot */
    PIECE_BYTES = 4 * RAFTLOG_MIB,   /* snapshot bytes written between appends */
};

static const char new_snapshot[] = "snapshot.new";

/* --- records --------------------------------------------------------------------------------- */

int raftlog_encode_record_header(struct buf *record, uint64_t first) {
    const struct entries_head head = {.kind = RECORD_ENTRIES, .first = first};
    return buf_add(record, &head, sizeof head);
}

int raftlog_encode_entry(struct buf *record, uint64_t term, unsigned type, const void *data,
                         size_t len) {
    enum { HEADS = 4096 };
    if (len > STORELOG_RECORD_MAX - HEADS) return -EFBIG;
    const struct entry_head head = {term, type, (uint32_t) len};
    int r = buf_add(record, &head, sizeof head);
    return r < 0 ? r : buf_add(record, data, len);
}

int raftlog_base_record(struct buf *record, const struct raftlog_base *b) {
    const struct base_head head = {RECORD_BASE, (uint32_t) b->conf.len, b->index, b->term,
                                   b->conf_index};
    int r = buf_add(record, &head, sizeof head);
    return r < 0 ? r : buf_add(record, b->conf.base, b->conf.len);
}

void raftlog_snapshot_name(const struct raftlog_base *b, char ret[static 64]) {
    snprintf(ret, 64, "snapshot-%" PRIu64 "-%" PRIu64, b->index, b->term);
}

/* --- the file -------------------------------------------------------------------------------- */

int raftlog_create_file(int dirfd, struct buf *records, struct err *err) {
    struct storelog file = {.dirfd = dirfd, .fd = -1, .name = raftlog_name};
    int r = buf_error(records);
    r = r < 0 ? err_set(err, r, "cannot write %s", raftlog_name)
              : storelog_rewrite(&file, records, err);
    storelog_close(&file);
    return r;
}

bool raftlog_exists(int dirfd) {
    return faccessat(dirfd, raftlog_name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

void raftlog_close(struct raftlog *l) {
    storelog_close(&l->file);
    buf_fini(&l->record);
    mem_free(l->marks);
    raft_free(l->newest.conf.base);
    raft_free(l->before.conf.base);
    *l = (struct raftlog){.file = {.fd = -1}};
}

int raftlog_mark(struct raftlog *l, uint64_t first, uint64_t at) {
    while (l->n_marks && l->marks[l->n_marks - 1].first >= first) l->n_marks--;
    if (array_grow(&l->marks, &l->marks_cap, l->n_marks + 1) < 0) return -ENOMEM;
    l->marks[l->n_marks++] = (struct raftlog_mark){first, at};
    return 0;
}

/* --- entries --------------------------------------------------------------------------------- */

int raftlog_sync(struct raftlog *l, struct err *err) {
    if (!l->record.len) return 0;
    uint64_t at = l->file.end;
    int r = buf_error(&l->record);
    if (r < 0) return err_set(err, r, "cannot write %s", raftlog_name);
    r = storelog_append(&l->file, l->record.data, l->record.len, true, err);
    if (r < 0) return r;
    if (l->record.cap > SPARE_BYTES) buf_fini(&l->record);
    if (!l->record.data) buf_init(&l->record, STORELOG_RECORD_MAX);
    buf_reset(&l->record);
    r = raftlog_mark(l, l->first, at);
    return r < 0 ? err_set(err, r, "cannot write %s", raftlog_name) : 0;
}

static int add_entry(struct raftlog *l, uint64_t idx, const struct raft_entry *e, struct err *err) {
    int r = 0;
    if (l->record.len && (idx != l->next || l->record.len + e->buf.len > RECORD_BYTES))
        r = raftlog_sync(l, err);
    if (r < 0) return r;
    if (!l->record.len) {
        l->first = idx;
        r = raftlog_encode_record_header(&l->record, idx);
    }
    if (r == 0) r = raftlog_encode_entry(&l->record, e->term, e->type, e->buf.base, e->buf.len);
    if (r < 0) return err_set(err, r, "cannot write entry %" PRIu64, idx);
    l->next = idx + 1;
    return 0;
}

int raftlog_add(struct raftlog *l, uint64_t first, const struct raft_entry *entries, unsigned n,
                struct err *err) {
    int r = 0;
    for (unsigned i = 0; r == 0 && i < n; i++) r = add_entry(l, first + i, &entries[i], err);
    return r;
}

/* --- snapshots ------------------------------------------------------------------------------- */

int raftlog_read_snapshot(int dirfd, const struct raftlog_base *b, struct raft_buffer *ret) {
    char name[64];
    struct stat st;
    struct snapshot_frame f;
    raftlog_snapshot_name(b, name);
    auto_fd int fd = openat(dirfd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0 || fstat(fd, &st) < 0) return -errno;
    if (st.st_size < (off_t) sizeof f || st.st_size > RAFTLOG_SNAPSHOT_MAX) return -EBADMSG;
    size_t len = (size_t) st.st_size;
    void *data = raft_malloc(len);
    if (!data) return -ENOMEM;
    ssize_t got = fd_read_full(fd, data, len);
    int r = got < 0              ? (int) got
            : (size_t) got < len ? -EBADMSG
                                 : snapshot_frame_check(data, len, &f);
    if (r == 0 && f.idx != b->index) r = -EBADMSG;
    if (r == 0) *ret = (struct raft_buffer){data, len};
    if (r < 0) raft_free(data);
    return r;
}

void raftlog_save_stop(struct raftlog_save *s) {
    fd_close(&s->fd);
    s->at = 0;
}

/* Returns 1 if more remains to be written. */
static int write_snapshot_chunk(const struct raftlog *l, struct raftlog_save *s) {
    if (s->fd < 0)
        s->fd = openat(l->dirfd, new_snapshot,
                       O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (s->fd < 0) return -errno;
    size_t n = s->state.len - s->at < PIECE_BYTES ? s->state.len - s->at : PIECE_BYTES;
    int r = fd_write_all(s->fd, (const char *) s->state.base + s->at, n);
    if (r < 0) return r;
    if (fsync(s->fd) < 0) return -errno;
    s->at += n;
    return s->at < s->state.len;
}

/* Returns the record at which to start reading to get IDX and all later entries. */
static size_t find_record_of_entry(const struct raftlog *l, uint64_t idx) {
    size_t i = l->n_marks;
    if (idx >= l->next) return i;
    while (i > 1 && l->marks[i - 1].first > idx) i--;
    return i ? i - 1 : 0;
}

/* Chooses the first record to keep. It prefers all entries since the previous snapshot, so that a
 * damaged new snapshot is recoverable, but keeps fewer if they exceed KEEP_BYTES. */
static size_t first_record_to_keep(const struct raftlog *l, uint64_t idx, unsigned trailing) {
    uint64_t since = l->newest.index + 1, wanted = idx > trailing ? idx - trailing + 1 : 1;
    const uint64_t from[] = {since < wanted ? since : wanted, wanted, idx + 1};
    size_t i = 0;
    for (size_t k = 0; k < array_len(from); k++) {
        i = find_record_of_entry(l, from[k]);
        if (i == l->n_marks || l->file.end - l->marks[i].at <= KEEP_BYTES) break;
    }
    return i;
}

static int append_base_record(struct buf *file, const struct raftlog_base *b) {
    struct buf record;
    buf_init(&record, STORELOG_RECORD_MAX);
    int r = raftlog_base_record(&record, b);
    if (r == 0) r = storelog_frame(file, record.data, record.len);
    buf_fini(&record);
    return r;
}

static int copy_log_tail(const struct raftlog *l, uint64_t from, struct buf *file) {
    size_t n = (size_t) (l->file.end - from);
    auto_free char *data = n ? mem_alloc(n) : NULL;
    if (!n) return 0;
    if (!data) return -ENOMEM;
    for (size_t done = 0; done < n;) {
        ssize_t r = pread(l->file.fd, data + done, n - done, (off_t) (from + done));
        if (r == 0) return -EIO;
        if (r < 0 && errno != EINTR) return -errno;
        if (r > 0) done += (size_t) r;
    }
    return buf_add(file, data, n);
}

/* Rewrites `log` with B as its base. This is the commit point of the snapshot. */
static int compact_log(struct raftlog *l, struct raftlog_base *b, unsigned trailing,
                       struct err *err) {
    size_t kept = trailing ? first_record_to_keep(l, b->index, trailing) : l->n_marks;
    uint64_t start = kept < l->n_marks ? l->marks[kept].first : b->index + 1;
    uint64_t from = kept < l->n_marks ? l->marks[kept].at : l->file.end;
    bool older = l->newest.index && trailing && start <= l->newest.index + 1;
    struct buf file;
    buf_init(&file, STORELOG_FILE_MAX);
    int r = older ? append_base_record(&file, &l->newest) : 0;
    if (r == 0) r = append_base_record(&file, b);
    size_t heads = file.len;
    if (r == 0) r = copy_log_tail(l, from, &file);
    r = r < 0 ? err_set(err, r, "cannot rewrite %s", raftlog_name)
              : storelog_rewrite(&l->file, &file, err);
    buf_fini(&file);
    if (r < 0) return r;
    l->n_marks -= kept;
    if (l->n_marks) memmove(l->marks, l->marks + kept, l->n_marks * sizeof *l->marks);
    for (size_t i = 0; i < l->n_marks; i++) l->marks[i].at += heads - from;
    raft_free(l->before.conf.base);
    if (!older) raft_free(l->newest.conf.base);
    l->before = older ? l->newest : (struct raftlog_base){0};
    l->newest = *b;
    b->conf = (struct raft_buffer){0};
    if (!trailing) l->next = l->newest.index + 1;
    return 0;
}

int raftlog_save_step(struct raftlog *l, struct raftlog_save *s, struct err *err) {
    char name[64];
    int r = write_snapshot_chunk(l, s);
    if (r > 0) return r;
    raftlog_snapshot_name(&s->base, name);
    if (r == 0 && renameat(l->dirfd, new_snapshot, l->dirfd, name) < 0) r = -errno;
    if (r == 0 && fsync(l->dirfd) < 0) r = -errno; /* must be durable before `log` refers to it */
    r = r < 0 ? err_set(err, r, "cannot write %s", name)
              : compact_log(l, &s->base, s->trailing, err);
    raftlog_save_stop(s);
    if (r < 0) (void) unlinkat(l->dirfd, new_snapshot, 0); /* free the disk space */
    if (r != -EIO)
        raftlog_delete_old_snapshots(l); /* after -EIO, `log` may refer to the new snapshot */
    return r;
}
