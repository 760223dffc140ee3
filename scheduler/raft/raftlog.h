// SPDX-License-Identifier: Apache-2.0
/* scheduler/raft/raftlog.h - the replicated log on the disk.
 *
 * Role     the file `log` is a chain of checksummed records (base/storelog.h): first the snapshots that it
 *          goes on from, then entries. What is written together is one record with one fsync: it is there as
 *          a whole or not at all. Entries take the place of those that have their index and of all behind
 *          them, which is all there is to a truncation. A snapshot's bytes are a file of their own, which
 *          counts from when `log` is replaced by one that names it and leaves out what it makes needless.
 * Thread   one owner at a time; blocks in fsync: the log's own thread (raftio.h).
 * Limits   a start reads a `log` of STORELOG_FILE_MAX and a snapshot of RAFTLOG_SNAPSHOT_MAX.
 * See      tests/unit/store/test_raftlog.c
 */
#ifndef ORLOP_SCHEDULER_RAFT_RAFTLOG_H
#define ORLOP_SCHEDULER_RAFT_RAFTLOG_H

#include <stdbool.h>

#include "libraft.h"
#include "runtime/base/buf.h"
#include "runtime/base/err.h"
#include "runtime/base/storelog.h"
#include "runtime/base/str.h"

#ifndef RAFTLOG_MIB /* the simulator's is smaller */
#define RAFTLOG_MIB (1 << 20)
#endif

enum {
    RAFTLOG_SNAPSHOT_MAX = 1 << 30,
    RAFTLOG_ROOM = 2 * RAFTLOG_MIB,  /* written ahead */
    RAFTLOG_LONG = 32 * RAFTLOG_MIB, /* time for a snapshot, however few entries there are */
};

/* A snapshot; index 0: none. */
struct raftlog_base {
    uint64_t index, term, conf_index;
    struct raft_buffer conf; /* raft's memory, as raft_configuration_encode() gives it */
};

/* What a start finds, in raft's memory. */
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
    uint64_t next;     /* index behind the last entry */
    struct buf record; /* entries that are not written yet, */
    uint64_t first;    /* from this one on */
};

/* --- a new one: records for raftlog_make() */
static inline bool raftlog_is_entry(uint64_t term, unsigned type) {
    return term && type >= RAFT_COMMAND && type <= RAFT_CHANGE;
}
must_use int raftlog_begin(struct buf *record, uint64_t first);
must_use int raftlog_put(struct buf *record, uint64_t term, unsigned type, const void *data,
                         size_t len);
must_use int raftlog_base_record(struct buf *record, const struct raftlog_base *b);
/* The file `log` with these framed records: from now on there is a log. */
must_use int raftlog_make(int dirfd, struct buf *records, struct err *err);
bool raftlog_exists(int dirfd);
void raftlog_snapshot_name(const struct raftlog_base *b, char ret[static 64]);

/* --- one that exists. SAID: what was lost or made up for, one sentence each. -EBADMSG: it is damaged, and
 * is as it was. */
must_use int raftlog_open(struct raftlog *l, int dirfd, struct raftlog_found *ret,
                          struct strv *said, struct err *err);
void raftlog_close(struct raftlog *l);
void raftlog_found_fini(struct raftlog_found *f);

/* Entries from FIRST on, in the place of what is there. They are on the disk behind raftlog_sync(). */
must_use int raftlog_add(struct raftlog *l, uint64_t first, const struct raft_entry *entries,
                         unsigned n, struct err *err);
must_use int raftlog_sync(struct raftlog *l, struct err *err);

/* A snapshot on its way to the disk, piece by piece, so that entries can be written in between. */
struct raftlog_save {
    struct raftlog_base base; /* its CONF is taken over at the end */
    struct raft_buffer state; /* borrowed */
    unsigned trailing;        /* entries that stay although it has them; 0: it replaces the log */
    int fd;                   /* -1: begins */
    size_t at;
};
/* 1: there is more to do; 0: done. On failure it begins again. */
must_use int raftlog_save_step(struct raftlog *l, struct raftlog_save *s, struct err *err);
void raftlog_save_stop(struct raftlog_save *s);

/* The bytes of snapshot B. -EBADMSG: damaged. */
must_use int raftlog_read(int dirfd, const struct raftlog_base *b, struct raft_buffer *ret);

#endif
