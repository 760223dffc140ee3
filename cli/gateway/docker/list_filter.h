// SPDX-License-Identifier: Apache-2.0
/* Applies the Docker API's container list filters. No I/O. */
#ifndef ORLOP_CLI_GATEWAY_DOCKER_LIST_FILTER_H
#define ORLOP_CLI_GATEWAY_DOCKER_LIST_FILTER_H

#include <jansson.h>
#include <stdbool.h>

#include "api.pb-c.h"

struct sieve {
    json_t *filters;                                /* route_filters; NULL: none */
    bool ended;                                     /* include stopped containers */
    const Orlop__TaskInspectAnswer *before, *since; /* what the filters name; NULL: nothing */
    const Orlop__ImageInfo *ancestor;
};

bool sieve_passes(const struct sieve *s, const Orlop__TaskInfo *t);

#endif
