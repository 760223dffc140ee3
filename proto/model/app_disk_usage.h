// SPDX-License-Identifier: Apache-2.0
/* What the agent, the scheduler and the CLI do alike with AppDiskUsage. Pure. */
#ifndef ORLOP_PROTO_MODEL_APP_DISK_USAGE_H
#define ORLOP_PROTO_MODEL_APP_DISK_USAGE_H

#include <stdlib.h>
#include <string.h>

#include "api.pb-c.h"

static inline uint64_t app_disk_usage_total(const Orlop__AppDiskUsage *m) {
    return m->image_bytes + m->volume_bytes + m->container_bytes + m->log_bytes;
}

static inline int app_disk_usage_compare(const void *left, const void *right) {
    const Orlop__AppDiskUsage *a = *(void *const *) left, *b = *(void *const *) right;
    const uint64_t of_a = app_disk_usage_total(a), of_b = app_disk_usage_total(b);
    return of_a == of_b ? strcmp(a->app, b->app) : of_a > of_b ? -1 : 1;
}

/* The largest first. */
static inline void app_disk_usage_sort(Orlop__AppDiskUsage **v, size_t n) {
    if (n) qsort(v, n, sizeof(void *), app_disk_usage_compare);
}

#endif
