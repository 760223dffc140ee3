// SPDX-License-Identifier: Apache-2.0
/* State shared by the agent's snapshot modules. Event loop only. */
#ifndef ORLOP_AGENT_SNAPSHOT_INTERNAL_H
#define ORLOP_AGENT_SNAPSHOT_INTERNAL_H

#include "agent/core/core.h"

enum { ASNAPSHOTS_REQUEST_BUDGET = 16 << 20 };

struct asnapshots {
    struct core *core;
    struct klink *klink;
    const struct map *volumes_going;     /* that are being removed, by name */
    struct list stills, captures, swaps; /* quiesced containers, snapshots being taken, restores */
    struct list packs;                   /* transfers */
    bool sweeping;                       /* garbage collection is running */
};

#endif
