// SPDX-License-Identifier: Apache-2.0
/* Ingress settings: the proxy nodes and the ACME certificates, which scheduler/features/ingress/certificates.h obtains. Event loop
 * only.
 * The cluster has one ACME account and one certificate per host; every proxy serves all challenges and certificates.
 * An unused certificate stays until the table is full, as its app may return. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_STATE_INGRESS_CONFIG_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_STATE_INGRESS_CONFIG_H

#include "proto/model/tenant.h"
#include "proto/validate/route.h"
#include "scheduler/state/state.h"

enum {
    INGRESS_SPARE_CERTIFICATES = 200, /* beyond routes_max() */
    INGRESS_CERTIFICATES_MAX = ROUTES_MAX + INGRESS_SPARE_CERTIFICATES,
    /* Exponential back-off after a failure: Let's Encrypt allows five an hour. */
    INGRESS_PAUSE_MS = 120000,
    INGRESS_PAUSE_MAX_MS = 4 * 3600000,
};

/* Never NULL, nor is its `routing`, whose ports are never 0. */
const Orlop__StoredRouting *ingress_settings(const struct state *s);
uint64_t ingress_settings_version(const struct state *s); /* idx of their last change */
uint64_t ingress_view_ver(const struct state *s); /* also of a challenge token or own certificate */
bool ingress_is_proxy(const struct state *s, const char *node);

/* NULL if none was ever requested. Its `last` is never NULL. */
const Orlop__StoredCertificate *ingress_certificate(const struct state *s, const char *host);
/* HOST's certificate if the configured ACME server issued it, else NULL. */
const Orlop__EntryCertificate *ingress_acme_certificate(const struct state *s, const char *host);
/* The name in the certificate for route R of SVC: its host, or the wildcard that previews share. Borrowed. */
const char *ingress_certificate_host(const struct service *svc, const Orlop__Route *r);
/* Whether Orlop must provide the certificate for route R of SVC. */
bool ingress_needs_certificate(const struct service *svc, const Orlop__Route *r);
/* When to request or renew HOST's certificate, in Unix ms. */
int64_t ingress_certificate_due_ms(const struct state *s, const char *host);
/* A host that is due at NOW_MS (borrowed), or NULL. TURN (in and out) is the tenant served last. */
const char *ingress_next_host_to_order(const struct state *s, int64_t now_ms,
                                       char turn[static TENANT_NAME_MAX]);

/* Admission check. */
must_use int ingress_admit_settings(const struct state *s, const Orlop__RouteSetRequest *r,
                                    struct err *why);
must_use int apply__route_set(struct state *s, const Orlop__RouteSetRequest *r, struct err *why);
must_use int apply__certificate(struct state *s, const Orlop__EntryCertificate *e, struct err *why);

/* For Raft snapshots. OUT borrows from the state. */
must_use int ingress_save_state(struct arena *a, const struct state *s, Orlop__Snapshot *out);
must_use int ingress_load_state(struct state *s, const Orlop__Snapshot *m, struct err *why);
void ingress_fini(struct state *s);
/* For clock_set.h: the back-off after a refused certificate. */
int ingress_clamp_times(struct state *s);

#endif
