// SPDX-License-Identifier: Apache-2.0
/* Disk quota accounting. Usage is not measured: it is the sum of the size limits that nodes enforce on root file
 * systems, volumes and logs. Volumes count until they are removed, even without an app. Images are shared and do not
 * count. Event loop only; pure except for quota_disk_set_default_sizes(). */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_DISK_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_DISK_H

#include "scheduler/state/state.h"

/* TENANT's default size for a root file system or volume; 0 without a disk quota. */
uint64_t quota_disk_default_size(const struct state *s, const char *tenant);
/* Adds default sizes to the unsealed revision P, if its tenant has a disk quota. -ENOMEM. */
must_use int quota_disk_set_default_sizes(const struct state *s, struct spec *p);

uint64_t quota_disk_of_task(const struct state *s,
                            const Orlop__Service *d); /* of one replica, without named volumes */
uint64_t quota_disk_of_volume(const Orlop__App *a, const Orlop__Volume *v, uint64_t n,
                              size_t nodes); /* N: instances per node */

struct quota_volumes {
    uint64_t n, bytes;
    uint64_t copies, of_others; /* across all nodes: this tenant's, and other tenants' */
    /* Examples for errors (keys of state.homes, or NULL): unused; unused with a size; formerly larger. */
    const char *one, *sized, *shrunk;
};
/* For state versions up to 6 (quota_volumes.h): counts TENANT's volumes that no app declares,
 * once NEXT (may be NULL) replaces the app of its name. */
struct quota_volumes quota_disk_undeclared_volumes(const struct state *s, const char *tenant,
                                                   const Orlop__App *next);

#endif
