// SPDX-License-Identifier: Apache-2.0
/* cli/http/draining.h - a container that is about to stop, as proxies understand it.
 *
 * Role     they leave out who is not `healthy`, and look again at `health_status`, but not at `kill`: with Docker they send
 *          requests until the program has ended. So its health is `draining`, which is no reason to restart it for those who
 *          look for `unhealthy`. Docker has no such word: it is said on the sockets of services alone.
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_CLI_HTTP_DRAINING_H
#define ORLOP_CLI_HTTP_DRAINING_H

#include <jansson.h>

#include "api.pb-c.h"

/* INSPECTED is T as `inspect` has it. */
void draining_show(const Orlop__TaskInfo *t, json_t *inspected);
/* For /events; NULL: E is about something else. */
json_t *draining_message(const Orlop__Event *e);

#endif
