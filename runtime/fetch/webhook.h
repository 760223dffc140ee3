// SPDX-License-Identifier: Apache-2.0
/* runtime/fetch/webhook.h - `orlop-fetch webhook`: posts what a scheduler has signed (proto/webhook_protocol.h).
 *
 * Role     to the address that an administrator has named, and nowhere else: a redirect is an answer like any other.
 * Thread   one.
 */
#ifndef ORLOP_FETCH_WEBHOOK_H
#define ORLOP_FETCH_WEBHOOK_H

#include "runtime/fetch/trust.h"

/* Leaves the process with no more than the way to the N hosts E. */
typedef int (*webhook_confine)(const struct fetch_endpoint *e, size_t n, struct fetch_trust *ret,
                               struct err *err);

/* Until the scheduler hangs up. An exit code. */
int webhook_serve(int control, webhook_confine confine);

#endif
