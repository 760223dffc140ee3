// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/logins_apart.h - a request's logins are taken out of its manifest (logins.h says why).
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_STATE_LOGINS_APART_H
#define ORLOP_SCHEDULER_STATE_LOGINS_APART_H

#include "state.h"

/* Before the log has it: *RET, of APP (shallow), is to go beside it. APP is left with those that its present
 * revision has, when that is of a release that had them there: so they are no difference. While a
 * scheduler of such a release applies the log, all stay in APP. */
must_use int logins_set_apart(const struct state *s, Orlop__App *app, Orlop__RegistryLogin ***ret,
                              size_t *ret_n, struct err *why);

#endif
