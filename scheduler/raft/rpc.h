// SPDX-License-Identifier: Apache-2.0
/* Encodes and decodes Raft messages (rpc.proto). Peer input is validated here, because C-Raft trusts counts, sizes
 * and types. A message is limited by RPC_HEAD_MAX and RPC_PAYLOAD_MAX, and its buffer grows only as bytes arrive.
 * Memory passed to C-Raft comes from raft_malloc. No I/O. */
#ifndef ORLOP_SCHEDULER_RAFT_RPC_H
#define ORLOP_SCHEDULER_RAFT_RPC_H

#include "libraft.h"
#include "proto/base/err.h"
#include "proto/codec/arena.h"
#include "rpc.pb-c.h"

enum {
    RPC_PREFIX = 4,
    RPC_HEAD_MAX = 1 << 20,
    RPC_ENTRIES_MAX = 1 << 16,
    RPC_SERVERS_MAX = 16,
    RPC_PAYLOAD_MAX = 1 << 30, /* the largest loadable snapshot (raftlog.h) */
};

/* C-Raft's message types. Their names differ between versions, but the numbers do not. */
constexpr int RPC_APPEND = 1;
constexpr int RPC_APPENDED = 2;
constexpr int RPC_VOTE = 3;
constexpr int RPC_VOTED = 4;
constexpr int RPC_SNAPSHOT = 5;
constexpr int RPC_TIMEOUT_NOW = 6;

/* --- out */

/* An outgoing message. Entries and snapshot are borrowed until C-Raft's callback has run. */
struct rpc_out {
    uint8_t *head; /* with its prefix */
    size_t head_len;
    const struct raft_entry *entries;
    unsigned n_entries;
    struct raft_buffer snapshot;
    size_t size;    /* total */
    unsigned piece; /* read position: the header, then each entry or the snapshot */
    size_t at;
};

must_use int rpc_encode(const struct raft_message *m, struct rpc_out *ret);
must_use int rpc_pack(Orlop__RaftMessage *m, struct rpc_out *ret); /* one without payload */
/* The next N bytes, or as many as are left. */
size_t rpc_copy_encoded_bytes(struct rpc_out *o, uint8_t *to, size_t n);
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
/* Consumes input from *DATA, *LEN. 1: a message is complete, and input may remain; 0: more is needed. -EBADMSG,
 * -EMSGSIZE, -ENOMEM: close the stream. */
must_use int rpc_feed_input(struct rpc_in *in, const uint8_t **data, size_t *len);
/* Converts a complete message for C-Raft, which takes over its memory. ADDRESS is borrowed. -ENOMSG: it is an Orlop
 * extension. */
must_use int rpc_decode(struct rpc_in *in, uint64_t from, const char *address,
                        struct raft_message *ret);
/* Caps the commit index at the message's last entry, since later local entries may differ from the leader's.
 * Otherwise C-Raft 0.15 commits them on an empty message, which 0.22 often sends. rpc_decode calls this. */
void rpc_clamp_commit_index(struct raft_append_entries *a);
void rpc_drop_entries(struct raft_message *m); /* it is a heartbeat then */
/* Frees a decoded message that was not passed to C-Raft. */
void rpc_free(struct raft_message *m);

#endif
