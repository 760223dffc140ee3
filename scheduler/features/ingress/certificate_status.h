// SPDX-License-Identifier: Apache-2.0
/* Describes a route's certificate for `route ls`, `why`, problems and metrics. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_INGRESS_CERTIFICATE_STATUS_H
#define ORLOP_SCHEDULER_FEATURES_INGRESS_CERTIFICATE_STATUS_H

#include "route_status.h"

/* Sets M's `certificate` and `expires_unix_s` for M->route. Returns the certificate's problem, or NULL. */
char *certificate_status(struct describe *d, const struct service *svc, Orlop__RouteInfo *m);

#endif
