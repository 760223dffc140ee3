// SPDX-License-Identifier: Apache-2.0
/* Reports a container that is about to stop with the health status `draining`. Reverse proxies skip containers that
 * are not `healthy`, and reload on `health_status` events but not on `kill`. Tools that restart `unhealthy`
 * containers ignore it. Docker has no such status, so the node's own socket does not report it. No I/O. */
#ifndef ORLOP_CLI_GATEWAY_SERVER_DRAINING_H
#define ORLOP_CLI_GATEWAY_SERVER_DRAINING_H

#include <jansson.h>

#include "api.pb-c.h"

/* Updates INSPECTED, the `inspect` output of T. */
void draining_override_health(const Orlop__TaskInfo *t, json_t *inspected);
/* Returns the `health_status` message of /events for E, or NULL if E is not about draining. */
json_t *draining_health_event(const Orlop__Event *e);

#endif
