// SPDX-License-Identifier: Apache-2.0
/* Refreshes a guest's entropy, machine ID and clock, which a cloned VM would otherwise share with its original. */
#ifndef ORLOP_GUEST_RENEW_H
#define ORLOP_GUEST_RENEW_H

#include "guest.pb-c.h"
#include "proto/base/err.h"

must_use int renew_clock_and_entropy(const Orlop__GuestRenew *r, struct err *err);
/* Writes /etc/machine-id under ROOT, and D-Bus's copy if present. Skips an image without /etc. */
must_use int renew_write_machine_id(int root, const char *id, struct err *err);

#endif
