// SPDX-License-Identifier: Apache-2.0
/* Converts the keys of x-orlop.route that become RouteOptions. The caller validates the results. */
#ifndef ORLOP_CLI_COMPOSE_MANIFEST_ROUTE_OPTIONS_H
#define ORLOP_CLI_COMPOSE_MANIFEST_ROUTE_OPTIONS_H

#include "manifest.h"

/* N is the long syntax of R. NULL if it has no options. */
Orlop__RouteOptions *cf_m_route_options(struct cf_manifest *m, const Orlop__Route *r,
                                        const struct cf_node *n);
/* NULL unless URL is http://NAME[:PORT][/PATH]. */
Orlop__RouteForwardAuth *cf_m_forward_auth(struct cf_manifest *m, const char *url);
/* Returns the text of NAME ("" for NULL), and reports an undefined secret. */
char *cf_m_route_secret(struct cf_manifest *m, const struct cf_node *name);
Orlop__RouteRegexRule *cf_m_regex_rule(struct cf_manifest *m, const char *regex,
                                       const char *replacement, bool permanent);

#endif
