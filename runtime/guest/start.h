// SPDX-License-Identifier: Apache-2.0
/* runtime/guest/start.h - from a GuestStart to a running sandbox: what the agent and the keeper do for a
 * container, in the machine that is the workload's own.
 *
 * Thread   [guest]
 */
#ifndef ORLOP_GUEST_START_H
#define ORLOP_GUEST_START_H

#include "serve.h"

/* Before hello: all that a start needs whatever is to run, so that copies of this machine have it. Most of a
 * copy's time is what its kernel does for the first time. */
must_use int start_make_ahead(struct err *err);

/* Of struct guest_ops, for a machine. */
must_use int start_workload(const Orlop__GuestStart *s, struct arena *a,
                            const char *const fifo[static 2], struct guest_workload *ret,
                            const char **phase, struct err *err);
bool start_freeze(bool frozen);

#endif
