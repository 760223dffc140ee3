// SPDX-License-Identifier: Apache-2.0
/* The part of `orlop recover --failover` that concerns standbys. Functions print errors and return an exit code. */
#ifndef ORLOP_CLI_COMMANDS_CLUSTER_RECOVER_STANDBYS_H
#define ORLOP_CLI_COMMANDS_CLUSTER_RECOVER_STANDBYS_H

#include "cli/client/client.h"
#include "problems.pb-c.h"
#include "proto/base/str.h"

/* The standbys whose primary is on a lost node. */
struct lost_primaries {
    bool has_leader;
    bool unknown; /* the scheduler cannot list them before it has a leader */
    Orlop__StandbyStatus **v;
    size_t n;
};

/* *RET is allocated in A. */
must_use int lost_primaries_fetch(struct client *c, const struct strv *lost, struct arena *a,
                                  struct lost_primaries *ret);
/* Prints the age of each copy. */
void lost_primaries_print(const struct lost_primaries *l);
/* Whether SHOWN has every service of NOW, and a copy for each that has one now. */
bool lost_primaries_were_shown(const struct lost_primaries *now,
                               const struct lost_primaries *shown);
/* Starts each service from its copy, and waits until they run. One that fails does not hold up the others. */
must_use int lost_primaries_fail_over(struct client *c, const struct lost_primaries *l,
                                      uint32_t timeout_s);

#endif
