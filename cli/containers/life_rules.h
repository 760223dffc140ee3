// SPDX-License-Identifier: Apache-2.0
/* cli/containers/life_rules.h - which containers a verb of their life is for, and when it has done its work.
 *
 * Role     the answers of Docker Compose to these questions. Pure.
 * Thread   any.
 */
#ifndef ORLOP_CLI_LIFE_RULES_H
#define ORLOP_CLI_LIFE_RULES_H

#include "api.pb-c.h"
#include "cli/screen/progress.h"

struct life_words {
    const char *doing, *done; /* "Stopping", "Stopped"; doing is NULL: it takes no time */
};
const struct life_words *life_words(Orlop__LifeVerb verb);

/* T, the newest task of its container, is to be acted on. */
bool life_concerns(Orlop__LifeVerb verb, const Orlop__TaskInfo *t);
/* Why not, when somebody has asked for this very container (BY_NAME) or for its service. NULL: that
 * is as it should be, nothing is said. */
const char *life_refusal(Orlop__LifeVerb verb, const Orlop__TaskInfo *t, bool by_name);

enum life_wait {
    LIFE_STARTED,   /* it has run */
    LIFE_HEALTHY,   /* and its health check, if there is one, succeeds */
    LIFE_SUCCEEDED, /* and if it ends, then without an error */
    LIFE_COMPLETED, /* and it has ended: others wait for that */
};

/* How far it is: T is the newest task now (NULL: there is none), BEFORE the one when it was asked
 * for. */
enum progress_mark life_look(Orlop__LifeVerb verb, enum life_wait wait, const Orlop__TaskInfo *t,
                             const char *before);

/* S has failed because T, one of its tasks, cannot begin: as a rule no node has room for it. */
bool life_is_stuck(const Orlop__ServiceStatus *s, const Orlop__TaskInfo *t);
/* T still runs as BEFORE a restart of it, which takes no more away from a service that has one which is stuck. */
bool life_is_held_back(const Orlop__ServiceStatus *s, const Orlop__TaskInfo *t, const char *before);
/* What blocks VERB for T, which is not done (cli/link/wait.h); "": nothing. S and T may be NULL. */
const char *life_blocker(Orlop__LifeVerb verb, const Orlop__ServiceStatus *s,
                         const Orlop__TaskInfo *t, const char *before);

#endif
