// SPDX-License-Identifier: Apache-2.0
/* The storage half of C-Raft's `raft_io`. Passes requests in order to a worker thread that owns the log (raftlog.h),
 * batching queued entries. Snapshots are written in chunks between entries, and wait if the disk is full. Callbacks
 * are asynchronous, on the loop thread. A failure calls FAILED once, without notifying C-Raft; no calls may follow. */
#ifndef ORLOP_SCHEDULER_RAFT_RAFTIO_H
#define ORLOP_SCHEDULER_RAFT_RAFTIO_H

#include <uv.h>

#include "proto/base/list.h"
#include "raftlog.h"

struct work_thread;
struct raftio_request;

struct raftio {
    struct raftlog log; /* owned by the worker thread while BUSY */
    struct raftlog_found found;
    struct work_thread *lane; /* the worker thread */
    void (*failed)(void *ctx, const struct err *err);
    void *ctx;
    struct list queue;   /* requests */
    struct list writing; /* entries being written */
    struct raftio_request *reading;
    struct raftio_request *saving; /* the snapshot being saved */
    struct raftlog_save save;
    unsigned save_behind;                   /* append requests that precede it */
    int64_t save_ms;                        /* retry time after a full disk */
    uint64_t next;                          /* index of the next entry to append */
    uint64_t snapshot_index, snapshot_term; /* last snapshot submitted or loaded */
    uint64_t read_term;                     /* of the last snapshot read */
    uint64_t written_term; /* of the entry or snapshot that was written last; 0: there is none */
    unsigned appends;      /* pending append requests */
    bool installing;       /* a leader's snapshot is pending */
    bool busy, save_turn;  /* save_turn: alternates snapshot chunks with entries */
    bool full;             /* preallocation is suspended */
    int64_t full_ms;       /* when the disk became full */
    bool is_long;          /* the log needs a snapshot */
    bool goes_first;       /* the thread's priority has been raised */
    bool found_full;       /* the thread found the disk full */
    int job;               /* the thread's current job */
    struct err err;
    int status;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

/* Opens the log in DIRFD, which is borrowed. SAID: as in raftlog.h. */
must_use int raftio_open(struct raftio *io, uv_loop_t *loop, int dirfd, struct strv *said,
                         void (*failed)(void *ctx, const struct err *err), void *ctx,
                         struct err *err);
/* Hands over the loaded contents. Call only once. */
int raftio_load(struct raftio *io, struct raft_snapshot **snapshot, raft_index *start,
                struct raft_entry **entries, size_t *n);
int raftio_append(struct raftio *io, struct raft_io_append *req, const struct raft_entry *entries,
                  unsigned n, raft_io_append_cb cb);
/* FACE->impl is the raftio. */
int raftio_truncate(struct raft_io *face, raft_index from);
int raftio_put(struct raftio *io, unsigned trailing, struct raft_io_snapshot_put *req,
               const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb);
int raftio_get_snapshot(struct raft_io *face, struct raft_io_snapshot_get *req,
                        raft_io_snapshot_get_cb cb);
void raftio_tick(struct raftio *io); /* call periodically */
/* Closes IO before any request was made, or after a failed open. */
void raftio_close_now(struct raftio *io);
/* Writes pending entries first, and abandons a pending snapshot. */
void raftio_close(struct raftio *io, void (*closed)(void *ctx), void *ctx);

#endif
