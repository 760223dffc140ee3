// SPDX-License-Identifier: Apache-2.0
/* Conditions under which only some connections of a ready service fail. `orlop why` and the list of problems both
 * read them here, so they agree on which ones are problems. Loop thread only. */
#ifndef ORLOP_SCHEDULER_PROBLEMS_NETWORK_FAULTS_H
#define ORLOP_SCHEDULER_PROBLEMS_NETWORK_FAULTS_H

#include "derive.h"

struct network_fault {
    bool is_note;           /* no client is known to fail */
    struct finding finding; /* unless it is a note */
    char text[512];
};

/* Iterates over the faults of SVC, at most one of each kind. *AT starts at 0. AGENTS may be NULL. */
bool network_faults_next(const struct agents *agents, const struct service *svc, size_t *at,
                         struct network_fault *ret);

#endif
