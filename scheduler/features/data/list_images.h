// SPDX-License-Identifier: Apache-2.0
/* The entries of DATA_LIST for held images that no registry provides. Loop thread only. */
#ifndef ORLOP_SCHEDULER_FEATURES_DATA_LIST_IMAGES_H
#define ORLOP_SCHEDULER_FEATURES_DATA_LIST_IMAGES_H

#include "data.pb-c.h"
#include "scheduler/core/sched.h"

/* Adds one entry for each image that Q selects, in A, until OUT has MAX_ENTRIES. -ENOMEM. */
must_use int data_list_add_images(const struct sched *s, const Orlop__DataListRequest *q,
                                  size_t max_entries, struct arena *a, Orlop__DataList *out);

#endif
