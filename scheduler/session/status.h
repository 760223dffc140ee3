// SPDX-License-Identifier: Apache-2.0
/* Writes the task statuses that a node reports to the log. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_STATUS_H
#define ORLOP_SCHEDULER_SESSION_STATUS_H

#include "session.h"

void session_handle_full_report(struct session *s, const Orlop__Report *report);
void session_propose_pending_statuses(struct session *s); /* proposes the pending statuses */
void session_handle_status_batch(struct session *s, const Orlop__StatusBatch *b);

#endif
