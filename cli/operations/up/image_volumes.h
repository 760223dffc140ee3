// SPDX-License-Identifier: Apache-2.0
/* Completes `volumes_from` with the volumes that images declare, which the Compose loader cannot know. */
#ifndef ORLOP_CLI_OPERATIONS_UP_IMAGE_VOLUMES_H
#define ORLOP_CLI_OPERATIONS_UP_IMAGE_VOLUMES_H

#include "cli/client/client.h"
#include "cli/compose/compose.h"

/* One for each service, in the app's order. */
struct volume_lender {
    bool lends;              /* another service names it in `volumes_from` */
    const char *config_json; /* of its image; NULL: unknown */
};

void image_volumes_flag_source_services(struct compose_project *p, const Orlop__App *app,
                                        struct volume_lender *ret);
/* Adds the mounts. -E2BIG: there are too many. */
must_use int image_volumes_apply_volumes_from(struct compose_project *p, Orlop__App *app,
                                              const struct volume_lender *lenders, struct arena *a,
                                              struct err *err);
/* Gives TO the volumes that FROM borrows from other services. TO then refers to FROM's strings. */
void image_volumes_copy_inherited_mounts(const Orlop__Service *from, Orlop__Service *to,
                                         struct arena *a);

#endif
