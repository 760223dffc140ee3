// SPDX-License-Identifier: Apache-2.0
/* The replicated log in STATE/raft, and the only interface to C-Raft. Commits proposals, takes Raft snapshots and
 * compacts. A single node is a one-member group, and also syncs before acknowledging. One batch is in flight at a
 * time. A failed disk write exits the process. Loop thread only.
 * Proposals fail with -EAGAIN when STORE_QUEUE_MAX are queued, and with -ENOSPC when less than STORE_RESERVE_BYTES
 * is free. */
#ifndef ORLOP_SCHEDULER_STORE_H
#define ORLOP_SCHEDULER_STORE_H

#include <stddef.h>
#include <stdint.h>
#include <uv.h>

#include "proto/base/disk.h"
#include "proto/base/err.h"

struct bus_conn;
struct bus_stream;

enum {
    STORE_QUEUE_MAX = 4096,
    STORE_RESERVE_BYTES = DISK_FULL_BYTES,
    STORE_SNAPSHOT_ENTRIES = 2048,
    STORE_REPLAY_MS = 10000, /* total apply time that also triggers a snapshot */
    STORE_MEMBERS_MAX = 9,
    STORE_SILENT_MS = 1500, /* silence after which a member is unreachable */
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
    /* Optional. Whether the proposal DATA asks for the removal of member ID. Called when an entry is loaded or
     * appended, so it may never be committed. */
    bool (*removes_member)(void *ctx, uint64_t id, const uint8_t *data, size_t len);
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
must_use int store_propose_using_disk_reserve(struct store *s, const uint8_t *data, size_t len,
                                              store_cb cb, void *cb_ctx);
/* A quarter of that 1 MiB is used: the rest should go to entries that free the disk. */
bool store_disk_reserve_is_low(const struct store *s);
/* Calls CB once, asynchronously, between two batches: every earlier batch is applied or aborted. What CB proposes
 * precedes all queued proposals, and gets NEXT_IDX unless the leader or the membership is changing. A second call
 * replaces the first. CB does not run after store_close(). */
typedef void (*store_drained_cb)(void *ctx, uint64_t next_idx);
void store_when_drained(struct store *s, store_drained_cb cb, void *ctx);
/* Takes a Raft snapshot as soon as an entry has been applied. Within `apply`, that entry counts. */
void store_request_snapshot(struct store *s);
bool store_is_leader(const struct store *s);
uint64_t store_last_applied(const struct store *s);
/* Confirms leadership for a linearizable read, without a disk write. CB runs asynchronously: with 0 once a quorum
 * reports no newer term, else with a negative errno. A confirmed leader that has applied an entry of its own term
 * has every write acknowledged before the call. On -EAGAIN (not the leader) or -ENOMEM, CB is not called. */
must_use int store_confirm_leadership(struct store *s, void (*cb)(void *ctx, int status),
                                      void *ctx);

/* --- membership. The caller maps member IDs to names and addresses. */

/* Initializes DIR for the joining member ID, before store_open. -EEXIST: it already has a log. */
must_use int store_init_joining_member(const char *dir, uint64_t id, struct err *err);
uint64_t store_id(const struct store *s); /* 1 for the founding member */

/* Makes this the only member at the next start, keeping uncommitted entries too. For permanent quorum loss. */
must_use int store_request_quorum_recovery(struct store *s, struct err *err);
/* True from that start until store_finish_recovery, even across restarts. */
bool store_is_recovering(const struct store *s);
void store_finish_recovery(struct store *s);
/* The only voter needs no election, so it cannot notice that a learner was recovered in its absence. While NEEDED
 * returns true, it does not begin to lead until a learner has responded to it. NEEDED gets the context of store_open,
 * and runs after the log is applied. Call this before the loop runs. */
void store_require_learner_response(struct store *s, bool (*needed)(void *ctx));

/* CONN to member ID is up; NULL: down, or not wanted any more. */
void store_connect(struct store *s, uint64_t id, struct bus_conn *conn);
/* Member ID gets no connection because of its release. Its own messages then do not show that it can vote. */
void store_set_too_old(struct store *s, uint64_t id, bool too_old);
/* Member FROM, known by its certificate, has opened STREAM for method RAFT. */
void store_accept(struct store *s, uint64_t from, struct bus_stream *stream);

enum store_role { STORE_NEW = 1, STORE_LEARNER, STORE_VOTER };
struct store_member {
    uint64_t id;
    enum store_role role;
    bool too_old;      /* see store_set_too_old */
    bool heard;        /* within STORE_SILENT_MS, and not too old */
    int64_t silent_ms; /* since its last message */
};
struct store_view {
    uint64_t self, leader, term; /* leader 0: none is known */
    bool leading, changing;
    bool awaits_learner; /* see store_require_learner_response */
    bool has_advanced;   /* since the start, a leader has said that further entries are committed */
    bool replay_pending; /* none has, and the log has entries that are not applied yet */
    uint64_t removal_idx; /* of the last entry in the log that removes this member, or 0 */
    size_t n;
    struct store_member members[STORE_MEMBERS_MAX]; /* as the log has them */
};
void store_get_membership_status(struct store *s, struct store_view *ret);

/* Stops leading, campaigning and voting, and ignores the other members, until the next start. */
void store_stop_participating(struct store *s);

/* The leader makes one membership change at a time. CB gets 0 (committed), -ETIMEDOUT (the member did not catch up)
 * or -ECONNABORTED (unknown). Fails with -EAGAIN (not the leader), -EBUSY (change in progress) or -EINVAL (no such
 * member). */
enum store_change {
    STORE_ADD = 1, /* becomes STORE_NEW: receives nothing yet */
    STORE_LEARN,   /* gets the log, has no vote */
    STORE_PROMOTE, /* becomes a voter once it has caught up */
    STORE_REMOVE,
};
typedef void (*store_change_cb)(void *ctx, int status);
must_use int store_change(struct store *s, enum store_change what, uint64_t id, store_change_cb cb,
                          void *ctx);
/* Transfers leadership. CB runs on success or after an election timeout. -ENOENT: no other voter. */
must_use int store_transfer_leadership(struct store *s, void (*cb)(void *ctx), void *ctx);

/* Waiting proposals get -ECONNABORTED; then DONE, and the store is freed. */
void store_close(struct store *s, void (*done)(void *ctx), void *ctx);

#endif
