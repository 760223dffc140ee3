// SPDX-License-Identifier: Apache-2.0
/* Paces updates to nodes. Nearly every entry concerns all nodes, and a delayed update coalesces changes. A node gets
 * its next update when it has applied the last, or at its next heartbeat. Changes to its own tasks have priority,
 * and may run PUSH_AHEAD updates ahead. Otherwise the longest-waiting node is next. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_PUSH_H
#define ORLOP_SCHEDULER_SESSION_PUSH_H

#include "agent_state.h"

enum {
    PUSH_SETS = 64, /* updates per loop iteration, so that heartbeats are read */
    /* The limit for short updates about other nodes' tasks. It is higher, because reading acknowledgements between
     * iterations would delay the last nodes. */
    PUSH_SHORT_SETS = 1024,
    PUSH_SHORT_BYTES = 2048,
    PUSH_AHEAD = 4,
    /* In a cluster of up to PUSH_SETS nodes, updates wait at most this long for one plan to be committed. */
    PUSH_COMMIT_MS = 5,
    /* A round of several iterations waits this long for the planner to settle, since one write causes several
     * entries. */
    PUSH_PLANS_MS = 50,
    /* Updates pause while this much is unsent, or the bus would disconnect healthy nodes. Data older than
     * PUSH_UNSENT_MS does not count. */
    PUSH_UNSENT_BYTES = BUS_QUEUE_BYTES / 8,
    PUSH_UNSENT_MS = 1000,
    PUSH_AGAIN_MS = 1, /* libuv would not poll before a timer of 0 that a timer has set */
};

/* PLANS: more entries will follow soon. True: call again, as more updates are ready. */
bool push_send_due_updates(struct agents *a, int64_t now_ms, bool plans);

#endif
