// SPDX-License-Identifier: Apache-2.0
/* Container lifecycle commands: stop, start, restart, kill, pause, unpause and rm. Selects containers, sends the
 * request and waits, with Docker Compose's output. lifecycle.h has the rules. */
#ifndef ORLOP_CLI_OPERATIONS_UP_LIFECYCLE_H
#define ORLOP_CLI_OPERATIONS_UP_LIFECYCLE_H

#include "cli/client/client.h"
#include "cli/core/args.h"
#include "cli/operations/containers/lifecycle.h"

struct life {
    Orlop__LifeVerb verb;
    int32_t signal;
    const char *timeout; /* -t SECONDS; NULL: stop_grace_period */
    bool detach;
    enum lifecycle_wait wait;
    uint32_t wait_timeout_s;
    const char *nothing; /* message if no container matches; may be NULL */
    /* Called with the affected containers before any change. False cancels. */
    bool (*confirm)(const struct life *l, const struct strv *names);
    bool force;          /* rm: do not prompt, and kill named containers first */
    bool stop;           /* rm: stop them first */
    bool volumes;        /* rm: delete anonymous volumes without a snapshot */
    bool whole;          /* include services that are not in the Compose file */
    bool before_removal; /* down: skip blocked containers; the removal may not need their node */
    bool no_deps;        /* restart: skip dependents */
};

/* Parses -t SECONDS; "-1" and NULL mean no limit. 0 or EXIT_USAGE. */
must_use int lifecycle_parse_timeout(const struct usage *u, const char *text, uint64_t *ret_ms);
/* Applies L to NAMES (services or containers; empty: the whole app). Returns an exit code. */
int lifecycle_run(struct cli *cli, const struct usage *u, const struct life *l,
                  const struct args *names);

#endif
