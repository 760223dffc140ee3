// SPDX-License-Identifier: Apache-2.0
/* runtime/guest/renew.h - what no two machines may have in common: random numbers, an id, and the time.
 *
 * Thread   [guest]
 * See      random(4): the generator of a machine made of another's memory goes on as that one's would
 */
#ifndef ORLOP_GUEST_RENEW_H
#define ORLOP_GUEST_RENEW_H

#include "guest.pb-c.h"
#include "runtime/base/err.h"

must_use int renew_machine(const Orlop__GuestRenew *r, struct err *err);
/* /etc/machine-id below ROOT, and D-Bus's if there is one. An image without /etc has nobody who reads it. */
must_use int renew_id(int root, const char *id, struct err *err);

#endif
