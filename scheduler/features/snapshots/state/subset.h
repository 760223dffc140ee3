// SPDX-License-Identifier: Apache-2.0
/* Finds the parts of a snapshot that belong to some of its services. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SUBSET_H
#define ORLOP_SCHEDULER_FEATURES_SNAPSHOTS_STATE_SUBSET_H

#include "scheduler/features/snapshots/state/snaps.h"

/* MOUNT of DEF, which is a service of P, mounts VOLUME in some replica. */
bool subset_mounts_volume(const struct spec *p, const struct spec_service *def,
                          const Orlop__Mount *mount, const char *volume);
/* The mount of DEF that has PATH, which is a path in its containers, or NULL. */
const Orlop__Mount *subset_innermost_mount(const Orlop__Service *def, const char *path);
/* PLACE has a volume, a bind mount or container files of DEF. */
bool subset_service_uses_place(const struct spec *p, const struct spec_service *def,
                               const Orlop__SnapPlace *place);
/* Makes RET a view of M with only the N SERVICES, which it must have. P is M's revision. RET borrows from M, and allocates in A. */
must_use int subset_filter_by_services(struct arena *a, const struct spec *p, const Orlop__Snap *m,
                                       const char *const *services, size_t n, Orlop__Snap *ret,
                                       struct err *why);

#endif
