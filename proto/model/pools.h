// SPDX-License-Identifier: Apache-2.0
/* The cluster's address pools, for networks without a subnet and for service virtual IPs.
 * They come from `--pool` and `--vip-pool`, or the first scheduler picks ranges that its host does not use
 * (proto/base/host_subnets.h). They are replicated; older state uses POOLS_FIXED. The functions are pure. */
#ifndef ORLOP_PROTO_MODEL_POOLS_H
#define ORLOP_PROTO_MODEL_POOLS_H

#include "agent.pb-c.h"
#include "proto/base/host_subnets.h"

enum { POOLS_SUBNET_PREFIX = 22 }; /* initial size of a network */

struct pools {
    uint32_t networks, networks_len; /* 10.80.0.0/12; host byte order */
    uint32_t vips, vips_len;
    bool chosen; /* false: POOLS_FIXED, not checked against a host */
};

/* 10.80.0.0/12 and 10.96.0.0/16: also the first choice. */
#define POOLS_FIXED ((struct pools){0x0a500000, 12, 0x0a600000, 16, false})

/* Picks the first pools that overlap neither R nor the surrounding site ranges. If there are none, returns false and
 * the default. */
bool pools_choose_free_ranges(const struct host_subnets *r, struct pools *ret);

/* Parses two CIDRs. "" keeps the value in *POOLS, unless it conflicts with the other. -EINVAL. */
must_use int pools_parse(const char *networks, const char *vips, struct pools *pools,
                         struct err *err);
/* Unlike pools_parse(), accepts a network pool that has grown around the pool of virtual IPs. */
must_use int pools_check(const struct pools *p, struct err *err);
/* Widens the network pool to NETWORKS. False unless that is a valid pool that contains the current one. */
bool pools_grow(const char *networks, struct pools *pools);
/* Writes the remedy for a network pool that is nearly full. */
void pools_advise_on_growth(const struct pools *p, char *ret, size_t size);

/* Returns POOLS_FIXED if M is NULL or invalid. */
struct pools pools_from_pb(const Orlop__Pools *m);
void pools_to_pb(const struct pools *p, Orlop__Pools *m); /* converts to protobuf */
bool pools_same(const struct pools *a, const struct pools *b);

enum { POOLS_CIDR_MAX = 20, POOLS_TEXT_MAX = 256 };
const char *pools_format_cidr(uint32_t subnet, uint32_t prefix_len,
                              char buf[static POOLS_CIDR_MAX]);

/* True if a node's subnet R overlaps a pool. RET then gets a warning to follow the node's name: "reaches ...". */
bool pools_describe_overlap(const struct pools *p, const struct host_subnet *r,
                            char ret[static POOLS_TEXT_MAX]);

#endif
