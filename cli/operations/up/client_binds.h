// SPDX-License-Identifier: Apache-2.0
/* With a context, the relative source of a bind mount is a path on the client, which no node has. A read-only one is
 * uploaded as an image and becomes an image mount, so it reaches every node and belongs to the revision. A writable one
 * is refused. Without a context these functions do nothing. They print errors and return an exit code. */
#ifndef ORLOP_CLI_OPERATIONS_UP_CLIENT_BINDS_H
#define ORLOP_CLI_OPERATIONS_UP_CLIENT_BINDS_H

#include "app_images.h"

/* Reports every mount that cannot be sent. */
must_use int client_binds_check(const struct app_images *how, const Orlop__App *app);
/* Uploads what has changed, and rewrites APP's mounts. */
must_use int client_binds_send(const struct app_images *how, Orlop__App *app, struct arena *a);

#endif
