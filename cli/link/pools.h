// SPDX-License-Identifier: Apache-2.0
/* cli/link/pools.h - `--pool` and `--vip-pool` of `orlop dev` and `orlop init`; what a new machine meets there.
 *
 * Thread   one. Functions that return int: 0 or an exit code, the reason printed.
 * See      proto/pools.h
 */
#ifndef ORLOP_CLI_POOLS_H
#define ORLOP_CLI_POOLS_H

#include "cli/args.h"
#include "client.h"
#include "proto/pools.h"

struct pools_wish {
    const char *networks, *vips; /* NULL: as it is */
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

/* Do the words mean anything? EXIT_USAGE. */
must_use int pools_check_wish(const struct pools_wish *w, const struct usage *u);
/* Tell the scheduler. Nothing is asked where nothing is wished. */
must_use int pools_set(struct client *c, const struct pools_wish *w);
must_use int pools_set_here(struct cli *cli, const struct pools_wish *w);

/* As this machine's agent has noted them; false: it has not. */
bool pools_read_noted(const struct paths *p, struct pools *ret);

/* Sentences to stderr: what this machine reaches where P are. */
void pools_warn(const struct pools *p);

#endif
