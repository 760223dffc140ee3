// SPDX-License-Identifier: Apache-2.0
/* Which image a deployed app gets for a tag that another app's deployment has moved (../tag_moves.h). Pure. */
#ifndef ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_TAG_CHOICE_H
#define ORLOP_SCHEDULER_FEATURES_IMAGES_STATE_TAG_CHOICE_H

#include "scheduler/state/state.h"

/* Borrowed digests. Both are NULL if the app gets the image that the tag names. */
struct tag_choice {
    const char *deployed; /* what the app runs under that name */
    const char
        *update; /* the result of an explicit move that the app has not deployed yet, or NULL */
};

/* MOVE (may be NULL) is from the record of the tag FULL. */
struct tag_choice tag_choice_of(const struct app *a, const char *full, const Orlop__TagMove *move);

/* Whether A has received another image as FULL since MOVE gave DIGEST its name. That happens if a promotion or another
 * user deployed it, because builds with and without root have separate names. */
bool tag_choice_is_outdated(const struct app *a, const char *full, const char *digest,
                            const Orlop__TagMove *move);

#endif
