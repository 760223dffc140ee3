// SPDX-License-Identifier: Apache-2.0
/* Fetches a replacement's images to its node while the old container is still running.
 * The leader polls the node with IMAGE_KEEP for as long as the planner keeps asking. Nothing is persisted: the node
 * continues a fetch by itself, and a new leader polls again. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_PREFETCH_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_IMAGE_PREFETCH_H

#include "scheduler/core/sched.h"

/* Implements plan.check_images. Requests are sent later, from a timer. */
int image_prefetch_check(struct sched *s, const struct task *old, const struct node *n,
                         struct err *why);
/* The same for the wanted definition of SVC, which must exist. BLOCKS: SVC waits for the fetch, so its status reports it. */
int image_prefetch_service(struct sched *s, const struct service *svc, const char *node,
                           bool blocks, struct err *why);
/* The fetch that SVC is waiting for (-EINPROGRESS) or that has failed. NULL: there is none. */
const struct err *image_prefetch_status(const struct sched *s, const struct service *svc);
/* Whether NODE was asked to fetch DIGEST, which authorizes it to. */
bool image_prefetch_pending(const struct sched *s, const char *digest, const char *node);
void image_prefetch_clear(struct sched *s);

#endif
