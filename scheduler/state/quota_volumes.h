// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/quota_volumes.h - the named volumes of a tenant: those that are on nodes, and those that its apps and swaps would make.
 *
 * Role     each counts once, by its real name, and each node's copy of it with the largest size that it has had or is to
 *          have. What a file says later removes no data, so it gives no room either. From RULES_VOLUMES_ON_NODES on.
 * Thread   [loop]. Pure.
 * See      stay.h: what is known of volumes on nodes
 */
#ifndef ORLOP_SCHEDULER_STATE_QUOTA_VOLUMES_H
#define ORLOP_SCHEDULER_STATE_QUOTA_VOLUMES_H

#include "quota_disk.h"

enum { QUOTA_COPIES_MAX = STATE_HOMES_MAX / 8 }; /* more would not be remembered */

/* APP is to take the place of the one by its name or, with ONEOFF, that service of it is to run beside it. */
struct quota_change {
    const Orlop__App *app; /* NULL: nothing changes */
    const Orlop__Service *oneoff;
    const Orlop__Swap *swap; /* NULL, or it is to begin */
};

/* All volumes of TENANT after the change NEXT. The names in *RET live until the next apply. -ENOMEM. */
must_use int quota_volumes_count(const struct state *s, const char *tenant,
                                 struct quota_change next, struct quota_volumes *ret);

#endif
