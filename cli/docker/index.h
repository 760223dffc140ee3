// SPDX-License-Identifier: Apache-2.0
/* Indexes networks by address and volumes by name. Each standalone container has its own network and perhaps a
 * volume, so linear searches would make container lists quadratic. */
#ifndef ORLOP_CLI_DOCKER_INDEX_H
#define ORLOP_CLI_DOCKER_INDEX_H

#include "api.pb-c.h"
#include "proto/base/map.h"

struct docker_subnet {
    uint32_t first, bits; /* its first address, and the length of its prefix: not 0 */
    const Orlop__NetworkInfo *network;
};

struct docker_index {
    struct docker_subnet *subnets; /* sorted by FIRST; disjoint */
    size_t n_subnets;
    struct map volumes; /* "NODE/NAME" -> const Orlop__VolumeInfo */
};

/* Borrows NETWORKS and VOLUMES. */
void docker_index_init(struct docker_index *x, const Orlop__NetworkListAnswer *networks,
                       const Orlop__VolumeListAnswer *volumes);
void docker_index_fini(struct docker_index *x);
/* NULL if no subnet contains ADDRESS. */
const struct docker_subnet *docker_index_subnet(const struct docker_index *x, uint32_t address);
/* Volume names are unique only within a node. */
const Orlop__VolumeInfo *docker_index_volume(const struct docker_index *x, const char *node,
                                             const char *name);

/* False if the network has no known subnet. */
bool docker_parse_subnet(const Orlop__NetworkInfo *n, struct docker_subnet *ret);
bool docker_subnet_has(const struct docker_subnet *s, uint32_t address);

#endif
