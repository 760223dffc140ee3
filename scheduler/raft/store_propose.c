// SPDX-License-Identifier: Apache-2.0
/* store_propose() queues a proposal, and the next loop iteration submits the queue in one raft_apply. On commit,
 * each proposal is applied and its callback runs, in order. Only then is the next batch submitted.
 * A full disk rejects the batch before Raft sees it. If a write still fails, its effect is unknown, so the process
 * exits; the next one reloads the log, and clients retry.
 * An entry is {u64 length, bytes, zero padding to a word}, as releases up to 0.2 require. */
#include <errno.h>
#include <string.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "snapshot_frame.h"
#include "store_internal.h"

enum {
    BATCH_BYTES_MAX = 16 << 20,
    REFILL_BYTES = 4 * RAFTLOG_ROOM, /* with this much free, the log keeps preallocating */
};

static void complete_first_proposal(struct store *s, struct list *from, int status, uint64_t idx) {
    struct proposal *p = list_entry(from->next, struct proposal, in_queue);
    list_del(&p->in_queue);
    s->queued--;
    if (p->cb) p->cb(p->ctx, status, idx);
    mem_free(p->data);
    mem_free(p);
}

static void complete_all_proposals(struct store *s, struct list *from, int status) {
    while (!list_empty(from)) complete_first_proposal(s, from, status, 0);
}

enum { WORD = 8 };

static size_t entry_size(size_t len) {
    return WORD + (len + WORD - 1) / WORD * WORD;
}

static void entry_fill(uint8_t *entry, const uint8_t *data, size_t len) {
    uint64_t head = len;
    memset(entry, 0, entry_size(len));
    memcpy(entry, &head, sizeof head);
    if (len) memcpy(entry + WORD, data, len);
}

/* Returns the payload. An invalid length means a damaged entry, which is applied as empty. */
static const uint8_t *entry_data(const struct raft_buffer *buf, size_t *ret_len) {
    uint64_t head = 0;
    if (buf->len >= WORD) memcpy(&head, buf->base, sizeof head);
    *ret_len = buf->len >= WORD && head <= buf->len - WORD ? (size_t) head : 0;
    return (const uint8_t *) buf->base + (buf->len >= WORD ? WORD : 0);
}

void store__record_removal(struct store *s, uint64_t first, const struct raft_entry *entries,
                           size_t n) {
    if (s->removal_idx >= first) s->removal_idx = 0;
    for (size_t i = 0; s->ops->removes_member && i < n; i++) {
        if (entries[i].type != RAFT_COMMAND) continue;
        size_t len;
        const uint8_t *data = entry_data(&entries[i].buf, &len);
        if (s->ops->removes_member(s->ctx, s->id, data, len)) s->removal_idx = first + i;
    }
}

/* After a loss of leadership, the entry at IDX may be the new leader's instead of the proposed one.
 * 0.22 applies the new leader's entries before it fails the pending requests. */
static bool is_in_flight(const struct store *s, uint64_t idx) {
    return s->in_flight && idx >= s->flight_idx && !list_empty(&s->flight) &&
           s->raft.state == RAFT_LEADER && s->raft.current_term == s->flight_term;
}

static int fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **result) {
    struct store *s = fsm->data;
    uint64_t idx = raft_last_applied(&s->raft) + 1;
    *result = NULL;
    size_t len;
    const uint8_t *data = entry_data(buf, &len);
    int64_t began_ns = clock_mono_ns();
    s->ops->apply(s->ctx, idx, data, len);
    s->replay_ns += clock_mono_ns() - began_ns;
    if (is_in_flight(s, idx)) {
        ensure(idx == s->flight_idx);
        s->flight_idx++;
        complete_first_proposal(s, &s->flight, 0, idx);
    }
    return 0;
}

