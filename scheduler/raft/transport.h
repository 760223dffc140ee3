// SPDX-License-Identifier: Apache-2.0
/* Raft's transport over the bus. Each member sends on streams that it opened: one for ordered messages, and one per
 * snapshot so that heartbeats are not delayed. Owns the streams and queues, but not the connections. Loop thread
 * only; transport_send() runs no callback.
 * A member's queue fails when it exceeds TRANSPORT_QUEUE_BYTES or its stream breaks, so stale messages are never
 * delivered. A member may open TRANSPORT_INBOUND_MAX streams. */
#ifndef ORLOP_SCHEDULER_RAFT_TRANSPORT_H
#define ORLOP_SCHEDULER_RAFT_TRANSPORT_H

#include "proto/base/list.h"
#include "proto/bus/bus.h"
#include "rpc.h"

enum { TRANSPORT_QUEUE_BYTES = 32 << 20, TRANSPORT_INBOUND_MAX = 8 };

struct links {
    uint64_t self;
    struct list peers;
    struct list done; /* struct parcel: their callbacks are due */
    /* Receives a complete message from FROM. Memory that the callback does not take is freed afterwards. */
    void (*deliver)(void *ctx, uint64_t from, struct rpc_in *in);
    void *ctx;
};

void transport_init(struct links *l, uint64_t self,
                    void (*deliver)(void *ctx, uint64_t from, struct rpc_in *in), void *ctx);
void transport_close(struct links *l); /* fails queued messages and closes the streams */

/* CONN to member ID is up; NULL: it is down, or no longer wanted. */
void transport_connect(struct links *l, uint64_t id, struct bus_conn *conn);
/* See store_set_too_old. */
void transport_set_too_old(struct links *l, uint64_t id, bool too_old);
bool transport_is_too_old(const struct links *l, uint64_t id);
/* Member FROM has opened STREAM. */
void transport_accept(struct links *l, uint64_t from, struct bus_stream *stream);

/* TAKES out, also on failure. REQ (may be NULL) has its CB called by transport_run_send_callbacks, with 0 or a code of
 * C-Raft. */
void transport_send(struct links *l, uint64_t to, struct rpc_out *out, struct raft_io_send *req);
void transport_run_send_callbacks(
    struct links *l); /* runs due callbacks; once per loop iteration */

bool transport_is_up(const struct links *l, uint64_t id);
bool transport_sends_snapshot(const struct links *l, uint64_t id);  /* until ID has all of it */
int64_t transport_last_seen_ms(const struct links *l, uint64_t id); /* monotonic; 0 = never */
bool transport_peer_has_disk_space(const struct links *l,
                                   uint64_t id); /* its last reported disk state */

#endif
