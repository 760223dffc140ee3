// SPDX-License-Identifier: Apache-2.0
/* The anchor (supervisor), the service's main process. It starts, adopts and restarts the keeper, proxy, scheduler,
 * agent and optional HTTP process. While the keeper is down, it keeps container output open and reaps containers
 * (reap.h). It reads only fixed-size records, on one thread.
 * SIGTERM and SIGINT stop everything except the keeper and containers. SIGUSR1 makes the agent stop all containers,
 * and then stops everything. */
#ifndef ORLOP_KEEPER_ANCHOR_H
#define ORLOP_KEEPER_ANCHOR_H

#include "proto/base/err.h"

struct anchor_config {
    const char *state, *run; /* NULL: environment, defaults */
    const char *orlop;       /* executable of scheduler and agent; NULL: neither is started */
    bool no_scheduler, no_agent, no_proxy;
    bool http;          /* serve the Docker API */
    char **keeper_argv; /* how to start the keeper */
};
must_use int anchor_main(const struct anchor_config *cfg);

#endif
