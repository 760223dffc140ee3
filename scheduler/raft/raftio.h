// SPDX-License-Identifier: Apache-2.0
/* scheduler/raft/raftio.h - the disk's part of C-Raft's `raft_io`.
 *
 * Role     takes C-Raft's requests in their order and gives them to one thread that owns the log (raftlog.h):
 *          entries that wait together are written together. A snapshot goes there in pieces, with entries in
 *          between; one for which the disk has no room waits until it has.
 * Thread   [loop]; callbacks come there, never within the call.
 * Fails    by FAILED, once: C-Raft is told nothing, and nothing may follow.
 */
#ifndef ORLOP_SCHEDULER_RAFT_RAFTIO_H
#define ORLOP_SCHEDULER_RAFT_RAFTIO_H

#include <uv.h>

#include "raftlog.h"
#include "runtime/base/list.h"

struct lane;
struct raftio_request;

struct raftio {
    struct raftlog log; /* the thread's while BUSY */
    struct raftlog_found found;
    struct lane *lane;
    void (*failed)(void *ctx, const struct err *err);
    void *ctx;
    struct list queue;   /* requests */
    struct list writing; /* entries that the thread has */
    struct raftio_request *reading;
    struct raftio_request *saving; /* the snapshot, */
    struct raftlog_save save;
    unsigned save_behind;                   /* behind so many requests with entries, */
    int64_t save_ms;                        /* not before that, as the disk is full */
    uint64_t next;                          /* index of the next entry that is asked for */
    uint64_t snapshot_index, snapshot_term; /* of the one that was asked for last, or found */
    uint64_t read_term;                     /* of the one that was read last */
    uint64_t written_term; /* of the entry or snapshot that was written last; 0: there is none */
    unsigned appends;      /* requests with entries that are not answered yet */
    bool installing;       /* a leader's snapshot, likewise */
    bool busy, save_turn;
    bool full;       /* no room is made ahead for a while */
    int64_t full_ms; /* since then */
    bool is_long;    /* the log: time for a snapshot */
    bool goes_first; /* the thread does */
    bool found_full; /* it does: the disk */
    int job;         /* what it does */
    struct err err;
    int status;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

/* Opens the log in DIRFD, which is borrowed. SAID: as in raftlog.h. */
must_use int raftio_open(struct raftio *io, uv_loop_t *loop, int dirfd, struct strv *said,
                         void (*failed)(void *ctx, const struct err *err), void *ctx,
                         struct err *err);
/* What is in it; once. */
int raftio_load(struct raftio *io, struct raft_snapshot **snapshot, raft_index *start,
                struct raft_entry **entries, size_t *n);
int raftio_append(struct raftio *io, struct raft_io_append *req, const struct raft_entry *entries,
                  unsigned n, raft_io_append_cb cb);
/* FACE->impl is the raftio. */
int raftio_truncate(struct raft_io *face, raft_index from);
int raftio_put(struct raftio *io, unsigned trailing, struct raft_io_snapshot_put *req,
               const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb);
int raftio_get(struct raft_io *face, struct raft_io_snapshot_get *req, raft_io_snapshot_get_cb cb);
void raftio_tick(struct raftio *io); /* now and then */
/* Before anything was asked for; also one that did not open. */
void raftio_abandon(struct raftio *io);
/* Entries that were asked for are written first; a snapshot is given up. */
void raftio_close(struct raftio *io, void (*closed)(void *ctx), void *ctx);

#endif
