// SPDX-License-Identifier: Apache-2.0
/* cli/docker/listed.h - a container as lists of Docker's API have it. It is written at once: a tree of JSON for each of ten
 * thousand takes ten times as long. [any] */
#ifndef ORLOP_CLI_DOCKER_LISTED_H
#define ORLOP_CLI_DOCKER_LISTED_H

#include "api.pb-c.h"
#include "dump.h"
#include "index.h"

/* Empty ones, where its scheduler has not told them. */
const Orlop__TaskPlaces *docker_places(const Orlop__TaskInfo *t);
/* P is one of T's ports, which may be for another replica; NULL: one that it exposes. Nobody answers at those of one that does not run. */
bool docker_lists_port(const Orlop__TaskInfo *t, const Orlop__Port *p);
/* The members of its object, without the braces. */
void docker_write_listed(struct dump *d, const Orlop__TaskInfo *t, const struct docker_index *x);

#endif
