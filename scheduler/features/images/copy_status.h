// SPDX-License-Identifier: Apache-2.0
/* Reports local images with too few copies (image_copies.h) to drains, `node rm`, `status` and `why`. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_COPY_STATUS_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_COPY_STATUS_H

#include "proto/base/str.h"
#include "scheduler/core/feature.h"

/* As feature.drain_copies and feature.list_only_on. An image is in at most one of them. */
uint32_t copy_status_count_drain_copies(const struct sched *s, const struct node *n);
must_use int copy_status_list_only_on(const struct sched *s, const struct node *n,
                                      struct strv *list);

/* As feature.cluster_problems: reports the services whose local image no node has. */
void copy_status_report_missing(struct sched *s, const struct problem_sink *to);

/* Whether SVC's image DIGEST is a local image that only one of several nodes has. TEXT gets the warning. */
bool copy_status_warn(const struct sched *s, const struct service *svc, const char *digest,
                      char text[static ERR_TEXT_MAX]);

#endif
