// SPDX-License-Identifier: Apache-2.0
/* Reads the apps in Docker without changing them. Functions return 0, or an exit code after printing the error. */
#ifndef ORLOP_CLI_NODE_MIGRATE_DISCOVER_H
#define ORLOP_CLI_NODE_MIGRATE_DISCOVER_H

#include "engine.h"

/* *RET: name -> {Stack, Services: [names], Running: containers on this node}. */
must_use int discover_apps(const struct engine *e, json_t **ret);
/* Sets *RET to the inventory of app NAME (inventory.h). */
must_use int discover_app(const struct engine *e, const char *name, json_t **ret);

#endif
