// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/hello.h - who an agent is, until Welcome.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_SESSION_HELLO_H
#define ORLOP_SCHEDULER_SESSION_HELLO_H

#include "session.h"

void session_lead(struct session *s); /* we lead now: one that has waited goes on */
void session_hello(struct session *s, const Orlop__Hello *h);

#endif
