// SPDX-License-Identifier: Apache-2.0
/* Turns a rollback request into the manifest that the leader deploys. Pure, and not part of apply, so its rules need no
 * state version. rollback.c chooses the target, and compose.c builds the manifest. */
#ifndef ORLOP_SCHEDULER_STATE_ROLLBACK_ROLLBACK_H
#define ORLOP_SCHEDULER_STATE_ROLLBACK_ROLLBACK_H

#include "history.pb-c.h"
#include "proto/model/consequence.h"
#include "scheduler/state/state.h"

struct rollback {
    Orlop__App *manifest;         /* a deep copy, which the caller may edit */
    Orlop__AppRollbackPlan plan;  /* only its revisions, services and images */
    struct consequences notes;    /* about what does not go back */
    Orlop__AppApplyRequest apply; /* deploys the manifest; borrows from the request */
    bool is_under_way;            /* the manifest is that of a rollback that is still rolling out */
};

/* RET is allocated in ARENA. -ENOENT: no such app, revision or service, or nothing to roll back. -EBUSY, -EINVAL, -ENOMEM. */
must_use int rollback_prepare(const struct state *s, const Orlop__AppRollbackRequest *request,
                              struct arena *arena, struct rollback *ret, struct err *why);

#endif
