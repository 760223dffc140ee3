// SPDX-License-Identifier: Apache-2.0
/* cli/up/life.h - stop, start, restart, kill, pause, unpause, rm: what people do with containers.
 *
 * Role     finds the containers that are meant, writes what is to become of them, and follows them
 *          until it has. Says what Docker Compose says; life_rules.h decides.
 * Thread   one.
 */
#ifndef ORLOP_CLI_LIFE_H
#define ORLOP_CLI_LIFE_H

#include "cli/args.h"
#include "cli/containers/life_rules.h"
#include "cli/link/client.h"

struct life {
    Orlop__LifeVerb verb;
    int32_t signal;
    const char *timeout; /* -t SECONDS; NULL: as the service says */
    bool detach;
    enum life_wait wait;
    uint32_t wait_timeout_s;
    const char *nothing; /* said when no container is concerned; NULL: nothing is */
    /* Asked before anything is written, with the containers that are concerned. False: leave it. */
    bool (*confirm)(const struct life *l, const struct strv *names);
    bool force;          /* rm: no question, and containers that are named are killed first */
    bool stop;           /* rm: stop them first */
    bool whole;          /* also what the Compose file does not have */
    bool before_removal; /* down: skip blocked containers; the removal may not need their node */
    bool no_deps;        /* restart: without those that depends_on takes along */
};

/* -t SECONDS; "-1" and NULL: as long as it takes. 0 or EXIT_USAGE. */
must_use int life_timeout(const struct usage *u, const char *text, uint64_t *ret_ms);
/* NAMES: services or containers; none: all of the app. An exit code. */
int life_run(struct cli *cli, const struct usage *u, const struct life *l,
             const struct args *names);

#endif
