// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/routing.h - which nodes run a proxy for routes, and the certificates that ACME has given.
 *
 * Role     the cluster has one account, and one certificate for a host: any proxy answers any challenge, and has any
 *          certificate. scheduler/certificates.h gets them.
 * Thread   [loop].
 * Limits   ROUTING_CERTIFICATES_MAX; one that no route has stays until its room is needed, as its app may come back.
 */
#ifndef ORLOP_SCHEDULER_STATE_ROUTING_H
#define ORLOP_SCHEDULER_STATE_ROUTING_H

#include "proto/route.h"
#include "proto/tenant.h"
#include "state.h"

enum {
    ROUTING_CERTIFICATES_MAX = ROUTES_MAX + 200,
    /* After a refusal, doubled with each one in a row: Let's Encrypt allows five an hour. */
    ROUTING_PAUSE_MS = 120000,
    ROUTING_PAUSE_MAX_MS = 4 * 3600000,
};

/* Never NULL, nor is its `routing`, whose ports are never 0. */
const Orlop__StoredRouting *routing_settings(const struct state *s);
uint64_t routing_ver(const struct state *s); /* idx of their last change */
bool routing_is_proxy(const struct state *s, const char *node);

/* NULL: none was ever asked for. Its `last` is never NULL. */
const Orlop__StoredCertificate *routing_certificate(const struct state *s, const char *host);
/* From when on, in unix ms, the ACME server is to be asked for HOST: for a first one, or the next. */
int64_t routing_due_ms(const struct state *s, const char *host);
/* A host for which that is so at NOW_MS, borrowed; NULL: none. TURN, in and out: the tenant that was served last. */
const char *routing_next_due(const struct state *s, int64_t now_ms,
                             char turn[static TENANT_NAME_MAX]);

/* Before the log has R. */
must_use int routing_admits(const struct state *s, const Orlop__RouteSetRequest *r,
                            struct err *why);
must_use int apply__route_set(struct state *s, const Orlop__RouteSetRequest *r, struct err *why);
must_use int apply__certificate(struct state *s, const Orlop__EntryCertificate *e, struct err *why);

/* Snapshots. OUT borrows from the state. */
must_use int routing_put(struct arena *a, const struct state *s, Orlop__Snapshot *out);
must_use int routing_restore(struct state *s, const Orlop__Snapshot *m, struct err *why);
void routing_fini(struct state *s);
/* For clock_set.h: the back-off after a refused certificate. */
void routing_clamp_times(struct state *s);

#endif
