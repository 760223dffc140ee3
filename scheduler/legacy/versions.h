// SPDX-License-Identifier: Apache-2.0
/* The cause of a revision, as the old state versions recorded it. */
#ifndef ORLOP_SCHEDULER_LEGACY_VERSIONS_H
#define ORLOP_SCHEDULER_LEGACY_VERSIONS_H

#include "scheduler/state/compat.h"
#include "scheduler/state/release/app_history.h"

static inline enum spec_cause legacy_cause(const struct app *a, const Orlop__AppApplyRequest *r) {
    return a->state->rules < RULES_ACCEPTED ? SPEC_DEPLOY : app_history_cause(a, r);
}

#endif
