// SPDX-License-Identifier: Apache-2.0
/* Starts the workload's container inside a micro-VM from a GuestStart message. */
#ifndef ORLOP_GUEST_START_H
#define ORLOP_GUEST_START_H

#include "serve.h"

/* Does workload-independent setup before the hello message, so that templates include it. */
must_use int start_prewarm_cgroup_and_netns(struct err *err);

/* Implements guest_ops.start. */
must_use int start_workload(const Orlop__GuestStart *s, struct arena *a,
                            const char *const fifo[static 2], struct guest_workload *ret,
                            const char **phase, struct err *err);
bool start_set_workload_frozen(bool frozen);

#endif
