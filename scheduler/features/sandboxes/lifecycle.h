// SPDX-License-Identifier: Apache-2.0
/* Decides the next step of a sandbox that needs no client. No I/O. */
#ifndef ORLOP_SCHEDULER_FEATURES_SANDBOXES_LIFECYCLE_H
#define ORLOP_SCHEDULER_FEATURES_SANDBOXES_LIFECYCLE_H

#include "run.h"

enum lifecycle_step {
    LIFECYCLE_WAIT,
    LIFECYCLE_CHANGE,     /* propose the plan's change */
    LIFECYCLE_CAPTURE,    /* take the row's snapshot, unless that is in progress */
    LIFECYCLE_FOLLOW_JOB, /* of the guest: the ready command, or a builder's steps */
};

/* What only the leader knows about the row. */
struct step_facts {
    const char *capture_error; /* why its snapshot could not be taken, or NULL */
    struct job_result {
        enum { JOB_PENDING, JOB_SUCCEEDED, JOB_FAILED } state;
        const char *error, *step; /* with JOB_FAILED */
    } job;
};

enum { LIFECYCLE_ERROR_KEPT_MS = 5000 }; /* so that a waiting request can read the error */

enum lifecycle_step lifecycle_next(struct sandbox_plan *p, const Orlop__Sandbox *m,
                                   const struct step_facts *facts);

/* The task of M if requests can reach it; NULL with the reason in WHY. -ENODATA: it will never run again. */
const struct task *lifecycle_running_task(const struct state *s, const Orlop__Sandbox *m,
                                          struct err *why);
/* Whether M will leave its draining node by itself. WHY (may be NULL) gets the obstacle. */
bool lifecycle_can_move(const struct state *s, const Orlop__Sandbox *m, struct err *why);
/* M should have been paused at its deadline, but that has failed. */
bool lifecycle_pause_is_overdue(const Orlop__Sandbox *m);

#endif
