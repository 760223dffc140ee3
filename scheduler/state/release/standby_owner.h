// SPDX-License-Identifier: Apache-2.0
/* Which definition of a service has its x-orlop.standby. Pure. */
#ifndef ORLOP_SCHEDULER_STATE_RELEASE_STANDBY_OWNER_H
#define ORLOP_SCHEDULER_STATE_RELEASE_STANDBY_OWNER_H

#include "release.h"
#include "scheduler/state/rules.h"

/* NULL: SVC has no standby. A standby begins with the containers that need its lease, but ends only on acceptance. */
static inline const struct spec_service *standby_owner_def(const struct service *svc) {
    if (svc->oneoff ||
        !(state_spec_of(svc)->has_standby || release_accepted_spec_of(svc)->has_standby))
        return NULL;
    const struct spec_service *def = rule_wanted(svc);
    if (def && !def->def->standby) def = state_def_in(release_accepted_spec_of(svc), svc);
    return def && def->def->standby ? def : NULL;
}

#endif
