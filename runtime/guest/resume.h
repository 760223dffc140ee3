// SPDX-License-Identifier: Apache-2.0
/* Adapts a restored VM's workload to its new task: clock, entropy, files, host name and addresses. Resets its
 * connections, which the peers have forgotten. */
#ifndef ORLOP_GUEST_RESUME_H
#define ORLOP_GUEST_RESUME_H

#include "guest.pb-c.h"
#include "proto/base/err.h"

/* Implements guest_ops.resume. -EADDRNOTAVAIL if the workload listens on an address that it has lost. */
must_use int resume_workload(const Orlop__GuestStart *s, int pidfd, struct err *err);

#endif
