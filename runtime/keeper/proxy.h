// SPDX-License-Identifier: Apache-2.0
/* The userland proxy. It binds each published port, so conflicts fail at once with EADDRINUSE, and forwards host
 * loopback traffic to a random target; nftables handles the rest. It is a single-threaded process that survives
 * agent restarts. The agent sends the full port list on each change (client.h). */
#ifndef ORLOP_KEEPER_PROXY_H
#define ORLOP_KEEPER_PROXY_H

#include "proto/base/err.h"

struct proxy_config {
    const char *state, *run;
};
must_use int proxy_main(const struct proxy_config *cfg);

#endif