static int fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *n_bufs) {
    struct store *s = fsm->data;
    auto_free uint8_t *state = NULL;
    size_t len;
    if (s->ops->snapshot(s->ctx, &state, &len) < 0) return RAFT_NOMEM;
    struct snapshot_frame frame;
    snapshot_frame_fill(&frame, raft_last_applied(&s->raft), state, len);
    struct raft_buffer *buf = raft_malloc(sizeof *buf);
    uint8_t *data = raft_malloc(sizeof frame + len);
    if (!buf || !data) {
        raft_free(buf);
        raft_free(data);
        return RAFT_NOMEM;
    }
    memcpy(data, &frame, sizeof frame);
    memcpy(data + sizeof frame, state, len);
    *buf = (struct raft_buffer){data, sizeof frame + len};
    *bufs = buf;
    *n_bufs = 1;
    s->replay_ns = 0;
    s->snapshot_requested = false;
    return 0;
}

/* On success, this function owns BUF's memory. */
static int fsm_restore(struct raft_fsm *fsm, struct raft_buffer *buf) {
    struct store *s = fsm->data;
    struct snapshot_frame frame;
    if (snapshot_frame_check(buf->base, buf->len, &frame) < 0) return RAFT_CORRUPT;
    const uint8_t *data = (const uint8_t *) buf->base + sizeof frame;
    if (s->ops->restore(s->ctx, frame.idx, data, (size_t) frame.len) < 0) return RAFT_CORRUPT;
    raft_free(buf->base);
    s->replay_ns = 0;
    return 0;
}

static void on_idle_submit_batch(uv_idle_t *h);

static void schedule_batch_submit(struct store *s) {
    if (!s->closing && !s->in_flight && !s->yielding && (s->drained || !list_empty(&s->queue)))
        uv_idle_start(&s->pump, on_idle_submit_batch);
}

void store__wake(struct store *s) {
    uv_idle_start(&s->pump, on_idle_submit_batch);
}

static void on_applied(struct raft_apply *req, int status, void *) {
    struct store *s = req->data;
    /* On success the callback comes with the *first* entry of the batch: the batch is over when its
     * last one was applied, which fsm_apply sees. */
    if (status == 0) return;
    if (!s->closing && status != RAFT_LEADERSHIPLOST) store__fail(raft_strerror(status));
    s->in_flight = false;
    complete_all_proposals(s, &s->flight, -ECONNABORTED);
    schedule_batch_submit(s);
}

/* On a full disk, the log's preallocated space is reserved for vital proposals. */
static void reject_nonvital(struct store *s) {
    struct list vital;
    list_init(&vital);
    while (!list_empty(&s->queue)) {
        struct proposal *p = list_entry(s->queue.next, struct proposal, in_queue);
        if (!p->vital || p->len > s->vital_left) {
            complete_first_proposal(s, &s->queue, -ENOSPC, 0);
            continue;
        }
        s->vital_left -= p->len;
        list_del(&p->in_queue);
        list_add_tail(&vital, &p->in_queue);
    }
    list_move_all(&s->queue, &vital);
}

/* Move proposals from the queue into BUFS; they keep their data until raft has taken its copy. */
static unsigned take_batch(struct store *s, struct raft_buffer *bufs) {
    unsigned n = 0;
    size_t bytes = 0;
    while (n < STORE__BATCH_MAX && !list_empty(&s->queue)) {
        struct proposal *p = list_entry(s->queue.next, struct proposal, in_queue);
        if (n && bytes + p->len > BATCH_BYTES_MAX) break;
        void *copy = raft_malloc(entry_size(p->len));
        if (!copy) break;
        entry_fill(copy, p->data, p->len);
        bufs[n++] = (struct raft_buffer){copy, entry_size(p->len)};
        bytes += p->len;
        list_del(&p->in_queue);
        list_add_tail(&s->flight, &p->in_queue);
        mem_free(p->data);
        p->data = NULL;
    }
    return n;
}

