// SPDX-License-Identifier: Apache-2.0
/* Checks that a deployer's manifest gives an app no access outside itself that an administrator has not given it: to its
 * node, to ports and host names, or to the data and networks of others. Access counts for the whole app, because a
 * deployer can replace the image of any service. For admission only; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_ADMISSION_APP_ACCESS_H
#define ORLOP_SCHEDULER_STATE_ADMISSION_APP_ACCESS_H

#include "proto/base/str.h"
#include "proto/model/consequence.h"
#include "scheduler/state/state.h"

/* -EPERM: NEXT has settings that A's newest unrestricted revision lacks. DENIED gets each, the most dangerous first. ONLY, unless it is empty, lists the
 * services that NEXT replaces. A new app (A is NULL) may take free ports and host names. A preview is
 * compared with its original, and NEXT must already be rewritten for it. */
must_use int app_access_check(const struct state *s, const struct app *a, const Orlop__App *next,
                              const struct strv *only, struct consequences *denied,
                              struct err *why);

#endif
