// SPDX-License-Identifier: Apache-2.0
/* Counts a tenant's named volumes: those on nodes (locality.h), and those that its apps and swaps would create.
 * Each counts once, by its expanded name. Each node's copy counts with its largest past or requested size, since
 * lowering a size frees no data. Used from state version 7 on. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_VOLUMES_H
#define ORLOP_SCHEDULER_FEATURES_TENANTS_STATE_QUOTA_VOLUMES_H

#include "quota_disk.h"

enum { QUOTA_COPIES_MAX = STATE_HOMES_MAX / 8 }; /* the state tracks no more */

/* A proposed change: APP replaces the app of its name, or its service ONEOFF is added. */
struct quota_change {
    const Orlop__App *app; /* NULL: nothing changes */
    const Orlop__Service *oneoff;
    const Orlop__Swap *swap; /* a swap about to start, or NULL */
};

/* All volumes of TENANT after the change NEXT. The names in *RET live until the next apply. -ENOMEM. */
must_use int quota_volumes_count(const struct state *s, const char *tenant,
                                 struct quota_change next, struct quota_volumes *ret);

#endif
