// SPDX-License-Identifier: Apache-2.0
/* `orlop-fetch webhook`: posts payloads that the scheduler has signed (proto/ipc/webhook_protocol.h) to the configured
 * URL. It does not follow redirects. Single-threaded. */
#ifndef ORLOP_FETCH_WEBHOOK_H
#define ORLOP_FETCH_WEBHOOK_H

#include "runtime/fetch/trust.h"

/* Sandboxes the process, keeping only what it needs to contact the N endpoints E. */
typedef int (*webhook_confine)(const struct fetch_endpoint *e, size_t n, struct fetch_trust *ret,
                               struct err *err);

/* Runs until the scheduler disconnects. Returns an exit code. */
int webhook_serve(int control, webhook_confine confine);

#endif
