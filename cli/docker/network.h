// SPDX-License-Identifier: Apache-2.0
/* cli/docker/network.h - networks as Docker's API has them: with ids, and beside the three that every engine has.
 *
 * Thread   [any]. Pure. New references.
 */
#ifndef ORLOP_CLI_DOCKER_NETWORK_H
#define ORLOP_CLI_DOCKER_NETWORK_H

#include <jansson.h>
#include <stdbool.h>

#include "api.pb-c.h"
#include "id.h"

/* `bridge`, `host`, `none`. Only the first is a network of Orlop, from the first container on that is in it. */
bool docker_is_predefined(const char *name);
/* The name of the one that is called WORD, or whose id alone begins so; else WORD. */
const char *docker_network_named(const Orlop__NetworkListAnswer *all, const char *word);

json_t *docker_shown_network(const Orlop__NetworkInfo *n);
json_t *docker_shown_networks(const Orlop__NetworkListAnswer *all);
json_t *docker_predefined_network(const char *name); /* that Orlop does not have */

#endif
