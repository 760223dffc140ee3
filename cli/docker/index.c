// SPDX-License-Identifier: Apache-2.0
#include "index.h"

#include <stdlib.h>

#include "cli/core/cli.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

bool docker_parse_subnet(const Orlop__NetworkInfo *n, struct docker_subnet *ret) {
    ret->network = n;
    return str_to_cidr4(n->subnet, &ret->first, &ret->bits) == 0 && ret->bits;
}

bool docker_subnet_has(const struct docker_subnet *s, uint32_t address) {
    return (address ^ s->first) >> (32 - s->bits) == 0;
}

static int compare_subnet_start(const void *a, const void *b) {
    uint32_t x = ((const struct docker_subnet *) a)->first,
             y = ((const struct docker_subnet *) b)->first;
    return x < y ? -1 : x > y;
}

static char *volume_key(const char *node, const char *name) {
    return need(mem_printf("%s/%s", node, name));
}

void docker_index_init(struct docker_index *x, const Orlop__NetworkListAnswer *networks,
                       const Orlop__VolumeListAnswer *volumes) {
    *x = (struct docker_index){0};
    x->subnets = need(mem_array(networks->n_networks + 1, sizeof *x->subnets));
    for (size_t i = 0; i < networks->n_networks; i++)
        x->n_subnets += docker_parse_subnet(networks->networks[i], &x->subnets[x->n_subnets]);
    qsort(x->subnets, x->n_subnets, sizeof *x->subnets, compare_subnet_start);
    for (size_t i = 0; i < volumes->n_volumes; i++) {
        auto_free char *key = volume_key(volumes->volumes[i]->node, volumes->volumes[i]->name);
        ensure(map_set(&x->volumes, key, volumes->volumes[i]) == 0);
    }
}

void docker_index_fini(struct docker_index *x) {
    map_fini(&x->volumes);
    mem_free(x->subnets);
    *x = (struct docker_index){0};
}

const struct docker_subnet *docker_index_subnet(const struct docker_index *x, uint32_t address) {
    /* Finds the last subnet that starts at or before ADDRESS, at index TO - 1. */
    size_t from = 0, to = x->n_subnets;
    while (from < to) {
        size_t mid = from + (to - from) / 2;
        if (x->subnets[mid].first <= address)
            from = mid + 1;
        else
            to = mid;
    }
    return to && docker_subnet_has(&x->subnets[to - 1], address) ? &x->subnets[to - 1] : NULL;
}

const Orlop__VolumeInfo *docker_index_volume(const struct docker_index *x, const char *node,
                                             const char *name) {
    auto_free char *key = volume_key(node, name);
    const Orlop__VolumeInfo *v = map_get(&x->volumes, key);
    return v ? v : map_get(&x->volumes, key + strlen(node)); /* a single node reports no name */
}
