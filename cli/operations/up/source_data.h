// SPDX-License-Identifier: Apache-2.0
/* A Git source keeps the data of a relative mount in a volume (proto/model/checkout_mount.h). `orlop up` in a clone would mount
 * the clone's directory in its place, and the app would run without its data. */
#ifndef ORLOP_CLI_OPERATIONS_UP_SOURCE_DATA_H
#define ORLOP_CLI_OPERATIONS_UP_SOURCE_DATA_H

#include "cli/client/client.h"

/* Refuses that for the services of ONLY, or for all if it is empty. Returns an exit code, and prints all errors. */
must_use int source_data_check_kept(struct client *c, const Orlop__App *app,
                                    const struct strv *only);

#endif
