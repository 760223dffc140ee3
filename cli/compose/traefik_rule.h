// SPDX-License-Identifier: Apache-2.0
/* Parses a Traefik rule (Host, HostRegexp, Path, PathPrefix, &&, ||, parentheses) into host and path pairs. */
#ifndef ORLOP_CLI_COMPOSE_TRAEFIK_RULE_H
#define ORLOP_CLI_COMPOSE_TRAEFIK_RULE_H

#include "cf.h"
#include "proto/validate/route.h"

struct traefik_match {
    const char *host, *path; /* PATH: NULL for all */
    bool exact;              /* PATH is not a prefix */
};

struct traefik_matches {
    struct traefik_match v[ROUTES_OF_SERVICE_MAX];
    size_t n;
};

/* Returns NULL, or why RULE is unsupported. */
const char *traefik_rule(struct compose_project *c, const char *rule, struct traefik_matches *ret);

#endif