static void submit_batch(struct store *s) {
    struct raft_buffer bufs[STORE__BATCH_MAX];
    unsigned n = take_batch(s, bufs);
    if (n == 0) {
        complete_all_proposals(s, &s->queue, -ENOMEM);
        return;
    }
    s->in_flight = true;
    s->flight_idx = raft_last_index(&s->raft) + 1;
    s->flight_term = s->raft.current_term;
    s->requests[0].data = s;
    int r = libraft_apply(&s->raft, s->requests, bufs, n, on_applied);
    if (r == 0) return;
    if (r != RAFT_NOTLEADER) store__fail(raft_strerror(r));
    s->in_flight = false;
    for (unsigned i = 0; i < n; i++) raft_free(bufs[i].base);
    complete_all_proposals(s, &s->flight, -ECONNABORTED);
}

void store_when_drained(struct store *s, store_drained_cb cb, void *ctx) {
    s->drained = cb;
    s->drained_ctx = ctx;
    schedule_batch_submit(s);
}

static void call_drained(struct store *s) {
    store_drained_cb cb = s->drained;
    struct list queued;
    s->drained = NULL;
    list_init(&queued);
    list_move_all(&queued, &s->queue);
    cb(s->drained_ctx, raft_last_applied(&s->raft) + 1);
    list_move_all(&s->queue, &queued);
}

static void on_idle_submit_batch(uv_idle_t *h) {
    struct store *s = container_of(h, struct store, pump);
    uv_idle_stop(h);
    store__run_deferred_work(s);
    if (s->in_flight || s->yielding || s->closing) return;
    if (s->drained) call_drained(s);
    if (list_empty(&s->queue)) return;
    bool full = datadir_is_full(s->dirfd, STORE_RESERVE_BYTES);
    if (full && store__transfer_to_peer_with_space(s))
        return; /* the callers retry with the next leader */
    bool peers_full = store__quorum_needs_full_disk(s);
    if (!peers_full && (!full || !datadir_is_full(s->dirfd, REFILL_BYTES)))
        s->vital_left = STORE__VITAL_BYTES;
    if (full || peers_full) reject_nonvital(s);
    if (!list_empty(&s->queue)) submit_batch(s);
}

void store__next_batch(struct store *s) {
    if (list_empty(&s->flight)) s->in_flight = false; /* the batch is applied */
    schedule_batch_submit(s);
}

void store__abort_proposals(struct store *s, struct list *which) {
    complete_all_proposals(s, which, -ECONNABORTED);
}

void store__init_proposals(struct store *s) {
    list_init(&s->queue);
    list_init(&s->flight);
    s->vital_left = STORE__VITAL_BYTES;
    s->fsm = (struct raft_fsm){.version = 1,
                               .data = s,
                               .apply = fsm_apply,
                               .snapshot = fsm_snapshot,
                               .restore = fsm_restore};
}

static int propose(struct store *s, bool vital, const uint8_t *data, size_t len, store_cb cb,
                   void *cb_ctx) {
    if (s->closing) return -ESHUTDOWN;
    if (s->queued >= STORE_QUEUE_MAX) return -EAGAIN;
    struct proposal *p = mem_zalloc(sizeof *p);
    uint8_t *copy = mem_dup(data, len);
    if (!p || !copy) {
        mem_free(p);
        mem_free(copy);
        return -ENOMEM;
    }
    *p = (struct proposal){.data = copy, .len = len, .vital = vital, .cb = cb, .ctx = cb_ctx};
    list_add_tail(&s->queue, &p->in_queue);
    s->queued++;
    schedule_batch_submit(s);
    return 0;
}

int store_propose(struct store *s, const uint8_t *data, size_t len, store_cb cb, void *cb_ctx) {
    return propose(s, false, data, len, cb, cb_ctx);
}

bool store_disk_reserve_is_low(const struct store *s) {
    return s->vital_left < STORE__VITAL_BYTES / 4 * 3;
}

int store_propose_using_disk_reserve(struct store *s, const uint8_t *data, size_t len, store_cb cb,
                                     void *cb_ctx) {
    return propose(s, true, data, len, cb, cb_ctx);
}
