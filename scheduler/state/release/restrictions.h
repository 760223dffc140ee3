// SPDX-License-Identifier: Apache-2.0
/* The settings that limit who can use a route. A rollback or restore keeps the current ones, and those of a candidate
 * apply before it is accepted. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_RESTRICTIONS_H
#define ORLOP_SCHEDULER_STATE_RELEASE_RESTRICTIONS_H

#include "draft.h"

/* APP's route for the host and path of R, in any service; or NULL. */
const Orlop__Route *restrictions_find_route(const Orlop__App *app, const Orlop__Route *r);
/* Whether NEXT lacks a restriction of CURRENT, or has another value for it. */
bool restrictions_differ(const Orlop__Route *current, const Orlop__Route *next);

/* Gives the routes of DEF, a service of D, the restrictions that they have in CURRENT. One that only DEF has stays.
 * DEF also keeps its current restricted routes, because a route for a shorter path would take their requests. */
void restrictions_keep(struct draft *d, Orlop__Service *def, const struct spec *current);
/* The same for all services of *MANIFEST, which is replaced by a copy in ARENA if that changes it. -ENOMEM. */
must_use int restrictions_keep_in_manifest(Orlop__App **manifest, const struct spec *current,
                                           struct arena *arena);

/* RET is APP with the access controls that CANDIDATE adds or tightens. It is shallow, in ARENA, and not validated.
 * Returns whether there are any, or -ENOMEM. */
must_use int restrictions_add_new(const Orlop__App *app, const struct spec *candidate,
                                  struct arena *arena, Orlop__App *ret);

#endif
