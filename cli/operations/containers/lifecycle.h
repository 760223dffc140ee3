// SPDX-License-Identifier: Apache-2.0
/* Decides, as Docker Compose does, which containers a lifecycle command (start, stop, ...) applies to and when it is
 * complete. No I/O. */
#ifndef ORLOP_CLI_OPERATIONS_CONTAINERS_LIFECYCLE_H
#define ORLOP_CLI_OPERATIONS_CONTAINERS_LIFECYCLE_H

#include "api.pb-c.h"
#include "cli/output/progress.h"

struct lifecycle_words {
    const char *doing, *done; /* "Stopping", "Stopped"; DOING is NULL if immediate */
};
const struct lifecycle_words *lifecycle_words(Orlop__LifeVerb verb);

/* True if VERB applies to T, the newest task of its container. */
bool lifecycle_command_applies(Orlop__LifeVerb verb, const Orlop__TaskInfo *t);
/* The error if VERB does not apply to T, which the user named directly (BY_NAME) or through its service. NULL:
 * nothing to report. */
const char *lifecycle_refusal_reason(Orlop__LifeVerb verb, const Orlop__TaskInfo *t, bool by_name);

enum lifecycle_wait {
    LIFECYCLE_STARTED,   /* it has run */
    LIFECYCLE_HEALTHY,   /* and its health check, if there is one, succeeds */
    LIFECYCLE_SUCCEEDED, /* and if it ends, then without an error */
    LIFECYCLE_COMPLETED, /* and it has exited, as its dependents require */
};

/* The command's progress. T is the newest task, or NULL; BEFORE was the newest when the command was sent. */
enum progress_mark lifecycle_progress(Orlop__LifeVerb verb, enum lifecycle_wait wait,
                                      const Orlop__TaskInfo *t, const char *before);

/* True if S failed because its task T cannot start, usually for lack of capacity. */
bool lifecycle_is_stuck(const Orlop__ServiceStatus *s, const Orlop__TaskInfo *t);
/* True if T is still the task BEFORE, because a restart pauses while another replica is stuck. */
bool lifecycle_is_behind_stuck_replica(const Orlop__ServiceStatus *s, const Orlop__TaskInfo *t,
                                       const char *before);
/* What blocks VERB for T, which is not done (cli/client/wait.h); "": nothing. S and T may be NULL. */
const char *lifecycle_blocker(Orlop__LifeVerb verb, const Orlop__ServiceStatus *s,
                              const Orlop__TaskInfo *t, const char *before);
/* Like lifecycle_blocker(), but also describes work that is only slow. */
const char *lifecycle_wait_reason(Orlop__LifeVerb verb, const Orlop__ServiceStatus *s,
                                  const Orlop__TaskInfo *t, const char *before);

#endif
