// SPDX-License-Identifier: Apache-2.0
/* Renders networks for the Docker API, with IDs and the three predefined networks. JSON results are new references.
 * No I/O. */
#ifndef ORLOP_CLI_DOCKER_NETWORK_H
#define ORLOP_CLI_DOCKER_NETWORK_H

#include <jansson.h>

#include "api.pb-c.h"
#include "id.h"

/* `bridge`, `host` or `none`. Only `bridge` is a real Orlop network, created on first use. */
bool docker_is_predefined_network(const char *name);
/* Resolves a name or unique ID prefix to a network name. Returns WORD if none matches. */
const char *docker_resolve_network_name(const Orlop__NetworkListAnswer *all, const char *word);

json_t *docker_render_api_network(const Orlop__NetworkInfo *n);
json_t *docker_render_api_networks(const Orlop__NetworkListAnswer *all);
json_t *docker_predefined_network(const char *name); /* that Orlop does not have */

#endif
