// SPDX-License-Identifier: Apache-2.0
/* `orlop-daemon passwords`: a sandboxed, stateless process that verifies passwords for HAProxy. HAProxy's own user
 * lists need a reload, and hash every request's password on its event loop, which stalls all routes.
 * A connection carries "HASH:PASSWORD\n", and the response is "1" or "0". The process outlives the agent, and exits
 * with HAProxy. No locking. */
#ifndef ORLOP_AGENT_INGRESS_PASSWORDS_H
#define ORLOP_AGENT_INGRESS_PASSWORDS_H

#include "agent/ingress/haproxy.h"

/* Whether the process accepts connections. Does not block. */
bool passwords_verifier_is_running(const struct haproxy *h);
/* Starts the process for the running H, unless it exists. Blocks. */
must_use int passwords_ensure_verifier(const struct haproxy *h, struct err *err);

int passwords_verifier_main(void);

#endif
