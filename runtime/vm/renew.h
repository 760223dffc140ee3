// SPDX-License-Identifier: Apache-2.0
/* Generates the time, entropy and machine ID for a new or cloned micro-VM. */
#ifndef ORLOP_VM_RENEW_H
#define ORLOP_VM_RENEW_H

#include "guest.pb-c.h"
#include "proto/base/err.h"

/* The time is now; entropy is new; the machine-id stays if there is one. What R points to is static. */
must_use int renew_set_time_entropy_and_id(Orlop__GuestRenew *r, struct err *err);

#endif
