// SPDX-License-Identifier: Apache-2.0
#include "libraft.h"

#include <stddef.h>

#include "proto/base/mem.h"

#if LIBRAFT_MINOR < 22

void libraft_configure(struct raft *raft) {
    (void) raft;
}

int libraft_apply(struct raft *raft, struct raft_apply *reqs, const struct raft_buffer *bufs,
                  unsigned n, raft_apply_cb cb) {
    return raft_apply(raft, reqs, bufs, n, cb);
}

void libraft_run_completions(struct raft *raft) {
    (void) raft;
}

/* The message versions that C-Raft 0.22 would infer from the length of 0.15's messages. */
struct libraft_extra libraft_extra(const struct raft_message *m) {
    bool vote = m->type == RAFT_IO_REQUEST_VOTE || m->type == RAFT_IO_REQUEST_VOTE_RESULT;
    return (struct libraft_extra){
        .version = vote ? 2 : 0,
        .pre_vote = m->type == RAFT_IO_REQUEST_VOTE_RESULT &&
                    m->request_vote_result.pre_vote == raft_tribool_true,
    };
}

void libraft_set_extra(struct raft_message *m, const struct libraft_extra *e) {
    if (m->type == RAFT_IO_REQUEST_VOTE_RESULT)
        m->request_vote_result.pre_vote = TO_RAFT_TRIBOOL(e->pre_vote);
}

#else

/* Orlop reports no disk capacity to C-Raft, so the default threshold would reject all entries. */
void libraft_configure(struct raft *raft) {
    raft_set_capacity_threshold(raft, 0);
}

/* 0.22 accepts one entry per call. The first is written immediately, and the rest in one batch
 * after it. */
int libraft_apply(struct raft *raft, struct raft_apply *reqs, const struct raft_buffer *bufs,
                  unsigned n, raft_apply_cb cb) {
    for (unsigned i = 0; i < n; i++) {
        reqs[i].data = reqs[0].data;
        int r = raft_apply(raft, &reqs[i], &bufs[i], 1, cb);
        if (r != 0) return i && r == RAFT_NOTLEADER ? RAFT_IOERR : r;
    }
    return 0;
}

/* Runs the callbacks of completed requests. C-Raft keeps them in a circular list of {next,
 * previous}. The type of a transfer has no public constant. */
void libraft_run_completions(struct raft *raft) {
    void **ring = raft->legacy.requests;
    while (ring[0] != (void *) ring) {
        void **first = ring[0], **second = first[0];
        ring[0] = second;
        second[1] = ring;
        struct raft_apply *apply = container_of(first, struct raft_apply, queue);
        struct raft_change *change = container_of(first, struct raft_change, queue);
        struct raft_transfer *transfer = container_of(first, struct raft_transfer, queue);
        if (apply->type == RAFT_COMMAND)
            apply->cb(apply, apply->status, apply->result);
        else if (apply->type == RAFT_CHANGE)
            change->cb(change, change->status);
        else
            transfer->cb(transfer);
    }
}

/* `version` is the first member of every message type. */
struct libraft_extra libraft_extra(const struct raft_message *m) {
    struct libraft_extra e = {.version = m->request_vote.version};
    if (m->type == RAFT_REQUEST_VOTE_RESULT) {
        e.features = m->request_vote_result.features;
        e.capacity = m->request_vote_result.capacity;
        e.pre_vote = m->request_vote_result.pre_vote;
    }
    if (m->type == RAFT_APPEND_ENTRIES_RESULT) {
        e.features = m->append_entries_result.features;
        e.capacity = m->append_entries_result.capacity;
    }
    return e;
}

void libraft_set_extra(struct raft_message *m, const struct libraft_extra *e) {
    m->request_vote.version = (unsigned char) e->version;
    if (m->type == RAFT_REQUEST_VOTE_RESULT) {
        m->request_vote_result.features = (unsigned short) e->features;
        m->request_vote_result.capacity = (unsigned short) e->capacity;
        m->request_vote_result.pre_vote = e->pre_vote;
    }
    if (m->type == RAFT_APPEND_ENTRIES_RESULT) {
        m->append_entries_result.features = (unsigned short) e->features;
        m->append_entries_result.capacity = (unsigned short) e->capacity;
    }
}

#endif
