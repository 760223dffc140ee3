// SPDX-License-Identifier: Apache-2.0
/* The private IPv4 subnets that this host already uses, which the cluster must not allocate: its addresses,
 * non-default IP routes, gateways and resolvers, excluding Orlop's own.
 * Entries within one /16 are merged, so HOST_SUBNETS_MAX always suffices. host_subnets_scan queries the kernel and reads
 * resolv.conf; the other functions are pure. */
#ifndef ORLOP_PROTO_BASE_HOST_SUBNETS_H
#define ORLOP_PROTO_BASE_HOST_SUBNETS_H

#include <stddef.h>
#include <stdint.h>

#include "err.h"

enum { HOST_SUBNETS_MAX = 256 + 64 + 16 + 2 + 1, HOST_SUBNETS_BY_MAX = 20 };

struct host_subnet {
    uint32_t subnet, prefix_len;  /* host byte order */
    char by[HOST_SUBNETS_BY_MAX]; /* where it was found: an interface, or "resolv.conf" */
};
struct host_subnets {
    struct host_subnet v[HOST_SUBNETS_MAX]; /* sorted and non-overlapping */
    size_t n;
};

/* The private ranges, in Orlop's order of preference. */
enum { HOST_SUBNETS_RANGES = 5 };
extern const struct reach_range {
    uint32_t subnet, prefix_len;
} host_subnets_ranges[HOST_SUBNETS_RANGES];

bool host_subnet_overlaps(const struct host_subnet *r, uint32_t subnet, uint32_t prefix_len);
/* Ignores addresses outside the private ranges. */
void host_subnets_add(struct host_subnets *l, uint32_t subnet, uint32_t prefix_len, const char *by);

must_use int host_subnets_scan(struct host_subnets *ret, struct err *err);

#endif
