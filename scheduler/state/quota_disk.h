// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/quota_disk.h - what a tenant's containers may write to disks: the sum of limits that nodes enforce.
 *
 * Role     each root and each volume of a tenant with such a quota has a size, its own or the usual one, and logs have
 *          one anyway. So nobody has to measure anything. Volumes stay when their app goes, and count until they are
 *          removed. Images are on nodes once, for whoever uses them: they do not count.
 * Thread   [loop]. Pure but for quota_disk_limit.
 */
#ifndef ORLOP_SCHEDULER_STATE_QUOTA_DISK_H
#define ORLOP_SCHEDULER_STATE_QUOTA_DISK_H

#include "state.h"

/* The size of a root or a volume of TENANT that says none; 0: it has no such quota. */
uint64_t quota_disk_usual(const struct state *s, const char *tenant);
/* Give P, a revision that is being made, the sizes that it lacks, if its tenant has a quota of disk. -ENOMEM. */
must_use int quota_disk_limit(const struct state *s, struct spec *p);

uint64_t quota_disk_of_task(const struct state *s,
                            const Orlop__Service *d); /* of one replica, without named volumes */
uint64_t quota_disk_of_volume(const Orlop__App *a, const Orlop__Volume *v, uint64_t n,
                              size_t nodes); /* N: so many of it on one node */

struct quota_volumes {
    uint64_t n, bytes;
    uint64_t copies, of_others; /* on all nodes together: its own; what other tenants have there */
    /* Keys of homes, or NULL: the first that no app has; of those with a size; that was larger than it is to be. */
    const char *one, *sized, *shrunk;
};
/* Before RULES_VOLUMES_ON_NODES (quota_volumes.h), files said what counts, and besides these: the volumes of TENANT that
 * no app has, when NEXT (NULL: none) is in the place of the one by its name. */
struct quota_volumes quota_disk_left(const struct state *s, const char *tenant,
                                     const Orlop__App *next);

#endif
