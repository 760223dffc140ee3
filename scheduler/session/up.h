// SPDX-License-Identifier: Apache-2.0
/* Marks a synchronized node as up. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_UP_H
#define ORLOP_SCHEDULER_SESSION_UP_H

#include "session.h"

void session_propose_up(struct session *s); /* once the node has applied the required state */

#endif
