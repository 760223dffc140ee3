// SPDX-License-Identifier: Apache-2.0
/* The manifest that an app runs while it has a candidate: the candidate's containers, with the routes, jobs, replica
 * counts and policies of the accepted release, and the services that only that has. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_INTERIM_H
#define ORLOP_SCHEDULER_STATE_RELEASE_INTERIM_H

#include "scheduler/state/state.h"

enum interim_scope {
    INTERIM_KEEP_ALL,
    INTERIM_KEEP_JOBS, /* if both releases cannot exist together */
    INTERIM_OMIT_JOBS, /* if not even the accepted jobs fit the candidate */
};

/* TRIALS has an entry for each service of REQUESTED. RET is shallow, in ARENA, and not validated. -ENOMEM. */
must_use int interim_manifest(const struct spec *accepted, const struct spec *requested,
                              const enum trial *trials, enum interim_scope scope,
                              struct arena *arena, Orlop__App *ret);

/* Whether the service DEF of AFTER needs something that the service WAS of BEFORE has for itself. */
bool interim_displaces(const struct spec *before, const Orlop__Service *was,
                       const struct spec *after, const Orlop__Service *def);

/* T's definition with the routes that its release has requested, so that its node can watch the right ports. */
const Orlop__Service *interim_requested_def(const struct task *t);
/* Whether T has PORT only for a route that its release removes, so that it need not listen there. */
bool interim_drops_port(const struct task *t, uint32_t port);

#endif
