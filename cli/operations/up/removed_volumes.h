// SPDX-License-Identifier: Apache-2.0
/* Nodes delete an app's volumes only after the app has left the cluster state, so `down -v` waits for that separately. */
#ifndef ORLOP_CLI_OPERATIONS_UP_REMOVED_VOLUMES_H
#define ORLOP_CLI_OPERATIONS_UP_REMOVED_VOLUMES_H

#include "cli/client/client.h"
#include "cli/client/wait.h"

/* Waits until no connected node lists a volume of APP as being removed. Prints errors, and returns an exit code. */
must_use int removed_volumes_wait(struct client *c, const char *app, struct wait w);

/* For an app that is already down, only the volumes in LIST are deleted. Fails if APP has others, which nothing would delete
 * later. Prints errors, and returns an exit code. */
must_use int removed_volumes_check_unlisted(struct client *c, const char *app,
                                            const Orlop__VolumeListAnswer *list);

#endif
