// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/up.h - when a node that is in sync counts as up again.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_SESSION_UP_H
#define ORLOP_SCHEDULER_SESSION_UP_H

#include "session.h"

void session_propose_up(struct session *s); /* when it has applied all that it must know */

#endif
