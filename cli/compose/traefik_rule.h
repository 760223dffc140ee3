// SPDX-License-Identifier: Apache-2.0
/* cli/compose/traefik_rule.h - the hosts and paths that a rule of Traefik's means: Host, PathPrefix, && || ( ). Pure. */
#ifndef ORLOP_CLI_COMPOSE_TRAEFIK_RULE_H
#define ORLOP_CLI_COMPOSE_TRAEFIK_RULE_H

#include "cf.h"
#include "proto/route.h"

struct traefik_places {
    struct {
        const char *host, *path; /* PATH: NULL for all */
    } v[ROUTES_OF_SERVICE_MAX];
    size_t n;
};

/* NULL, or a clause that says what of RULE is more than that. */
const char *traefik_rule(struct compose_project *c, const char *rule, struct traefik_places *ret);

#endif
