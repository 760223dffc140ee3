// SPDX-License-Identifier: Apache-2.0
/* The state versions in which the old release rules changed. */
#ifndef ORLOP_SCHEDULER_LEGACY_VERSIONS_H
#define ORLOP_SCHEDULER_LEGACY_VERSIONS_H

#include "scheduler/state/compat.h"
#include "scheduler/state/release/app_history.h"

enum {
    RULES_FIRST_IS_TRIED = 5,  /* without update_config, the first replica is monitored longer */
    RULES_KEPT_GOES_ON = 7,    /* a task that outlived its replacement leaves a node that is down */
    RULES_MOVE_CALLED_OFF = 7, /* cancelling a move ends the unplaced replacement */
    RULES_STARTS_ARE_PAST = 7, /* a start time is never later than its report */
    RULES_LAST_GOOD = 8,       /* replacements use the last revision that passed its gates */
    RULES_ACCEPTED = 9,        /* only a rollout runs a release that is not accepted */
};

static inline enum spec_cause legacy_cause(const struct app *a, const Orlop__AppApplyRequest *r) {
    return a->state->rules < RULES_ACCEPTED ? SPEC_DEPLOY : app_history_cause(a, r);
}

#endif
