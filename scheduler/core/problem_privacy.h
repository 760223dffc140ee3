// SPDX-License-Identifier: Apache-2.0
/* What a tenant may read of its own problems. */
#ifndef ORLOP_SCHEDULER_CORE_PROBLEM_PRIVACY_H
#define ORLOP_SCHEDULER_CORE_PROBLEM_PRIVACY_H

#include "problems.pb-c.h"
#include "proto/base/str.h"

/* Whether M's cause is hidden from its tenant. Only causes with a "service." code belong to the tenant. */
static inline bool problem_cause_is_private(const Orlop__Problem *m) {
    return *m->tenant && *m->cause && !str_starts(m->cause, "service.");
}

#endif
