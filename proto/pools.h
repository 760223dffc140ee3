// SPDX-License-Identifier: Apache-2.0
/* proto/pools.h - from where a cluster takes its own addresses: those of networks without a subnet, and the virtual
 * ones of services.
 *
 * Role     chosen once, by the first scheduler, where its machine reaches nobody; or given by people (`--pool`,
 *          `--vip-pool`). Replicated; what was stored before there was a choice has POOLS_FIXED.
 * Thread   [any]. Pure.
 * See      runtime/base/reach.h: what a machine reaches
 */
#ifndef ORLOP_PROTO_POOLS_H
#define ORLOP_PROTO_POOLS_H

#include "agent.pb-c.h"
#include "runtime/base/reach.h"

enum { POOLS_SUBNET_PREFIX = 22 }; /* of a network that has not grown */

struct pools {
    uint32_t networks, networks_len; /* 10.80.0.0/12; host byte order */
    uint32_t vips, vips_len;
    bool chosen; /* with a look at a machine; false: POOLS_FIXED */
};

/* 10.80.0.0/12 and 10.96.0.0/16: also the first choice. */
#define POOLS_FIXED ((struct pools){0x0a500000, 12, 0x0a600000, 16, false})

/* The first that no R meets, not even the site around it. False: there are none, and *ret is the first choice. */
bool pools_choose(const struct reaches *r, struct pools *ret);

/* The texts as a.b.c.d/n; "" leaves what *POOLS has, unless that is in the way. -EINVAL and a sentence. */
must_use int pools_parse(const char *networks, const char *vips, struct pools *pools,
                         struct err *err);
must_use int pools_check(const struct pools *p, struct err *err);

/* NULL, or what is not sound: POOLS_FIXED. */
struct pools pools_take(const Orlop__Pools *m);
void pools_put(const struct pools *p, Orlop__Pools *m);
bool pools_same(const struct pools *a, const struct pools *b);

enum { POOLS_CIDR_MAX = 20, POOLS_TEXT_MAX = 256 };
const char *pools_cidr(uint32_t subnet, uint32_t prefix_len, char buf[static POOLS_CIDR_MAX]);

/* Does R, of some machine, lie where the cluster has its addresses? Then a sentence without its subject: "reaches ...". */
bool pools_meet(const struct pools *p, const struct reach *r, char ret[static POOLS_TEXT_MAX]);

#endif
