// SPDX-License-Identifier: Apache-2.0
/* Completes `volumes_from` with the volumes that images declare, which the Compose loader cannot know. */
#ifndef ORLOP_CLI_OPERATIONS_UP_IMAGE_VOLUMES_H
#define ORLOP_CLI_OPERATIONS_UP_IMAGE_VOLUMES_H

#include "app_images.h"

/* Call after pinning APP's images. Returns 0, or an exit code after printing the error. */
must_use int image_volumes_share(const struct app_images *how, Orlop__App *app, struct arena *a);
/* Gives TO the volumes that FROM borrows from other services. TO then refers to FROM's strings. */
void image_volumes_copy(const Orlop__Service *from, Orlop__Service *to, struct arena *a);

#endif
