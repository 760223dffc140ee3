// SPDX-License-Identifier: Apache-2.0
/* Loads the Compose project (cli/core/project.h) with the variables that the cluster stores for its app. Every command
 * that turns the files into containers or images must load them this way. */
#ifndef ORLOP_CLI_CLIENT_STORED_VARIABLES_H
#define ORLOP_CLI_CLIENT_STORED_VARIABLES_H

#include "cli/core/project.h"
#include "client.h"

/* Like project_load, but also fails if the cluster cannot be asked. If *CLIENT is NULL, it gets a new connection, which is
 * open after success. The caller always closes it. */
must_use int stored_variables_load_project(struct cli *cli, const struct compose_options *extra,
                                           struct client **client, struct compose_project **ret);
/* The same, but prints nothing, and returns 0 or a negative errno. */
must_use int stored_variables_load_quietly(struct cli *cli, const struct compose_options *extra,
                                           struct client **client, struct compose_project **ret);
/* For commands that also work without a valid file: *RET is then NULL. Fails only if the cluster cannot be asked, because
 * the command would otherwise act on another app or on other services. */
must_use int stored_variables_load_if_valid(struct cli *cli, struct client **client,
                                            struct compose_project **ret);
/* The same, and lists the active services, or ALL. */
must_use int stored_variables_list_services(struct cli *cli, bool all, struct strv *ret,
                                            bool *ret_loaded);
/* Like project_freeze. Call it before the process has connected to anything; it can still fork afterwards. */
void stored_variables_freeze_project(struct cli *cli, const struct strv *services);

#endif
