// SPDX-License-Identifier: Apache-2.0
/* Dispatches an agent's messages to their handlers. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_DISPATCH_H
#define ORLOP_SCHEDULER_SESSION_DISPATCH_H

#include "session.h"

void session_dispatch(struct session *s, const Orlop__AgentUp *m);

#endif
