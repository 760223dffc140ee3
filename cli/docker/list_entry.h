// SPDX-License-Identifier: Apache-2.0
/* Writes a container list entry for the Docker API. It streams the JSON, because building a tree per container is
 * ten times slower. */
#ifndef ORLOP_CLI_DOCKER_LIST_ENTRY_H
#define ORLOP_CLI_DOCKER_LIST_ENTRY_H

#include "api.pb-c.h"
#include "dump.h"
#include "index.h"

/* T's networks and mounts; empty if the scheduler did not send them. */
const Orlop__TaskPlaces *docker_places(const Orlop__TaskInfo *t);
/* True if the entry shows port P (NULL: an exposed port). Ports of other replicas and of stopped containers are
 * omitted. */
bool docker_lists_port(const Orlop__TaskInfo *t, const Orlop__Port *p);
/* Writes the JSON members of T's entry, without the braces. */
void docker_write_listed(struct dump *d, const Orlop__TaskInfo *t, const struct docker_index *x);

#endif
