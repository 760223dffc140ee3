// SPDX-License-Identifier: Apache-2.0
/* Loads and validates the Raft log at startup. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "raftlog_records.h"

struct load {
    struct raftlog *l;
    struct raftlog_found *found;
    uint64_t at; /* file offset of the next record */
};

/* Drops the entries from position N on. A batch is freed with its first entry. */
static void drop_entries_from(struct raftlog_found *f, size_t n) {
    for (; f->n > n; f->n--) {
        void *batch = f->entries[f->n - 1].batch;
        if (f->n == 1 || f->entries[f->n - 2].batch != batch) raft_free(batch);
    }
}

void raftlog_found_fini(struct raftlog_found *f) {
    drop_entries_from(f, 0);
    raft_free(f->entries);
    raft_free(f->state.base);
    *f = (struct raftlog_found){0};
}

static int load_snapshot_base_record(struct load *x, const uint8_t *data, size_t len) {
    struct base_head h;
    if (len < sizeof h || x->found->start) return -EBADMSG;
    memcpy(&h, data, sizeof h);
    if (h.conf_len != len - sizeof h || !h.conf_len || !h.index || !h.term) return -EBADMSG;
    void *conf = raft_malloc(h.conf_len);
    if (!conf) return -ENOMEM;
    memcpy(conf, data + sizeof h, h.conf_len);
    raft_free(x->l->before.conf.base);
    x->l->before = x->l->newest;
    x->l->newest = (struct raftlog_base){h.index, h.term, h.conf_index, {conf, h.conf_len}};
    return 0;
}

static int add_entry(struct raftlog_found *f, const struct raft_entry *e) {
    if (f->n == f->cap) {
        size_t cap = f->cap ? f->cap * 2 : 256;
        struct raft_entry *v = raft_realloc(f->entries, cap * sizeof *v);
        if (!v) return -ENOMEM;
        f->entries = v;
        f->cap = cap;
    }
    f->entries[f->n++] = *e;
    return 0;
}

static int load_entries(struct load *x, const uint8_t *data, size_t len) {
    struct raftlog_found *f = x->found;
    struct entries_head h;
    if (len <= sizeof h) return -EBADMSG;
    memcpy(&h, data, sizeof h);
    if (!f->start) f->start = h.first;
    if (!h.first || h.first < f->start || h.first > f->start + f->n) return -EBADMSG;
    drop_entries_from(f, h.first - f->start);
    uint8_t *batch = raft_malloc(len);
    if (!batch) return -ENOMEM;
    memcpy(batch, data, len);
    int r = 0;
    size_t at = sizeof h, before = f->n;
    while (r == 0 && at < len) {
        struct entry_head e = {0};
        if (len - at >= sizeof e) memcpy(&e, batch + at, sizeof e);
        at += sizeof e;
        if (!raftlog_is_entry(e.term, e.type) || at > len || e.len > len - at) r = -EBADMSG;
        const struct raft_entry entry = {.term = e.term,
                                         .type = (unsigned short) e.type,
                                         .buf = {batch + at, e.len},
                                         .batch = batch};
        if (r == 0) r = add_entry(f, &entry);
        at += e.len;
    }
    if (f->n == before) raft_free(batch);
    return r < 0 ? r : raftlog_mark(x->l, h.first, x->at);
}

static int load_record(void *ctx, const uint8_t *data, size_t len, struct err *err) {
    struct load *x = ctx;
    uint32_t kind = 0;
    if (len >= sizeof kind) memcpy(&kind, data, sizeof kind);
    int r = kind == RECORD_BASE      ? load_snapshot_base_record(x, data, len)
            : kind == RECORD_ENTRIES ? load_entries(x, data, len)
                                     : -EBADMSG;
    x->at += storelog_size(len);
    return r == -EBADMSG ? err_say(err, r, "the Raft log record is malformed or out of sequence")
           : r < 0       ? err_set(err, r, "cannot read the Raft log record")
                         : 0;
}

/* The newest snapshot is damaged. The previous one is usable if the log has all entries after
 * it. */
