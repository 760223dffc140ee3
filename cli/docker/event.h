// SPDX-License-Identifier: Apache-2.0
/* Converts Orlop events to the formats of `docker compose events` and the Docker API. */
#ifndef ORLOP_CLI_DOCKER_EVENT_H
#define ORLOP_CLI_DOCKER_EVENT_H

#include <jansson.h>

#include "api.pb-c.h"
#include "proto/base/buf.h"

/* An ordered array of Compose events: two for a stopped container, none if Docker has no equivalent. */
json_t *docker_compose_events(const Orlop__Event *e);
/* All that Docker's API sends for E, in order: a list. */
json_t *docker_event_messages(const Orlop__Event *e);
json_t *docker_container_message(const Orlop__Event *e, const char *action); /* one message */
/* T as the `Actor` of events. */
json_t *docker_event_actor(const Orlop__TaskInfo *t);
/* A message with no corresponding Orlop event. TAKES MORE (attributes, or NULL). */
json_t *docker_actor_message(const json_t *actor, const char *action, json_t *more,
                             int64_t unix_ns);
/* One of docker_compose_events as text, without a newline. */
void docker_event_format_line(const json_t *event, struct buf *out);

#endif
