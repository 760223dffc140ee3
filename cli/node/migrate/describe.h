// SPDX-License-Identifier: Apache-2.0
/* Generates a Compose file from an app in Docker, or compares the two. FOUND is described in inventory.h. No I/O. */
#ifndef ORLOP_CLI_NODE_MIGRATE_DESCRIBE_H
#define ORLOP_CLI_NODE_MIGRATE_DESCRIBE_H

#include "inventory.h"

/* Returns a new reference. A service that Compose cannot express is omitted and reported in OBSTACLES. */
json_t *describe_app_as_compose_file(const json_t *found, struct strv *obstacles);

/* Adds a message for each difference between the containers and APP: image, command, user, environment, mounts,
 * ports, networks and extra privileges. Messages never include variable values. */
void describe_differences(const json_t *found, const Orlop__App *app, struct strv *ret);
/* The same for file-based and external secrets and configs. MODEL is APP's `orlop config` output, which has the
 * paths. */
void describe_secret_config_differences(const json_t *found, const Orlop__App *app,
                                        const json_t *model, struct strv *ret);

#endif
