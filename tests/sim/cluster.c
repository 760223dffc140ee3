// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster for schedulers that nobody joins or leaves. Who does not lead passes nothing on: people ask
 * the next one (client.c). */
#include <errno.h>

#include "proto/bus/bus.h"
#include "scheduler/cluster/ca.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/cluster/join.h"
#include "scheduler/cluster/members.h"
#include "scheduler/cluster/recover.h"
#include "scheduler/cluster/rekey.h"
#include "scheduler/cluster/renew.h"

void cluster_forward_to_leader(struct cluster *, struct bus_stream *stream, uint32_t,
                               const uint8_t *, size_t) {
    bus_fail(stream, -EAGAIN, "this scheduler does not lead");
}

void cluster_forward_allowing_relay(struct cluster *c, struct bus_stream *stream, uint32_t method,
                                    const uint8_t *body, size_t len) {
    cluster_forward_to_leader(c, stream, method, body, len);
}

const struct member *cluster_members(const struct cluster *, size_t *ret_n) {
    *ret_n = 0;
    return NULL;
}

bool cluster_has_lost_quorum(const struct cluster *) {
    return false;
}

void cluster_update_replication(struct cluster *) {
}

void cluster_transfer_leadership(struct cluster *, void (*done)(void *ctx), void *ctx) {
    done(ctx);
}

void cluster_list_schedulers(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *) {
    cluster_forward_to_leader(s->cluster, stream, 0, NULL, 0);
}

void cluster_remove_scheduler(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req) {
    cluster_list_schedulers(s, stream, req);
}

void cluster_accept_raft_stream(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *req) {
    cluster_list_schedulers(s, stream, req);
}

void members_handle_hello(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    cluster_list_schedulers(s, stream, req);
}

/* Nobody joins. */
void ca_handle_cluster_init(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req) {
    cluster_list_schedulers(s, stream, req);
}

void ca_handle_cluster_show(struct sched *s, struct bus_stream *stream,
                            const ProtobufCMessage *req) {
    cluster_list_schedulers(s, stream, req);
}

void ca_rotate(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    cluster_list_schedulers(s, stream, req);
}

void join_handle_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    cluster_list_schedulers(s, stream, req);
}

void rekey_handle_new_key(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    cluster_list_schedulers(s, stream, req);
}

void renew_record_key(struct sched *, const struct bus_peer *) {
}

void renew_handle_request(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    cluster_list_schedulers(s, stream, req);
}

bool recover_is_demoted(const struct cluster *, const struct store_view *) {
    return false;
}

void cluster_recover(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    cluster_list_schedulers(s, stream, req);
}
