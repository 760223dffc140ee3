// SPDX-License-Identifier: Apache-2.0
/* The ACME part of the ingress settings: server, account, external account binding and DNS provider. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_STATE_ACME_SETTINGS_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_STATE_ACME_SETTINGS_H

#include "proto/base/err.h"
#include "raft.pb-c.h"

/* The settings that result from request R. They borrow from both arguments. */
Orlop__StoredRouting acme_settings_merge(const Orlop__StoredRouting *old,
                                         const Orlop__RouteSetRequest *r);
/* M->routing must not be NULL. Returns 0 or -EINVAL. */
must_use int acme_settings_check(const Orlop__StoredRouting *m, struct err *why);
/* Whether HOST is validated by the DNS challenge. */
bool acme_settings_use_dns(const Orlop__Routing *r, const char *host);
/* False without a server, and for a wildcard without a DNS provider. */
bool acme_settings_can_order(const Orlop__Routing *r, const char *host);

#endif
