// SPDX-License-Identifier: Apache-2.0
/* Applies the Docker API's container list filters. No I/O. */
#ifndef ORLOP_CLI_GATEWAY_DOCKER_LIST_FILTER_H
#define ORLOP_CLI_GATEWAY_DOCKER_LIST_FILTER_H

#include <jansson.h>

#include "api.pb-c.h"

struct list_filter {
    json_t *filters;                                /* endpoint_parse_filters; NULL: none */
    bool ended;                                     /* include stopped containers */
    const Orlop__TaskInspectAnswer *before, *since; /* what the filters name; NULL: nothing */
    const Orlop__ImageInfo *ancestor;
};

bool list_filter_matches(const struct list_filter *s, const Orlop__TaskInfo *t);

#endif
