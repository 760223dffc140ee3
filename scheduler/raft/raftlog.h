// SPDX-License-Identifier: Apache-2.0
/* On-disk Raft log. The file `log` holds checksummed records (linux/storelog.h): references to base snapshots, then
 * entries. Each batch is one atomic record with one fsync. An entry replaces all from its index on, which implements
 * truncation. A snapshot is a separate file, and takes effect when a compacted `log` references it.
 * Calls block in fsync and are not thread-safe (see raftio.h). Loading is limited to STORELOG_FILE_MAX for the log
 * and RAFTLOG_SNAPSHOT_MAX for a snapshot. */
#ifndef ORLOP_SCHEDULER_RAFT_RAFTLOG_H
#define ORLOP_SCHEDULER_RAFT_RAFTLOG_H

#include "libraft.h"
#include "proto/base/buf.h"
#include "proto/base/err.h"
#include "proto/base/str.h"
#include "runtime/linux/storelog.h"

#ifndef RAFTLOG_MIB /* the simulator's is smaller */
#define RAFTLOG_MIB (1 << 20)
#endif

enum {
    RAFTLOG_SNAPSHOT_MAX = 1 << 30,
    RAFTLOG_ROOM = 2 * RAFTLOG_MIB,  /* preallocated */
    RAFTLOG_LONG = 32 * RAFTLOG_MIB, /* log size that triggers a snapshot */
};

/* A snapshot; index 0: none. */
struct raftlog_base {
    uint64_t index, term, conf_index;
    struct raft_buffer conf; /* raft's memory, as raft_configuration_encode() gives it */
};

/* The contents loaded at startup, in memory from raft's allocator. */
struct raftlog_found {
    uint64_t start; /* index of the first entry, or of the next one */
    struct raft_entry *entries;
    size_t n, cap;
    struct raft_buffer state; /* the newest snapshot's; NULL: there is none */
};

struct raftlog_mark {
    uint64_t first, at; /* a record begins with this entry at this byte */
};

struct raftlog {
    int dirfd; /* borrowed */
    struct storelog file;
    struct raftlog_base newest, before;
    struct raftlog_mark *marks; /* with rising indices */
    size_t n_marks, marks_cap;
    uint64_t next;     /* index after the last entry */
    struct buf record; /* entries that are not written yet, */
    uint64_t first;    /* from this one on */
};

/* --- creating a log: records for raftlog_create_file() */
static inline bool raftlog_is_entry(uint64_t term, unsigned type) {
    return term && type >= RAFT_COMMAND && type <= RAFT_CHANGE;
}
must_use int raftlog_encode_record_header(struct buf *record, uint64_t first);
must_use int raftlog_encode_entry(struct buf *record, uint64_t term, unsigned type,
                                  const void *data, size_t len);
must_use int raftlog_base_record(struct buf *record, const struct raftlog_base *b);
/* Creates the file `log` from framed RECORDS. */
must_use int raftlog_create_file(int dirfd, struct buf *records, struct err *err);
bool raftlog_exists(int dirfd);
void raftlog_snapshot_name(const struct raftlog_base *b, char ret[static 64]);

/* Opens an existing log. SAID collects warnings about repairs. -EBADMSG: it is damaged, and was left unchanged. */
must_use int raftlog_open(struct raftlog *l, int dirfd, struct raftlog_found *ret,
                          struct strv *said, struct err *err);
void raftlog_close(struct raftlog *l);
void raftlog_found_fini(struct raftlog_found *f);

/* Replaces the entries from FIRST on. They are durable after raftlog_sync(). */
must_use int raftlog_add(struct raftlog *l, uint64_t first, const struct raft_entry *entries,
                         unsigned n, struct err *err);
must_use int raftlog_sync(struct raftlog *l, struct err *err);

/* A snapshot being written in chunks, so that entries can be written in between. */
struct raftlog_save {
    struct raftlog_base base; /* its CONF is taken over at the end */
    struct raft_buffer state; /* borrowed */
    unsigned trailing;        /* covered entries to retain; 0: replace the whole log */
    int fd;                   /* -1: not started */
    size_t at;
};
/* 1: there is more to do; 0: done. On failure it begins again. */
must_use int raftlog_save_step(struct raftlog *l, struct raftlog_save *s, struct err *err);
void raftlog_save_stop(struct raftlog_save *s);

/* The bytes of snapshot B. -EBADMSG: damaged. */
must_use int raftlog_read_snapshot(int dirfd, const struct raftlog_base *b,
                                   struct raft_buffer *ret);

#endif
