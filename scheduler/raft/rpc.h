// SPDX-License-Identifier: Apache-2.0
/* scheduler/raft/rpc.h - Raft's messages as bytes (rpc.proto) and back.
 *
 * Role     what comes from a peer is bounded and checked here, once, before C-Raft sees it: it trusts
 *          counts, sizes and types.
 * Thread   [any]. Pure but for the heap; what C-Raft takes over is raft_malloc'ed.
 * Limits   RPC_HEAD_MAX, RPC_PAYLOAD_MAX a message; its buffer grows as bytes arrive, not by what
 *          they announce.
 * See      tests/fuzz/fuzz_raft_rpc.c
 */
#ifndef ORLOP_SCHEDULER_RAFT_RPC_H
#define ORLOP_SCHEDULER_RAFT_RPC_H

#include "libraft.h"
#include "proto/arena.h"
#include "rpc.pb-c.h"
#include "runtime/base/err.h"

enum {
    RPC_PREFIX = 4,
    RPC_HEAD_MAX = 1 << 20,
    RPC_ENTRIES_MAX = 1 << 16,
    RPC_SERVERS_MAX = 16,
    RPC_PAYLOAD_MAX = 1 << 30, /* the largest snapshot that a start reads (raftlog.h) */
};

/* C-Raft's types of message: the same numbers in all versions, under names of their own in each. */
#define RPC_APPEND 1
#define RPC_APPENDED 2
#define RPC_VOTE 3
#define RPC_VOTED 4
#define RPC_SNAPSHOT 5
#define RPC_TIMEOUT_NOW 6

/* --- out */

/* A message on its way. Entries and snapshot are borrowed until C-Raft's callback was called. */
struct rpc_out {
    uint8_t *head; /* with its prefix */
    size_t head_len;
    const struct raft_entry *entries;
    unsigned n_entries;
    struct raft_buffer snapshot;
    size_t size;    /* of all */
    unsigned piece; /* where rpc_read goes on: the head, then each entry or the snapshot */
    size_t at;
};

must_use int rpc_encode(const struct raft_message *m, struct rpc_out *ret);
must_use int rpc_pack(Orlop__RaftMessage *m, struct rpc_out *ret); /* one without payload */
/* The next N bytes, or as many as are left. */
size_t rpc_read(struct rpc_out *o, uint8_t *to, size_t n);
void rpc_out_fini(struct rpc_out *o);

/* --- in */

struct rpc_in {
    uint8_t prefix[RPC_PREFIX];
    size_t prefix_len;
    uint8_t *head;
    size_t head_len, head_size;
    struct arena arena;
    Orlop__RaftMessage *message; /* decoded and checked */
    uint8_t *payload;            /* raft_malloc'ed */
    size_t payload_len, payload_cap;
};

void rpc_in_init(struct rpc_in *in);
void rpc_in_fini(struct rpc_in *in); /* ready for the next message */
/* Take from *DATA, *LEN. 1: a whole message, there may be more behind it; 0: all bytes were taken;
 * -EBADMSG, -EMSGSIZE, -ENOMEM: the stream is of no use any more. */
must_use int rpc_take(struct rpc_in *in, const uint8_t **data, size_t *len);
/* The whole message for C-Raft, which takes over its memory; FROM's address is ADDRESS (borrowed).
 * -ENOMSG: it is one of ours, not of C-Raft. */
must_use int rpc_decode(struct rpc_in *in, uint64_t from, const char *address,
                        struct raft_message *ret);
/* No entry is known to be committed that the message does not vouch for: one behind its last may be
 * another one here. C-Raft 0.15 takes all that it has for committed when a message has no entries, as
 * those of 0.22 often have; rpc_decode has done it. */
void rpc_bound_commit(struct raft_append_entries *a);
void rpc_drop_entries(struct raft_message *m); /* it is a heartbeat then */
/* What rpc_decode gave, when C-Raft does not get it after all. */
void rpc_free(struct raft_message *m);

#endif
