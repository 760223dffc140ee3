// SPDX-License-Identifier: Apache-2.0
/* Renews a node's certificate after a CA rotation or at half of its lifetime, polling a scheduler every
 * RENEWAL_ASK_MS. On a scheduler node, the scheduler maintains STATE/cluster; this module only reloads the files and
 * checks for demotion. Runs on the event loop. */
#ifndef ORLOP_PROTO_BUS_RENEWAL_H
#define ORLOP_PROTO_BUS_RENEWAL_H

#include "bus.h"

enum { RENEWAL_ASK_MS = 5 * 60 * 1000 };

struct renewal;

struct renewal_ops {
    /* The bus has a new identity. EXPIRED: peers rejected the old one, so reconnect. DEMOTED: the role changed from
     * scheduler to node. */
    void (*renewed)(void *ctx, bool expired, bool demoted);
};

/* DIR is STATE/cluster, and must contain an identity. */
must_use int renewal_new(uv_loop_t *loop, struct bus *bus, const char *dir,
                         const struct renewal_ops *ops, void *ctx, struct renewal **ret,
                         struct err *err);
/* Polls over the scheduler connection CONN, now and periodically until renewal_on_disconnected. */
void renewal_on_connected(struct renewal *r, struct bus_conn *conn);
/* Returns true if CONN was the polled connection. */
bool renewal_on_disconnected(struct renewal *r, const struct bus_conn *conn);
/* When peers stop accepting the present certificate; 0: never, it is a scheduler's. */
int64_t renewal_expiry_s(const struct renewal *r);
void renewal_close(struct renewal *r); /* before the bus; frees itself. NULL allowed */

#endif
