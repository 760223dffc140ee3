// SPDX-License-Identifier: Apache-2.0
/* With a context, the relative source of a bind mount may exist only on the client. A read-only one that is there is
 * uploaded as an image and becomes an image mount, so it reaches every node and belongs to the revision. Any other
 * stays a path on the node, which the node does not create. Mounts that are already deployed are left as they are.
 * A service with a standby always gets the image, because its standby node needs the files too. */
#ifndef ORLOP_CLI_OPERATIONS_UP_CLIENT_BINDS_H
#define ORLOP_CLI_OPERATIONS_UP_CLIENT_BINDS_H

#include "app_images.h"

/* Uploads what has changed, and rewrites APP's mounts. Returns an exit code. */
must_use int client_binds_upload_as_images(const struct app_images *how, Orlop__App *app,
                                           struct arena *a);
bool client_binds_can_send(const struct app_images *how, const Orlop__App *app,
                           const Orlop__Service *s, const Orlop__Mount *m);

#endif
