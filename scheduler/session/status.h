// SPDX-License-Identifier: Apache-2.0
/* scheduler/session/status.h - what becomes of a node's tasks, into the log.
 *
 * Thread   [loop].
 */
#ifndef ORLOP_SCHEDULER_SESSION_STATUS_H
#define ORLOP_SCHEDULER_SESSION_STATUS_H

#include "session.h"

void session_report(struct session *s, const Orlop__Report *report);
void session_flush(struct session *s); /* the statuses that wait */
void session_statuses(struct session *s, const Orlop__StatusBatch *b);

#endif
