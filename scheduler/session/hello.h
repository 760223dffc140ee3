// SPDX-License-Identifier: Apache-2.0
/* The agent session handshake, from Hello to Welcome. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_HELLO_H
#define ORLOP_SCHEDULER_SESSION_HELLO_H

#include "session.h"

void session_start_if_waiting(struct session *s); /* resumes a session that waited for leadership */
void session_hello(struct session *s, const Orlop__Hello *h);

#endif
