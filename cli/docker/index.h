// SPDX-License-Identifier: Apache-2.0
/* cli/docker/index.h - networks by address and volumes by name, for lists: each container by itself has a network of its
 * own, and perhaps a volume, so that a search among all for each would take the longer the more there are. [any] */
#ifndef ORLOP_CLI_DOCKER_INDEX_H
#define ORLOP_CLI_DOCKER_INDEX_H

#include <stdbool.h>

#include "api.pb-c.h"
#include "runtime/base/map.h"

struct docker_subnet {
    uint32_t first, bits; /* its first address, and the length of its prefix: not 0 */
    const Orlop__NetworkInfo *network;
};

struct docker_index {
    struct docker_subnet *subnets; /* by FIRST; they have no address in common */
    size_t n_subnets;
    struct map volumes; /* "NODE/NAME" -> const Orlop__VolumeInfo */
};

/* Both are borrowed. */
void docker_index_init(struct docker_index *x, const Orlop__NetworkListAnswer *networks,
                       const Orlop__VolumeListAnswer *volumes);
void docker_index_fini(struct docker_index *x);
/* NULL: it is in none. */
const struct docker_subnet *docker_index_subnet(const struct docker_index *x, uint32_t address);
/* Any node may list a volume of that name: this is NODE's. */
const Orlop__VolumeInfo *docker_index_volume(const struct docker_index *x, const char *node,
                                             const char *name);

/* False: the network has none that we know. */
bool docker_subnet_of(const Orlop__NetworkInfo *n, struct docker_subnet *ret);
bool docker_subnet_has(const struct docker_subnet *s, uint32_t address);

#endif
