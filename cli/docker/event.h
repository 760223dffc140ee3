// SPDX-License-Identifier: Apache-2.0
/* cli/docker/event.h - an event as `docker compose events` has it.
 *
 * Thread   [any].
 */
#ifndef ORLOP_CLI_DOCKER_EVENT_H
#define ORLOP_CLI_DOCKER_EVENT_H

#include <jansson.h>

#include "api.pb-c.h"
#include "runtime/base/buf.h"

/* A list of objects, in order: Docker has two for a container that was stopped, and none for much that we tell. */
json_t *docker_events(const Orlop__Event *e);
/* One of them, made of E, as Docker's API sends it. A new reference. */
json_t *docker_event_message(json_t *event, const Orlop__Event *e);
/* One of them as text, without a newline. */
void docker_event_line(const json_t *event, struct buf *out);

/* The same of a network that was made by hand, or removed. NULL: E is about something else. */
json_t *docker_network_message(const Orlop__Event *e);

#endif
