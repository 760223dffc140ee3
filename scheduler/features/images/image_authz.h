// SPDX-License-Identifier: Apache-2.0
/* Authorizes image transfers. A node may fetch only the images of tasks that run on it or are moving to it, and
 * those it was asked to replicate or prefetch. This limits a compromised node. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_AUTHZ_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_AUTHZ_H

#include "scheduler/core/sched.h"

bool image_authz_node_may_fetch(const struct sched *s, const char *node, const char *digest);
/* The same for C's peer. Local peers are always allowed. */
bool image_authz_peer_may_fetch(const struct sched *s, const struct bus_conn *c,
                                const char *digest);
/* Whether T runs from the image or mounts it as a volume. */
bool image_authz_task_uses(const struct task *t, const char *digest);

#endif
