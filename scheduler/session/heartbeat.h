// SPDX-License-Identifier: Apache-2.0
/* Handles a node's acknowledgements and heartbeats. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_HEARTBEAT_H
#define ORLOP_SCHEDULER_SESSION_HEARTBEAT_H

#include "session.h"

void session_handle_applied_ack(struct session *s, const Orlop__Applied *a);
void session_heartbeat(struct session *s, const Orlop__Heartbeat *h);

#endif
