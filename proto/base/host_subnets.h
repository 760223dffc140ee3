// SPDX-License-Identifier: Apache-2.0
/* The private IPv4 subnets that this host already uses, which the cluster must not allocate: its addresses,
 * non-default IP routes, gateways and resolvers, excluding Orlop's own.
 * Entries within one /16 are merged, so REACH_MAX always suffices. reach_look queries the kernel and reads
 * resolv.conf; the other functions are pure. */
#ifndef ORLOP_PROTO_BASE_HOST_SUBNETS_H
#define ORLOP_PROTO_BASE_HOST_SUBNETS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "err.h"

enum { REACH_MAX = 256 + 64 + 16 + 2 + 1, REACH_BY_MAX = 20 };

struct reach {
    uint32_t subnet, prefix_len; /* host byte order */
    char by[REACH_BY_MAX];       /* a device, or "resolv.conf" */
};
struct reaches {
    struct reach v[REACH_MAX]; /* sorted and non-overlapping */
    size_t n;
};

/* The private ranges, in Orlop's order of preference. */
enum { REACH_RANGES = 5 };
extern const struct reach_range { uint32_t subnet, prefix_len; } reach_ranges[REACH_RANGES];

bool reach_meets(const struct reach *r, uint32_t subnet, uint32_t prefix_len);
/* Ignores addresses outside the private ranges. */
void reach_add(struct reaches *l, uint32_t subnet, uint32_t prefix_len, const char *by);

must_use int reach_look(struct reaches *ret, struct err *err);

#endif
