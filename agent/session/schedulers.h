// SPDX-License-Identifier: Apache-2.0
/* Keeps a connection to every scheduler: api.sock for the local one, and TLS for those in STATE/cluster/members,
 * which it keeps up to date. A standalone node uses only api.sock. Authenticated connections go to the session.
 * Runs on the event loop, including small file accesses. Owns the connections and the node's identity. */
#ifndef ORLOP_AGENT_SESSION_SCHEDULERS_H
#define ORLOP_AGENT_SESSION_SCHEDULERS_H

#include "agent/core/core.h"
#include "proto/bus/bus.h"

enum {
    SCHEDULERS_MAX = 15,
    /* Connect timeout. After a partition, redialing is faster than TCP's retransmission. */
    SCHEDULERS_DIAL_MS = 5000,
};

struct identity;
struct schedulers;

struct schedulers_ops {
    void (*up)(void *ctx, struct bus_conn *c);
    void (*down)(void *ctx, struct bus_conn *c); /* harmless when it was not up */
    void (*request)(void *ctx, struct bus_stream *s, uint32_t method, const uint8_t *body,
                    size_t len);
};

/* Takes ownership of ID (NULL if standalone), even on failure. OPS is borrowed. */
must_use int schedulers_new(struct core *core, struct bus *bus, struct identity *id,
                            const struct schedulers_ops *ops, void *ctx, struct schedulers **ret,
                            struct err *err);
void schedulers_set_members(struct schedulers *s, const Orlop__Members *m);
void schedulers_close(struct schedulers *s); /* before the bus */
void schedulers_free(struct schedulers *s);  /* after the loop exits; S may be NULL */

#endif
