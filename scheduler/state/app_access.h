// SPDX-License-Identifier: Apache-2.0
/* Checks that a deployer's manifest gives an app no access outside itself that an administrator has not given it: to its
 * node, to ports and host names, or to the data and networks of others. Access counts for the whole app, because a
 * deployer can replace the image of any service. For admission only; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_APP_ACCESS_H
#define ORLOP_SCHEDULER_STATE_APP_ACCESS_H

#include "state.h"

/* The revision at INDEX, from the newest, among those that show what A has been given: the last one that was not
 * restricted, and all later ones. NULL: there are no more, or A is NULL. */
const struct spec *app_access_revision(const struct app *a, size_t index);

/* -EPERM names the first setting of NEXT that A lacks. A new app (A is NULL) may take free ports and host names. */
must_use int app_access_check(const struct state *s, const struct app *a, const Orlop__App *next,
                              struct err *why);

#endif
