// SPDX-License-Identifier: Apache-2.0
/* scheduler/raft/store.h - the replicated log, and the one place that knows C-Raft.
 *
 * Role     proposals in, committed batches out, snapshots and compaction in between. A single
 *          machine is a Raft of one: same code, same durability (fsync before a proposal is
 *          acknowledged).
 * Thread   [loop].
 * Owns     STATE/raft. One batch is in flight at a time; what is proposed meanwhile is the next.
 * Fails    by ending the process: behind a write that the disk refused nothing can be trusted.
 * Limits   STORE_QUEUE_MAX proposals waiting (-EAGAIN above); STORE_RESERVE_BYTES free on the disk,
 *          else proposals are refused with -ENOSPC before Raft sees them.
 * See      tests/unit/store/test_store.c, test_store_members.c, tests/sim/raft
 */
#ifndef ORLOP_SCHEDULER_STORE_H
#define ORLOP_SCHEDULER_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "runtime/base/disk.h"
#include "runtime/base/err.h"

struct bus_conn;
struct bus_stream;

enum {
    STORE_QUEUE_MAX = 4096,
    STORE_RESERVE_BYTES = DISK_FULL_BYTES,
    STORE_SNAPSHOT_ENTRIES = 2048,
    STORE_REPLAY_MS = 10000, /* a snapshot also when fewer have taken so long to apply */
    STORE_MEMBERS_MAX = 9,
    STORE_SILENT_MS = 1500, /* a member that was not heard for so long is not there */
};

struct store;

struct store_ops {
    /* One committed proposal, in order; DATA is borrowed. Must not fail: what cannot be done is a
     * no-op with a reason in the state. Called for every entry after the snapshot at start, too. */
    void (*apply)(void *ctx, uint64_t idx, const uint8_t *data, size_t len);
    /* The whole state; *ret is the store's (mem_free). */
    int (*snapshot)(void *ctx, uint8_t **ret, size_t *ret_len);
    int (*restore)(void *ctx, uint64_t idx, const uint8_t *data, size_t len);
    /* This member leads from now on (TERM), or no longer (LEADING false). With other voters it commits nothing
     * before it has proposed an entry, and must not change the members before that one is applied. */
    void (*leading)(void *ctx, bool leading, uint64_t term);
};

/* STATUS 0: applied at IDX (apply ran just before). -ENOSPC, -EAGAIN: certainly not in the log.
 * -ECONNABORTED: unknown (leadership lost, closing): repeat with the same request id. */
typedef void (*store_cb)(void *ctx, int status, uint64_t idx);

must_use int store_open(uv_loop_t *loop, const char *dir, const struct store_ops *ops, void *ctx,
                        struct store **ret, struct err *err);
/* DATA is copied. On failure CB is never called; else exactly once, never inside this call. */
must_use int store_propose(struct store *s, const uint8_t *data, size_t len, store_cb cb,
                           void *cb_ctx);
/* The same, but it may use STORE_RESERVE_BYTES, and then 1 MiB that the log has preallocated. */
must_use int store_propose_vital(struct store *s, const uint8_t *data, size_t len, store_cb cb,
                                 void *cb_ctx);
/* A quarter of that 1 MiB is used: the rest should go to entries that free the disk. */
bool store_reserve_is_low(const struct store *s);
bool store_is_leader(const struct store *s);
uint64_t store_last_applied(const struct store *s);
/* Do we still lead? CB(0), never inside this call, once a quorum has said after it that it knows of no
 * newer term: a leader that has applied an entry of its own term has then all that was acknowledged
 * before the call, by whomever. One round of messages serves all who wait, and no disk is written.
 * CB(negative): not, or not any more. -EAGAIN: we do not lead; -ENOMEM: then CB is never called. */
must_use int store_confirm(struct store *s, void (*cb)(void *ctx, int status), void *ctx);

/* --- several members. They have numbers; who that is, and where, is the caller's. */

/* Make DIR the log of member ID, which joins others and has nothing yet, before store_open.
 * -EEXIST: there is a log already. */
must_use int store_join(const char *dir, uint64_t id, struct err *err);
uint64_t store_id(const struct store *s); /* 1: who began alone */

/* The next start of this log is that of the only member, with all that is in it, whether a majority
 * has it or not. For when the others are lost for good. */
must_use int store_recover(struct store *s, struct err *err);
/* This was such a start; true until store_recovered(s) has been called, also after another start. */
bool store_is_recovering(const struct store *s);
void store_recovered(struct store *s);

/* CONN to member ID is up; NULL: down, or not wanted any more. */
void store_connect(struct store *s, uint64_t id, struct bus_conn *conn);
/* Member FROM, known by its certificate, has opened STREAM for method RAFT. */
void store_accept(struct store *s, uint64_t from, struct bus_stream *stream);

enum store_role { STORE_NEW = 1, STORE_LEARNER, STORE_VOTER };
struct store_member {
    uint64_t id;
    enum store_role role;
    bool heard;        /* within STORE_SILENT_MS */
    int64_t silent_ms; /* since it was heard last */
};
struct store_view {
    uint64_t self, leader, term; /* leader 0: none is known */
    bool leading, changing;
    size_t n;
    struct store_member members[STORE_MEMBERS_MAX]; /* as the log has them */
};
void store_look(struct store *s, struct store_view *ret);

/* The others have gone on without us: neither stand for election nor vote any more. */
void store_retire(struct store *s);

/* One change of the members at a time, by the leader. CB(0): it is in the log of a quorum; -ETIMEDOUT:
 * the member did not catch up; -ECONNABORTED: unknown. -EAGAIN: we do not lead; -EBUSY: another
 * change is under way; -EINVAL: it is no such member. */
enum store_change {
    STORE_ADD = 1, /* becomes STORE_NEW: hears nothing yet */
    STORE_LEARN,   /* gets the log, has no vote */
    STORE_PROMOTE, /* has one, once it has caught up */
    STORE_REMOVE,
};
typedef void (*store_change_cb)(void *ctx, int status);
must_use int store_change(struct store *s, enum store_change what, uint64_t id, store_change_cb cb,
                          void *ctx);
/* Let another voter lead. CB: one does, or an election's time is over. -ENOENT: there is none. */
must_use int store_transfer(struct store *s, void (*cb)(void *ctx), void *ctx);

/* Waiting proposals get -ECONNABORTED; then DONE, and the store is freed. */
void store_close(struct store *s, void (*done)(void *ctx), void *ctx);

#endif
