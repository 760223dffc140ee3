// SPDX-License-Identifier: Apache-2.0
/* The desired list of schedulers: IDs, names and addresses. The Raft configuration follows it, one change at a time
 * (scheduler/cluster/members.h). IDs are never reused: to Raft, a scheduler with an empty disk is a new member.
 * Event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_MEMBERS_H
#define ORLOP_SCHEDULER_STATE_MEMBERS_H

#include "scheduler/state/state.h"

const struct member *state_member(const struct state *s, uint64_t id);
const struct member *state_member_on(const struct state *s, const char *node);

int apply__member(struct state *s, const Orlop__EntryMember *e, struct err *why);

/* Lists the schedulers as messages, with strings borrowed from S. */
must_use int members_list(const struct state *s, struct arena *a, Orlop__Member ***ret,
                          size_t *ret_n);
must_use int members_restore(struct state *s, const Orlop__Snapshot *m, struct err *err);

#endif
