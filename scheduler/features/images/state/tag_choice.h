// SPDX-License-Identifier: Apache-2.0
/* Which image a deployed app gets for a tag that another app's deployment has moved (../tag_moves.h). Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_TAG_CHOICE_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_TAG_CHOICE_H

#include "scheduler/state/state.h"

/* Borrowed digests. Both are NULL if the app gets the image that the tag names. */
struct tag_choice {
    char *deployed; /* what the app runs under that name */
    char *update;   /* the result of an explicit move that the app has not deployed yet, or NULL */
};

/* MOVE (may be NULL) is from the record of the tag FULL. */
struct tag_choice tag_choice_of(const struct app *a, const char *full, const Orlop__TagMove *move);

#endif
