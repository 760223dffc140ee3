// SPDX-License-Identifier: Apache-2.0
/* Entry points of the agent's snapshot subsystem (see README.md). Event loop only. */
#ifndef ORLOP_AGENT_SNAPSHOT_SNAPSHOTS_H
#define ORLOP_AGENT_SNAPSHOT_SNAPSHOTS_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

struct asnapshots;
struct klink;

/* Thaws containers that an earlier agent left frozen. All arguments are borrowed. */
must_use int asnapshots_new(struct core *core, struct klink *k, const struct map *volumes_going,
                            struct asnapshots **ret);
/* LEADER is the session's connection, or NULL. Returns false if METHOD is not a snapshot method. */
bool asnapshots_dispatch_request(struct asnapshots *p, const struct bus_conn *leader,
                                 struct bus_stream *s, uint32_t method, const uint8_t *body,
                                 size_t len);
/* Call when a restored task starts running: removes its memory dump, and returns true if it resumed from it. */
bool asnapshots_finish_memory_resume(struct asnapshots *p, struct task *t);

/* Call in order: at shutdown, before closing the keeper client, after the loop exits. P may be NULL. */
void asnapshots_cancel(struct asnapshots *p);
void asnapshots_close(struct asnapshots *p);
void asnapshots_free(struct asnapshots *p);

#endif
