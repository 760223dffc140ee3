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
/* All that Docker's API sends for E, in order: a list. */
json_t *docker_event_messages(const Orlop__Event *e);
json_t *docker_container_message(const Orlop__Event *e, const char *action); /* one such */
/* T as the `Actor` of events. */
json_t *docker_actor(const Orlop__TaskInfo *t);
/* Such a message for what Orlop does not tell. MORE, attributes or NULL, is taken. */
json_t *docker_actor_message(const json_t *actor, const char *action, json_t *more,
                             int64_t unix_ns);
/* One of docker_events as text, without a newline. */
void docker_event_line(const json_t *event, struct buf *out);

#endif
