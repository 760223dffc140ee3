// SPDX-License-Identifier: Apache-2.0
/* runtime/guest/resume.h - a workload whose machine was saved goes on as another task: at another time, with other addresses.
 *
 * Role     clock, entropy, files, name and links become what a start would have made them. Its connections are reset, so that
 *          nobody waits for a peer that has forgotten them.
 * Thread   [guest]
 */
#ifndef ORLOP_GUEST_RESUME_H
#define ORLOP_GUEST_RESUME_H

#include "guest.pb-c.h"
#include "runtime/base/err.h"

/* Of struct guest_ops. -EADDRNOTAVAIL: it listens on an address that it has no more, and would serve nobody. */
must_use int resume_workload(const Orlop__GuestStart *s, int pidfd, struct err *err);

#endif
