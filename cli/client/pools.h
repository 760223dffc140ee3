// SPDX-License-Identifier: Apache-2.0
/* The address pool options of `orlop dev` and `orlop init` (see proto/model/pools.h). Functions that return int print
 * errors and return an exit code. */
#ifndef ORLOP_CLI_CLIENT_POOLS_H
#define ORLOP_CLI_CLIENT_POOLS_H

#include "cli/core/args.h"
#include "client.h"
#include "proto/model/pools.h"

struct pools_options {
    const char *networks, *vips; /* NULL: unchanged */
};

#define POOLS_OPTIONS(wish)                                                                        \
    {0,                                                                                            \
     "pool",                                                                                       \
     "CIDR",                                                                                       \
     OPT_TEXT,                                                                                     \
     &(wish).networks,                                                                             \
     "address pool for networks without a `subnet` (default: automatic)"},                         \
    {                                                                                              \
        0, "vip-pool", "CIDR", OPT_TEXT, &(wish).vips,                                             \
            "address pool for the virtual IPs of services"                                         \
    }

/* Validates the options. 0 or EXIT_USAGE. */
must_use int pools_check_options(const struct pools_options *w, const struct usage *u);
/* Sends the pools to the scheduler, if any were given. */
must_use int pools_set(struct client *c, const struct pools_options *w);
must_use int pools_connect_and_set(struct cli *cli, const struct pools_options *w);

/* Reads the pools that the local agent recorded; false if there are none. */
bool pools_read_saved(const struct paths *p, struct pools *ret);

/* Warns if P overlaps networks that this host can reach. */
void pools_warn_of_host_overlap(const struct pools *p);

#endif
