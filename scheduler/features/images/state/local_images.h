// SPDX-License-Identifier: Apache-2.0
/* A local image is one that nodes cannot pull: it was built or imported, or its service has `pull_policy: never`.
 * While it has a holder (image_holders.h), it is data. The leader then keeps a row for it in the state, which remembers
 * that the image is local after its tag has moved, and which nodes have it while they are down. Event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_LOCAL_IMAGES_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_LOCAL_IMAGES_H

#include "image_holders.h"

enum { LOCAL_IMAGE_NODES_MAX = 16 };

/* As image_holders_visit(), for the holders of local images. Can also return -ENOMEM. */
must_use int local_images_visit(const struct state *s, unsigned kinds, image_holder_visitor *visit,
                                void *ctx);
/* Whether DIGEST was built for a service without `image`, or all its holders have `pull_policy: never`. */
bool local_images_forbid_pull(const struct state *s, const char *digest);

/* Stores or deletes a row, from a log entry or Raft snapshot. Returns 0, -ENOMEM (fatal), or a rejection. */
must_use int local_images_store(struct state *s, const Orlop__LocalImage *m, struct err *why);

#endif
