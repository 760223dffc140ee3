// SPDX-License-Identifier: Apache-2.0
/* The candidate release, and the functions that change an app's releases. Private to the rollout. They change no
 * service; apply/apply_release.c and apply/apply_decision.c do that. All errors are -ENOMEM. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_CANDIDATE_H
#define ORLOP_SCHEDULER_STATE_RELEASE_CANDIDATE_H

#include "scheduler/state/state.h"

struct candidate {
    struct spec *manifest; /* the newest revision */
    bool failed;           /* it is dropped as soon as none of its services is changing data */
};

/* Makes the newest revision of A its candidate, in place of any other. */
must_use int candidate_begin(struct app *a);
/* Removes any candidate, and ends the trials of its services. */
void candidate_end(struct app *a);

/* P is the newest revision of A, or a variant. */
void candidate_set_accepted(struct app *a, struct spec *p);
/* Stores P, a manifest that the scheduler has composed, for as long as something refers to it. */
must_use int candidate_add_variant(struct app *a, struct spec *p);

#endif
