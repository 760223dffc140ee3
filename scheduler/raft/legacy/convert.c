// SPDX-License-Identifier: Apache-2.0
/* Three passes: list the files (collect), validate them (check_*), and only then write the new log (carry_*). */
#include "convert.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "convert_term.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/vec.h"
#include "scheduler/raft/raftlog.h"
#include "scheduler/raft/snapshot_frame.h"
#include "segment.h"

enum { NAME_SIZE = 80, FILE_BYTES_MAX = 1 << 30 };

struct piece {
    uint64_t v[3]; /* closed: first, last; open: counter; snapshot: term, index, time */
    char name[NAME_SIZE];
};

struct pieces {
    struct piece *v;
    size_t n, cap;
};

struct verify {
    int dirfd;
    struct pieces closed, open, snapshots;
    struct strv aside;
    const struct piece *snapshot; /* the newest good one; NULL: none */
    uint64_t snapshot_idx;
    uint64_t installing;
    bool replaced;      /* by that snapshot: the closed segments are void */
    size_t closed_from; /* those before are damaged, or behind such a one */
    uint64_t next_idx;  /* behind the last entry seen, 0 = none seen yet */
    struct strv *said;
    struct err *err;
};

printf_like(2, 3) static int say(struct verify *v, const char *fmt, ...) {
    char text[ERR_TEXT_MAX];
    va_list args;
    va_start(args, fmt);
    (void) vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    return strv_add(v->said, text);
}

/* --- collect ---------------------------------------------------------------------------------- */

/* NAME as PREFIX and N numbers with '-' between; nothing behind them. */
static bool parse(const char *name, const char *prefix, size_t n, uint64_t *ret) {
    if (!str_starts(name, prefix)) return false;
    char digits[NAME_SIZE];
    const char *p = name + strlen(prefix);
    for (size_t i = 0; i < n; i++) {
        size_t len = strcspn(p, "-");
        if (len >= sizeof digits || (p[len] == '-') != (i + 1 < n)) return false;
        memcpy(digits, p, len);
        digits[len] = 0;
        if (str_to_u64(digits, UINT64_MAX, &ret[i]) < 0) return false;
        p += len + 1;
    }
    return true;
}

static int collect_one(struct verify *v, const char *name) {
    struct piece p = {0};
    if (strlen(name) >= sizeof p.name) return 0;
    memcpy(p.name, name, strlen(name) + 1);
    if (parse(name, "", 2, p.v)) return vec_push(&v->closed, p);
    if (parse(name, "open-", 1, p.v)) return vec_push(&v->open, p);
    if (parse(name, "snapshot-", 3, p.v)) return vec_push(&v->snapshots, p);
    return 0;
}

static int compare(const void *a, const void *b) {
    const struct piece *x = a, *y = b;
    for (size_t i = 0; i < 3; i++)
        if (x->v[i] != y->v[i]) return x->v[i] < y->v[i] ? -1 : 1;
    return 0;
}

static int collect(struct verify *v) {
    DIR *d = fd_entries(v->dirfd);
    if (!d) return err_set(v->err, -errno, "cannot read the Raft log directory");
    int r = 0;
    for (struct dirent *e; r == 0 && (e = readdir(d));) r = collect_one(v, e->d_name);
    closedir(d);
    if (r < 0) return err_set(v->err, r, "cannot read the Raft log directory");
    if (v->closed.n) qsort(v->closed.v, v->closed.n, sizeof *v->closed.v, compare);
    if (v->open.n) qsort(v->open.v, v->open.n, sizeof *v->open.v, compare);
    if (v->snapshots.n) qsort(v->snapshots.v, v->snapshots.n, sizeof *v->snapshots.v, compare);
    return 0;
}

/* --- check ------------------------------------------------------------------------------------ */

