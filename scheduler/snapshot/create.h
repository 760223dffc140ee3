// SPDX-License-Identifier: Apache-2.0
/* scheduler/snapshot/create.h - a snapshot from its choice to its row.
 *
 * Thread   [loop].
 * Limits   one of an app at a time; CREATE_AT_ONCE of all, of which tenants have their shares. A schedule's fails after
 *          CREATE_SCHEDULED_HOURS; after CREATE_TURN_MS already if one without the node that it waits for needs its place.
 */
#ifndef ORLOP_SCHEDULER_SNAPSHOT_CREATE_H
#define ORLOP_SCHEDULER_SNAPSHOT_CREATE_H

#include "leader.h"

enum { CREATE_AT_ONCE = 64, CREATE_SCHEDULED_HOURS = 3, CREATE_TURN_MS = 600000 };

struct create_order {
    const struct app *app;
    char *const *services; /* as for choice_make */
    size_t n_services;
    uint32_t slot;
    bool memory;
    const char *name; /* "": made of the app and the time */
    uint64_t id;
    const Orlop__SnapshotPolicy *policy; /* whose schedule asks for it; NULL: somebody does */
    struct bus_stream *stream;           /* of that one, who gets a SnapInfo and may call it off */
    int64_t elapsed_ms;                  /* with a policy: as for retention_choose */
};

/* One with that id is answered as it is. The failure of a schedule's is an event. O is borrowed until return. */
void create_snapshot(struct snapshots *x, const struct create_order *o);
void creations_tick(struct snapshots *x, int64_t mono_ms);
void creations_end(struct snapshots *x); /* we lead no more */

#endif
