// SPDX-License-Identifier: Apache-2.0
/* The chat messages about incidents. Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_WEBHOOKS_INCIDENT_TEXT_H
#define ORLOP_SCHEDULER_FEATURES_WEBHOOKS_INCIDENT_TEXT_H

#include "incidents.h"
#include "proto/base/buf.h"

enum { INCIDENT_LISTED_MAX = 12 };

/* The problems of an incident that a message may name. */
struct incident_members {
    const Orlop__Problem *root;                           /* NULL: resolved, or hidden */
    const Orlop__Problem *followers[INCIDENT_LISTED_MAX]; /* the most urgent ones, in that order */
    size_t n_followers;                                   /* including the unlisted ones */
    bool has_critical_follower, has_blocked_failover;
};

void incident_members_add_follower(struct incident_members *all, const Orlop__Problem *m);
/* The problem.opened event of M. Its strings are borrowed or in A; check A->exhausted. */
Orlop__Event incident_problem_event(struct arena *a, const Orlop__Problem *m);
/* Describes the change from the phase BEFORE to NOW->phase, in at most PAYLOAD_TEXT_MAX bytes. */
void incident_write_message(struct buf *b, struct arena *a, enum incident_phase before,
                            const Orlop__ChatIncident *now, const struct incident_members *members);

#endif