/* 0; -EBADMSG with WHY: no snapshot to start from. */
static int check_snapshot(struct verify *v, const struct piece *p, const char **why) {
    auto_free char *data = NULL, *meta = NULL;
    char name[NAME_SIZE + 8];
    size_t size, meta_size;
    struct snapshot_frame f;
    snprintf(name, sizeof name, "%s.meta", p->name);
    *why = "its .meta is missing or damaged";
    int r = fd_read_file(v->dirfd, name, FILE_BYTES_MAX, &meta, &meta_size);
    if (r < 0) return r == -ENOENT ? -EBADMSG : r;
    uint64_t conf_index;
    struct raft_buffer conf;
    if (segment_check_meta((const uint8_t *) meta, meta_size, &conf_index, &conf) < 0)
        return -EBADMSG;
    *why = "checksum or length is wrong";
    r = fd_read_file(v->dirfd, p->name, FILE_BYTES_MAX, &data, &size);
    if (r < 0) return r;
    r = snapshot_frame_check((const uint8_t *) data, size, &f);
    return r < 0 ? r : f.idx == p->v[1] && p->v[0] && p->v[1] ? 0 : -EBADMSG;
}

static int put_snapshot_aside(struct verify *v, const struct piece *p) {
    char meta[NAME_SIZE + 8];
    snprintf(meta, sizeof meta, "%s.meta", p->name);
    int r = strv_add(&v->aside, p->name);
    if (r == 0 && faccessat(v->dirfd, meta, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        r = strv_add(&v->aside, meta);
    return r;
}

/* The newest good one counts; damaged ones before it harm nobody until they are needed. */
static int check_snapshots(struct verify *v) {
    for (size_t i = v->snapshots.n; i-- > 0;) {
        const struct piece *p = &v->snapshots.v[i];
        const char *why;
        int r = check_snapshot(v, p, &why);
        if (r == 0) {
            v->snapshot = p;
            v->snapshot_idx = p->v[1];
            return 0;
        }
        if (r != -EBADMSG) return err_set(v->err, r, "cannot read %s", p->name);
        r = say(v, "%s is damaged (%s): renamed to damaged-%s, recovering from older data", p->name,
                why, p->name);
        if (r == 0) r = put_snapshot_aside(v, p);
        if (r < 0) return err_set(v->err, r, "cannot check %s", p->name);
    }
    return 0;
}

static int scan(struct verify *v, const struct piece *p, struct segment *ret) {
    auto_free char *data = NULL;
    size_t size = 0;
    int r = fd_read_file(v->dirfd, p->name, FILE_BYTES_MAX, &data, &size);
    if (r < 0) return err_set(v->err, r, "cannot read %s", p->name);
    segment_scan((const uint8_t *) data, size, ret);
    return 0;
}

static int refuse_at(struct verify *v, const struct piece *p, const struct segment *s) {
    return err_say(v->err, -EBADMSG, "%s is %s at byte %zu, after %" PRIu64 " complete entries",
                   p->name, s->end == SEGMENT_CUT ? "truncated" : "damaged", s->used, s->entries);
}

/* A damaged segment that the snapshot has all of is not needed, nor is what is before it. */
static int put_closed_aside(struct verify *v, size_t i) {
    int r = 0;
    for (size_t k = 0; r == 0 && k <= i; k++) r = strv_add(&v->aside, v->closed.v[k].name);
    if (r == 0)
        r = say(v, "%s is damaged, but the Raft snapshot covers its entries: renamed to damaged-%s",
                v->closed.v[i].name, v->closed.v[i].name);
    v->next_idx = 0;
    v->closed_from = i + 1;
    return r < 0 ? err_set(v->err, r, "cannot check %s", v->closed.v[i].name) : 0;
}

static int refuse_gap(struct verify *v, uint64_t from, uint64_t to) {
    return err_say(v->err, -EBADMSG,
                   "the entries %" PRIu64 " to %" PRIu64 " are missing: no file has them", from,
                   to);
}

static int check_closed(struct verify *v, size_t i) {
    const struct piece *p = &v->closed.v[i];
    uint64_t first = p->v[0], last = p->v[1];
    struct segment s;
    int r = scan(v, p, &s);
    if (r < 0) return r;
    bool whole = s.end == SEGMENT_WHOLE || s.end == SEGMENT_EXACT;
    if (!whole || first < 1 || last < first || s.entries != last - first + 1)
        return last <= v->snapshot_idx ? put_closed_aside(v, i) : refuse_at(v, p, &s);
    uint64_t expected = v->next_idx ? v->next_idx : v->snapshot_idx + 1;
    if (first > expected) return refuse_gap(v, expected, first - 1);
    if (v->next_idx && first < expected)
        return err_say(v->err, -EBADMSG, "%s overlaps other log segments", p->name);
    v->next_idx = last + 1;
    return 0;
}

static int say_torn(struct verify *v, const struct piece *p, const struct segment *s) {
    return say(v,
               "%s: discarded the last write, which was cut short by a power loss or a kill (%zu "
               "bytes at offset %zu, never acknowledged)",
               p->name, s->behind, s->used);
}

/* Open segments are made full of zeros and used one after the other: only the last may be shorter,
 * and behind one that is not full there is nothing. */
static int check_open(struct verify *v, size_t i, const char **unfinished) {
    const struct piece *p = &v->open.v[i];
    struct segment s;
    int r = scan(v, p, &s);
    if (r < 0) return r;
    if (s.size == 0 && i + 1 < v->open.n) s.end = SEGMENT_CUT;
    if (s.end == SEGMENT_CUT || s.end == SEGMENT_DAMAGED) return refuse_at(v, p, &s);
    bool used = s.entries || s.behind;
    if (used && *unfinished)
        return err_say(v->err, -EBADMSG, "%s is truncated or damaged: the entries of %s follow it",
                       *unfinished, p->name);
    if (s.end == SEGMENT_TORN) r = say_torn(v, p, &s);
    if (s.end == SEGMENT_EXACT)
        r = say(v,
                "%s ends right after its entry %" PRIu64
                ": closing it was interrupted, or later entries are lost",
                p->name, s.entries);
    if (!s.entries || s.end == SEGMENT_TORN) *unfinished = p->name;
    return r < 0 ? err_set(v->err, r, "cannot check %s", p->name) : 0;
}

static int check_segments(struct verify *v) {
    int r = 0;
    const char *unfinished = NULL;
    for (size_t i = 0; r == 0 && i < v->closed.n; i++) r = check_closed(v, i);
    bool gap = v->closed.n && v->next_idx && v->next_idx <= v->snapshot_idx;
    v->replaced = gap && v->installing == v->snapshot_idx;
    if (r == 0 && gap && !v->replaced) r = refuse_gap(v, v->next_idx, v->snapshot_idx);
    for (size_t i = 0; r == 0 && i < v->open.n; i++) r = check_open(v, i, &unfinished);
    return r;
}

/* --- carry over ------------------------------------------------------------------------------- */

struct carrying {
    struct buf file, record;
    uint64_t next, from; /* the index of the entry to come; entries before FROM stay behind */
};

static int end_record(struct carrying *c) {
    int r = c->record.len ? storelog_frame(&c->file, c->record.data, c->record.len) : 0;
    buf_reset(&c->record);
    return r;
}

static int carry_entry(void *ctx, const struct segment_entry *e) {
    enum { RECORD_BYTES = 1 << 20 };
    struct carrying *c = ctx;
    uint64_t idx = c->next++;
    int r = 0;
    if (!raftlog_is_entry(e->term, e->type)) return -EBADMSG;
    if (idx < c->from) return 0;
    if (c->record.len > RECORD_BYTES) r = end_record(c);
    if (r == 0 && !c->record.len) r = raftlog_encode_record_header(&c->record, idx);
    return r < 0 ? r : raftlog_encode_entry(&c->record, e->term, e->type, e->data, e->len);
}

static int carry_segment(struct verify *v, const struct piece *p, struct carrying *c) {
    auto_free char *data = NULL;
    size_t size = 0;
    int r = fd_read_file(v->dirfd, p->name, FILE_BYTES_MAX, &data, &size);
    if (r == 0) r = segment_each((const uint8_t *) data, size, carry_entry, c);
    return r < 0 ? err_set(v->err, r, "cannot convert %s", p->name) : 0;
}

/* The same file by its new name: there may be no room for a second one. */
static int carry_snapshot(struct verify *v, struct carrying *c) {
    const struct piece *p = v->snapshot;
    struct raftlog_base b = {.index = p->v[1], .term = p->v[0]};
    char name[NAME_SIZE + 8];
    auto_free char *meta = NULL;
    size_t size;
    snprintf(name, sizeof name, "%s.meta", p->name);
    int r = fd_read_file(v->dirfd, name, FILE_BYTES_MAX, &meta, &size);
    if (r == 0) r = segment_check_meta((const uint8_t *) meta, size, &b.conf_index, &b.conf);
    if (r == 0) r = raftlog_base_record(&c->record, &b);
    if (r == 0) r = end_record(c);
    raftlog_snapshot_name(&b, name);
    if (r == 0 && unlinkat(v->dirfd, name, 0) < 0 && errno != ENOENT) r = -errno;
    if (r == 0 && linkat(v->dirfd, p->name, v->dirfd, name, 0) < 0) r = -errno;
    if (r == 0 && fsync(v->dirfd) < 0) r = -errno;
    return r < 0 ? err_set(v->err, r, "cannot convert %s", p->name) : 0;
}

/* The index of the first entry in the segments from FIRST on. */
static uint64_t first_index(const struct verify *v, size_t first) {
    if (first < v->closed.n) return v->closed.v[first].v[0];
    return first && !v->replaced ? v->closed.v[first - 1].v[1] + 1 : v->snapshot_idx + 1;
}

static int carry_all(struct verify *v, bool may_be_empty) {
    size_t first = v->replaced ? v->closed.n : v->closed_from;
    struct carrying c = {.next = first_index(v, first), .from = v->snapshot_idx + 1};
    buf_init(&c.file, STORELOG_FILE_MAX);
    buf_init(&c.record, STORELOG_RECORD_MAX);
    int r = v->snapshot ? carry_snapshot(v, &c) : 0;
    for (size_t i = first; r == 0 && i < v->closed.n; i++)
        r = carry_segment(v, &v->closed.v[i], &c);
    for (size_t i = 0; r == 0 && i < v->open.n; i++) r = carry_segment(v, &v->open.v[i], &c);
    if (r == 0 && (r = end_record(&c)) < 0) r = err_set(v->err, r, "cannot convert the Raft log");
    if (r == 0 && !c.file.len && !may_be_empty)
        r = err_say(
            v->err, -EBADMSG,
            "it was in use but is empty now: its segments were deleted; restore the directory "
            "from a backup");
    if (r == 0) r = raftlog_create_file(v->dirfd, &c.file, v->err);
    buf_fini(&c.record);
    buf_fini(&c.file);
    return r;
}

/* What others make up for. */
static int put_aside(struct verify *v) {
    for (size_t i = 0; i < v->aside.n; i++) {
        char name[NAME_SIZE + 32];
        snprintf(name, sizeof name, "damaged-%s", v->aside.v[i]);
        if (renameat(v->dirfd, v->aside.v[i], v->dirfd, name) < 0)
            return err_set(v->err, -errno, "cannot rename %s", v->aside.v[i]);
    }
    return 0;
}

/* Up to this index a leader's snapshot was to take the place of all that is there; 0: none was. */
static uint64_t read_installing(int dirfd) {
    auto_free char *text = NULL;
    uint64_t idx = 0;
    if (fd_read_file(dirfd, "orlop-log-install", NAME_SIZE, &text, NULL) < 0) return 0;
    text[strcspn(text, "\n")] = 0;
    return str_to_u64(text, UINT64_MAX, &idx) < 0 ? 0 : idx;
}

int convert_old_log(int dirfd, bool may_be_empty, struct strv *said, struct err *err) {
    struct verify v = {
        .dirfd = dirfd, .said = said, .err = err, .installing = read_installing(dirfd)};
    struct term term;
    int r = convert_load_term_and_vote(dirfd, said, &term, err);
    if (r == 0) r = collect(&v);
    if (r == 0) r = check_snapshots(&v);
    if (r == 0) r = check_segments(&v);
    if (r == 0) r = term_make(dirfd, &term, err);
    if (r == 0) r = carry_all(&v, may_be_empty);
    if (r == 0) r = put_aside(&v);
    mem_free(v.closed.v);
    mem_free(v.open.v);
    mem_free(v.snapshots.v);
    strv_fini(&v.aside);
    return r;
}

static bool is_old(const char *name) {
    static const char *const others[] = {"metadata1", "metadata2", "orlop-term",
                                         "orlop-log-install"};
    uint64_t v[3];
    for (size_t i = 0; i < array_len(others); i++)
        if (str_eq(name, others[i])) return true;
    return parse(name, "", 2, v) || parse(name, "open-", 1, v) || parse(name, "snapshot-", 3, v);
}

void convert_clean(int dirfd) {
    DIR *d = fd_entries(dirfd);
    for (struct dirent *e; d && (e = readdir(d));)
        if (is_old(e->d_name))
            (void) unlinkat(dirfd, e->d_name, 0); /* the next start does it, too */
    if (d) closedir(d);
}
