// SPDX-License-Identifier: Apache-2.0
/* Scheduler roles and quorum warnings for status output. */
#include <stdio.h>

#include "cluster.h"
#include "scheduler/state/identity/members.h"

static unsigned count_voters(const struct store_view *v, bool heard) {
    unsigned n = 0;
    for (size_t i = 0; i < v->n; i++)
        n += v->members[i].role == STORE_VOTER && (!heard || v->members[i].heard);
    return n;
}

bool cluster_lacks_quorum(const struct store_view *v) {
    unsigned voters = count_voters(v, false);
    if (v->leading || v->leader || !voters) return false;
    return v->awaits_learner || count_voters(v, true) <= voters / 2;
}

const char *cluster_quorum_warning(const struct store_view *v, char *buf, size_t size) {
    unsigned voters = count_voters(v, false), learners = (unsigned) v->n - voters;
    *buf = 0;
    if (cluster_lacks_quorum(v) && voters == 1)
        snprintf(buf, size,
                 "the cluster has no leader: see 'orlop status'. This is the last known state");
    else if (cluster_lacks_quorum(v))
        snprintf(buf, size,
                 "the cluster has no leader: %u of %u schedulers are reachable, %u are needed. "
                 "This is the last known state; containers keep running",
                 count_voters(v, true), voters, voters / 2 + 1);
    else if (voters == 2)
        snprintf(buf, size,
                 "2 schedulers vote: losing either one blocks all changes; add a third to tolerate "
                 "one failure");
    else if (voters % 2 == 0 && voters)
        snprintf(buf, size,
                 "%u schedulers vote: they tolerate the loss of %u, the same as %u would", voters,
                 voters / 2 - 1, voters - 1);
    else if (learners)
        snprintf(buf, size,
                 "%u scheduler%s no vote yet: voters are added in pairs, because an even number "
                 "adds no fault tolerance",
                 learners, learners == 1 ? " has" : "s have");
    return buf;
}

const char *cluster_raft_role_of_node(const struct sched *s, const struct store_view *v,
                                      const char *node) {
    const struct member *m = state_member_on(&s->state, node);
    for (size_t i = 0; m && i < v->n; i++) {
        if (v->members[i].id != m->id) continue;
        if (v->leader == m->id) return "leader";
        if (!v->members[i].heard) return "silent";
        return v->members[i].role == STORE_VOTER ? "follower" : "learner";
    }
    return m ? "learner" : ""; /* in the member table, but not yet added to Raft */
}
