// SPDX-License-Identifier: Apache-2.0
/* What store.c and store_*.c share. */
#ifndef ORLOP_SCHEDULER_RAFT_STORE_INTERNAL_H
#define ORLOP_SCHEDULER_RAFT_STORE_INTERNAL_H

#include "conf.h"
#include "confirm.h"
#include "datadir.h"
#include "libraft.h"
#include "proto/base/list.h"
#include "proto/base/timer.h"
#include "raftio.h"
#include "store.h"
#include "term.h"
#include "transport.h"

enum {
    STORE__BATCH_MAX = 256,
    STORE__HEARTBEAT_MS = 50,
    STORE__ELECTION_MS = 500, /* randomized, up to twice this */
    STORE__ELECTION_MAX_MS = 8000,
    /* A single member ticks slowly, to avoid waking an idle node. */
    STORE__ALONE_MS = 1000,
    STORE__VITAL_BYTES = RAFTLOG_ROOM / 2, /* preallocated space usable on a full disk */
    STORE__ALIVE_TICKS = 10,               /* keepalive interval */
};

struct proposal {
    struct list in_queue;
    uint8_t *data;
    size_t len;
    bool vital; /* may use the disk reserve */
    store_cb cb;
    void *ctx;
};

struct store {
    uv_loop_t *loop;
    const struct store_ops *ops;
    void *ctx;
    int dirfd;
    uint64_t id;
    struct raft raft;
    struct raft_io io;
    struct raftio disk;
    struct term_files term;
    raft_io_close_cb on_io_closed;
    bool fresh;    /* a joined member that has stored nothing yet */
    bool no_entry; /* a joined member whose log is still empty */
    bool recovering, retired;
    bool snapshot_requested;
    bool hurry;        /* take a snapshot after the next entry */
    int64_t replay_ns; /* apply time since the last snapshot */
    struct conf_history confs;
    struct raft_fsm fsm;
    struct raft_apply requests[STORE__BATCH_MAX];
    uv_idle_t pump;     /* active while something is queued and nothing in flight */
    uv_check_t watch;   /* raft 0.15 has no callback for leader changes */
    struct list queue;  /* proposals not yet given to raft */
    struct list flight; /* given, not yet applied; in log order */
    size_t queued;
    size_t vital_left;   /* bytes that vital proposals may still take of a full disk */
    uint64_t flight_idx; /* index of the first of FLIGHT */
    uint64_t flight_term;
    int64_t yield_ms;         /* when store__transfer_to_peer_with_space last began a transfer */
    unsigned yields;          /* leadership transfers since the last pause */
    bool yielding;            /* proposals wait: C-Raft takes none during a transfer */
    store_drained_cb drained; /* or NULL */
    void *drained_ctx;
    bool in_flight;
    bool leading;
    bool closing;
    bool reserved;              /* disk space is reserved for restarts and votes */
    uint64_t start_idx;         /* the log's end when it was opened */
    uint64_t start_applied_idx; /* the last entry that was applied by then */
    uint64_t removal_idx;       /* as in struct store_view */
    unsigned open_handles;
    void (*done)(void *ctx);
    void *done_ctx;

    /* store_members.c */
    struct links links;
    struct confirm confirm;
    struct timer tick;
    unsigned ticks, pace_ms, election_ms; /* pace_ms: the tick interval */
    int64_t led_ms;                   /* last time with a leader, or with no election possible */
    bool (*needs_learner)(void *ctx); /* or NULL */
    bool append_answered; /* a member has responded to our entries or heartbeats since the start */
    raft_io_tick_cb on_tick;
    struct raft_change change;
    store_change_cb change_cb; /* not NULL: a change is in progress */
    void *change_ctx;
    struct raft_transfer transfer;
    void (*transfer_cb)(void *ctx);
    void *transfer_ctx;

    /* store_messages.c */
    raft_io_recv_cb on_message;
    struct raft_message held; /* a leader's snapshot that waits for the disk; type 0: none */
    /* VOUCHED: the last index known to match the leader's log. OFFERED: the last index of the leader's message that
     * is being processed. */
    uint64_t vouched, vouched_term, offered, offered_term;
    bool offering, answered; /* that message is in C-Raft; C-Raft has responded */
    uint64_t leader_heard_ms;
};

/* store.c */
[[noreturn]] void store__fail(const char *why); /* exits after a failed write */

/* store_files.c */
must_use int store__open_files(struct store *s, const char *dir, bool fresh, struct err *err);
int store__set_term(struct raft_io *io, raft_term term);
int store__set_vote(struct raft_io *io, raft_id id);
void store__record_log_not_empty(struct store *s);

/* store_propose.c */
void store__init_proposals(struct store *s);
void store__next_batch(struct store *s); /* once per loop iteration */
void store__abort_proposals(struct store *s, struct list *which);
/* ENTRIES replace the log from index FIRST on. */
void store__record_removal(struct store *s, uint64_t first, const struct raft_entry *entries,
                           size_t n);
void store__wake(struct store *s); /* store__run_deferred_work comes soon */

/* store_members.c */
/* No majority without a member whose disk is full: ordinary entries would use up its reserve. */
bool store__quorum_needs_full_disk(struct store *s);
/* Our disk is full. True: a transfer of the leadership to a member with room has begun. */
bool store__transfer_to_peer_with_space(struct store *s);
/* C-Raft is the leader, and nothing keeps this member from acting as such. */
bool store__may_lead(const struct store *s);
void store__init_members(struct store *s);
void store__set_raft_timeouts(struct store *s);
void store__run_deferred_work(struct store *s);  /* once per loop iteration */
void store__on_leadership_lost(struct store *s); /* leadership was lost */
void store__close_members(struct store *s);
void store__handle_confirm_message(struct store *s, uint64_t from, const Orlop__RaftMessage *m);

/* store_messages.c */
void store__handle_peer_message(void *ctx, uint64_t from, struct rpc_in *in);
int store__send(struct raft_io *io, struct raft_io_send *req, const struct raft_message *m,
                raft_io_send_cb cb);
void store__apply_snapshot_and_config(
    struct store *s);                          /* call after C-Raft has run as a follower */
bool store__is_writing(const struct store *s); /* a leader's entries or snapshot */

#endif
