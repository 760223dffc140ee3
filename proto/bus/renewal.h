// SPDX-License-Identifier: Apache-2.0
/* proto/bus/renewal.h - a node's certificate stays good, whatever becomes of the CA.
 *
 * Role     asks a scheduler from time to time whether there is a newer CA, and for a new certificate
 *          when there is, or when half of its days are over. A scheduler keeps the files in STATE/cluster
 *          itself: on its machine they are read again, and only its demotion is asked about.
 * Thread   [loop].
 * Limits   one small request each RENEWAL_ASK_MS.
 */
#ifndef ORLOP_PROTO_BUS_RENEWAL_H
#define ORLOP_PROTO_BUS_RENEWAL_H

#include "bus.h"

enum { RENEWAL_ASK_MS = 5 * 60 * 1000 };

struct renewal;

struct renewal_ops {
    /* BUS has another identity. EXPIRED: with the old one nobody has let us in; dial again. DEMOTED: it
     * was a scheduler's, and is a node's. */
    void (*renewed)(void *ctx, bool expired, bool demoted);
};

/* DIR: STATE/cluster, where there is an identity. */
must_use int renewal_new(uv_loop_t *loop, struct bus *bus, const char *dir,
                         const struct renewal_ops *ops, void *ctx, struct renewal **ret,
                         struct err *err);
/* CONN to a scheduler is up: asked at once, and again until it is down. */
void renewal_up(struct renewal *r, struct bus_conn *conn);
void renewal_down(struct renewal *r, const struct bus_conn *conn);
/* When peers stop accepting the present certificate; 0: never, it is a scheduler's. */
int64_t renewal_expiry_s(const struct renewal *r);
void renewal_close(struct renewal *r); /* before the bus; frees itself. NULL allowed */

#endif
