// SPDX-License-Identifier: Apache-2.0
/* scheduler/api/held.h - requests that wait for news: how many there may be.
 *
 * Role     each is looked at in every turn of the loop, on which everybody waits.
 * Thread   [loop].
 * Limits   API_HELD_MAX; a share for each tenant, and for all of them (shares.h).
 */
#ifndef ORLOP_SCHEDULER_API_HELD_H
#define ORLOP_SCHEDULER_API_HELD_H

#include "proto/tenant.h"
#include "scheduler/core/sched.h"

struct held_place {
    struct list link;
    char tenant[TENANT_FULL_MAX]; /* "<tenant>@", whose place and time it takes; "": of none */
};

/* One that is about APP, by its full name. -EAGAIN: there are too many. */
must_use int held_enter(struct sched *s, struct held_place *p, const char *app, struct err *why);
void held_leave(struct held_place *p);

#endif