static int fall_back_to_previous_snapshot(struct raftlog *l, struct raftlog_found *f,
                                          const char *name, struct strv *said, struct err *err) {
    char aside[96];
    int r = f->n && f->start <= l->before.index + 1 ? 0 : -EBADMSG;
    if (r == 0 && l->before.index) r = raftlog_read_snapshot(l->dirfd, &l->before, &f->state);
    if (r < 0)
        return err_say(err, -EBADMSG, "%s is damaged or missing: checksum or length is wrong",
                       name);
    snprintf(aside, sizeof aside, "damaged-%s", name);
    if (renameat(l->dirfd, name, l->dirfd, aside) < 0 && errno != ENOENT)
        return err_set(err, -errno, "cannot rename %s", name);
    auto_free char *text = mem_printf(
        "%s is damaged or missing: recovering from older data (renamed to %s)", name, aside);
    r = text ? strv_add(said, text) : -ENOMEM;
    raft_free(l->newest.conf.base);
    l->newest = l->before;
    l->before = (struct raftlog_base){0};
    return r < 0 ? err_set(err, r, "cannot read %s", name) : 0;
}

static int load_snapshot(struct raftlog *l, struct raftlog_found *f, struct strv *said,
                         struct err *err) {
    char name[64];
    if (!l->newest.index) return 0;
    raftlog_snapshot_name(&l->newest, name);
    int r = raftlog_read_snapshot(l->dirfd, &l->newest, &f->state);
    if (r == -EBADMSG || r == -ENOENT) return fall_back_to_previous_snapshot(l, f, name, said, err);
    return r < 0 ? err_set(err, r, "cannot read %s", name) : 0;
}

static int check_log_bounds(const struct raftlog *l, struct raftlog_found *f, struct err *err) {
    if (!f->start) f->start = l->newest.index + 1;
    if (f->start > l->newest.index + 1)
        return err_say(err, -EBADMSG,
                       "the entries %" PRIu64 " to %" PRIu64 " are missing: no file has them",
                       l->newest.index + 1, f->start - 1);
    if (f->start + f->n <= l->newest.index)
        return err_say(err, -EBADMSG, "%s ends before its snapshot does", raftlog_name);
    return 0;
}

static int report_torn_write(const struct raftlog *l, uint64_t torn, struct strv *said) {
    auto_free char *text =
        torn ? mem_printf("%s: discarded the last write, which was cut short by a power loss or a "
                          "kill (%" PRIu64 " bytes at offset %" PRIu64 ", never acknowledged)",
                          raftlog_name, torn, l->file.end)
             : NULL;
    return torn ? text ? strv_add(said, text) : -ENOMEM : 0;
}

int raftlog_open(struct raftlog *l, int dirfd, struct raftlog_found *ret, struct strv *said,
                 struct err *err) {
    struct load x = {.l = l, .found = ret};
    uint64_t torn = 0;
    *ret = (struct raftlog_found){0};
    *l = (struct raftlog){.dirfd = dirfd, .file = {.fd = -1}};
    buf_init(&l->record, STORELOG_RECORD_MAX);
    int r = raftlog_exists(dirfd) ? 0 : err_set(err, -ENOENT, "cannot open %s", raftlog_name);
    if (r == 0) r = storelog_open(&l->file, dirfd, raftlog_name, load_record, &x, &torn, err);
    if (r == 0 && report_torn_write(l, torn, said) < 0)
        r = err_set(err, -ENOMEM, "cannot read %s", raftlog_name);
    if (r == 0) r = load_snapshot(l, ret, said, err);
    if (r == 0) r = check_log_bounds(l, ret, err);
    if (r < 0) {
        raftlog_found_fini(ret);
        raftlog_close(l);
        return r;
    }
    l->next = ret->start + ret->n;
    raftlog_delete_old_snapshots(l);
    (void) storelog_preallocate(&l->file, RAFTLOG_ROOM); /* best effort on a full disk */
    return 0;
}

static bool is_snapshot_referenced(const struct raftlog *l, const char *file) {
    char newest[64], before[64];
    raftlog_snapshot_name(&l->newest, newest);
    raftlog_snapshot_name(&l->before, before);
    return str_eq(file, newest) || str_eq(file, before);
}

void raftlog_delete_old_snapshots(const struct raftlog *l) {
    DIR *d = fd_entries(l->dirfd);
    for (struct dirent *e; d && (e = readdir(d));)
        if (str_starts(e->d_name, "snapshot") && !is_snapshot_referenced(l, e->d_name))
            (void) unlinkat(l->dirfd, e->d_name, 0); /* the next sweep retries */
    if (d) closedir(d);
}
