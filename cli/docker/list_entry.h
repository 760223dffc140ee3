// SPDX-License-Identifier: Apache-2.0
/* Writes a container list entry for the Docker API. It streams the JSON, because building a tree per container is
 * ten times slower. */
#ifndef ORLOP_CLI_DOCKER_LIST_ENTRY_H
#define ORLOP_CLI_DOCKER_LIST_ENTRY_H

#include "api.pb-c.h"
#include "dump.h"
#include "index.h"

/* T's networks and mounts; empty if the scheduler did not send them. */
const Orlop__TaskPlaces *docker_task_attachments(const Orlop__TaskInfo *t);
/* True if the entry shows port P (NULL: an exposed port). Ports of other replicas and of stopped containers are
 * omitted. */
bool docker_port_is_listed(const Orlop__TaskInfo *t, const Orlop__Port *p);
/* Writes the JSON members of T's entry, without the braces. */
void docker_write_container_list_entry(struct dump *d, const Orlop__TaskInfo *t,
                                       const struct docker_index *x);

#endif
