// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/dispatch.h - which file takes which message of an agent.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_SESSION_DISPATCH_H
#define ORLOP_SCHEDULER_SESSION_DISPATCH_H

#include "session.h"

void session_dispatch(struct session *s, const Orlop__AgentUp *m);

#endif
