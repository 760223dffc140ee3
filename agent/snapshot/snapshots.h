// SPDX-License-Identifier: Apache-2.0
/* agent/snapshot/snapshots.h - the node's side of snapshots, for those that tie the agent together.
 *
 * Thread   [loop]
 * See      README.md
 */
#ifndef ORLOP_AGENT_SNAPSHOT_SNAPSHOTS_H
#define ORLOP_AGENT_SNAPSHOT_SNAPSHOTS_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

struct asnapshots;
struct klink;

/* Thaws what an earlier agent has left frozen. All is borrowed. */
must_use int asnapshots_new(struct core *core, struct klink *k, const struct map *volumes_going,
                            struct asnapshots **ret);
/* LEADER: the connection of the session; NULL: there is none. False: METHOD is not one of these. */
bool asnapshots_request(struct asnapshots *p, const struct bus_conn *leader, struct bus_stream *s,
                        uint32_t method, const uint8_t *body, size_t len);
/* In this order: when the agent is told to end; before the keeper's link is closed; behind the loop. NULL allowed. */
/* T, which a swap has started, runs now. True: it goes on from the memory of a snapshot. What is left of that is removed. */
bool asnapshots_has_resumed(struct asnapshots *p, struct task *t);

void asnapshots_cancel(struct asnapshots *p);
void asnapshots_close(struct asnapshots *p);
void asnapshots_free(struct asnapshots *p);

#endif
