// SPDX-License-Identifier: Apache-2.0
/* The egress denials that nodes report in heartbeats, in the leader's memory. Loop thread only. */
#ifndef ORLOP_SCHEDULER_SESSION_DENIALS_H
#define ORLOP_SCHEDULER_SESSION_DENIALS_H

#include "agent_state.h"
#include "proto/model/egress.h"

struct denials {
    uint64_t packets, queries;
    char destination[EGRESS_DESTINATION_MAX], name[EGRESS_NAME_MAX]; /* printable; may be empty */
};

/* Ignores reports on tasks of other nodes. */
void denials_record_egress(struct agent *g, const struct state *s, const Orlop__Heartbeat *h);
void denials_fini(struct agent *g);
/* Returns NULL if T's node has reported none. */
const struct denials *denials_of(const struct agents *a, const struct task *t);

#endif
