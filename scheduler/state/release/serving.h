// SPDX-License-Identifier: Apache-2.0
/* Which revision and commit of an app serve. Every list, page and message reads them here. Pure; event loop only. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_SERVING_H
#define ORLOP_SCHEDULER_STATE_RELEASE_SERVING_H

#include "scheduler/state/state.h"

struct serving {
    const struct spec *revision; /* NULL: none has worked */
    const Orlop__Commit
        *commit; /* NULL: it was deployed by hand, or has parts of several commits */
};

/* A may be NULL. */
struct serving serving_of(const struct app *a);
/* The commit that defines the revision P, also if scaling or a rollback has written it; or NULL. */
const Orlop__Commit *serving_commit_of(const struct app *a, const struct spec *p);

#endif
