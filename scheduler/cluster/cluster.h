// SPDX-License-Identifier: Apache-2.0
/* Connects this scheduler to the others. Opens the cluster port once STATE/cluster holds an identity, provides
 * Raft's streams and forwards requests to the leader. The leader reconciles Raft's configuration with the replicated
 * member list. Idle on a single node. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CLUSTER_H
#define ORLOP_SCHEDULER_CLUSTER_H

#include "scheduler/core/sched.h"

struct cluster;

/* PORT_OPS, with S as context, serves connections to the cluster port. */
must_use int cluster_new(struct sched *s, const struct bus_conn_ops *port_ops, struct cluster **ret,
                         struct err *err);
void cluster_close(struct cluster *c); /* before the bus */
void cluster_free(struct cluster *c);  /* after the loop has exited; NULL allowed */

/* If this scheduler has an identity but no log: obtains a Raft ID from its peers, initializes DIR, and calls DONE
 * when the log can be opened. Otherwise returns false. */
bool cluster_start_join_if_needed(struct cluster *c, const char *dir, void (*done)(void *ctx),
                                  void *ctx);

/* Forwards the request to the leader, or fails it with the reason why there is none. */
void cluster_forward_to_leader(struct cluster *c, struct bus_stream *stream, uint32_t method,
                               const uint8_t *body, size_t len);
/* The same, but through another scheduler if the leader is unreachable. The leader then does not see the node of
 * origin, so the request must not depend on it. */
void cluster_forward_allowing_relay(struct cluster *c, struct bus_stream *stream, uint32_t method,
                                    const uint8_t *body, size_t len);
/* The schedulers: from the state, or from the member file while that is newer. */
const struct member *cluster_members(const struct cluster *c, size_t *ret_n);
/* There is no leader, and no quorum to elect one. */
bool cluster_has_lost_quorum(const struct cluster *c);
/* Stops or resumes Raft's messages to each scheduler, according to whether the state allows its release. */
void cluster_update_replication(struct cluster *c);

/* RAFT: accepts a Raft stream from another scheduler. */
void cluster_accept_raft_stream(struct sched *s, struct bus_stream *stream,
                                const ProtobufCMessage *req);
/* MEMBER_LIST, MEMBER_REMOVE. */
void cluster_list_schedulers(struct sched *s, struct bus_stream *stream,
                             const ProtobufCMessage *req);
void cluster_remove_scheduler(struct sched *s, struct bus_stream *stream,
                              const ProtobufCMessage *req);
/* MEMBER_RECOVER, BACKUP, RESTORE */
void cluster_recover(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void cluster_backup_stream(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void cluster_restore(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void cluster_restore_plan(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

/* The Raft role of NODE's scheduler (NodeInfo.scheduler); "" for a worker node. */
const char *cluster_raft_role_of_node(const struct sched *s, const struct store_view *v,
                                      const char *node);
/* Whether V has no leader, and cannot get one without a scheduler that is unreachable. */
bool cluster_lacks_quorum(const struct store_view *v);
/* Writes a warning about quorum or fault tolerance to BUF; "" if there is none. */
const char *cluster_quorum_warning(const struct store_view *v, char *buf, size_t size);

/* Transfers leadership before shutdown. Calls DONE immediately if there is no candidate. */
void cluster_transfer_leadership(struct cluster *c, void (*done)(void *ctx), void *ctx);

/* The contents of a backup file, including the keys of snapshot copies. Free *RET with mem_free. */
must_use int cluster_backup_make(struct sched *s, uint8_t **ret, size_t *ret_len);
/* Validates the backup at P and returns the Raft snapshot inside it. */
must_use int cluster_backup_parse(const uint8_t *p, size_t len, ProtobufCBinaryData *ret,
                                  struct err *why);

#endif
