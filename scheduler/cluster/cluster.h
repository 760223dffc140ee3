// SPDX-License-Identifier: Apache-2.0
/* scheduler/cluster/cluster.h - the other schedulers, as this one sees them.
 *
 * Role     opens the cluster's port when STATE/cluster says who we are, keeps a connection to each
 *          other scheduler, gives Raft its streams, and passes on to the leader what people ask us.
 *          As leader it makes Raft's members those of the replicated table, one change at a time.
 * Thread   [loop].
 * Limits   none of its own: nothing runs here in a cluster of one.
 * See      README.md
 */
#ifndef ORLOP_SCHEDULER_CLUSTER_H
#define ORLOP_SCHEDULER_CLUSTER_H

#include "scheduler/core/sched.h"

struct cluster;

/* PORT_OPS, with S, serve those who come by the cluster's port. */
must_use int cluster_new(struct sched *s, const struct bus_conn_ops *port_ops, struct cluster **ret,
                         struct err *err);
void cluster_close(struct cluster *c); /* before the bus */
void cluster_free(struct cluster *c);  /* after the loop has run out; NULL allowed */

/* We have an identity as scheduler and no log: be given a number by those that are there, make DIR
 * the log of that member, then DONE (0), when the log may be opened. False: not so, open it now. */
bool cluster_joins(struct cluster *c, const char *dir, void (*done)(void *ctx), void *ctx);

/* Pass the request on to the leader; or fail it with a sentence that says why nobody leads. */
void cluster_forward(struct cluster *c, struct bus_stream *stream, uint32_t method,
                     const uint8_t *body, size_t len);
/* Nobody will lead soon: too few are heard. */
bool cluster_lacks_leader(const struct cluster *c);
/* Who leads knows FOR_MEMBER: it is of no older release. */
bool cluster_leader_hears_askers(const struct cluster *c);

/* RAFT: another scheduler opens its way to our log. */
void cluster_raft(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
/* MEMBER_LIST, MEMBER_REMOVE, of api/methods.c. */
void cluster_list(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void cluster_remove(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
/* MEMBER_RECOVER, BACKUP, RESTORE */
void cluster_recover(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void cluster_backup(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);
void cluster_restore(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

/* What the scheduler on NODE is (NodeInfo.scheduler); "" for none. */
const char *cluster_role_on(const struct sched *s, const struct store_view *v, const char *node);
/* The same, as Raft sees it. */
bool cluster_is_headless(const struct store_view *v);
/* A sentence about who leads and what the number of votes means, in BUF; "" = all is well. */
const char *cluster_note(const struct store_view *v, char *buf, size_t size);

/* IMAGE_FETCH, of api/methods.c: from a node that has the image. */
void cluster_fetch_image(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req);

/* The image DIGEST of SVC is on one machine alone, and nobody else can give it: TEXT says so. */
bool cluster_lacks_copy(struct cluster *c, const struct service *svc, const char *digest,
                        char text[static ERR_TEXT_MAX]);

/* Let another one lead before we end; DONE at once when there is none. */
void cluster_hand_over(struct cluster *c, void (*done)(void *ctx), void *ctx);

/* The snapshot inside the LEN bytes of a backup at P, or why they are none. */
must_use int cluster_backup_open(const uint8_t *p, size_t len, ProtobufCBinaryData *ret,
                                 struct err *why);

#endif
