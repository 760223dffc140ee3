// SPDX-License-Identifier: Apache-2.0
#include "host_subnets.h"

#include <stdio.h>
#include <string.h>

enum {
    SITE_PREFIX_LEN = 16
}; /* subnets within one /16 are merged, as they usually belong to one site */

const struct reach_range host_subnets_ranges[HOST_SUBNETS_RANGES] = {
    {0x0a000000, 8}, {0x64400000, 10}, {0xc6120000, 15}, {0xac100000, 12}, {0xc0a80000, 16}};

static uint32_t mask(uint32_t prefix_len) {
    return prefix_len ? UINT32_MAX << (32 - prefix_len) : 0;
}

static bool same_prefix(uint32_t a, uint32_t b, uint32_t prefix_len) {
    return ((a ^ b) & mask(prefix_len)) == 0;
}

static uint32_t min_u32(uint32_t a, uint32_t b) {
    return a < b ? a : b;
}

bool host_subnet_overlaps(const struct host_subnet *r, uint32_t subnet, uint32_t prefix_len) {
    return same_prefix(r->subnet, subnet, min_u32(r->prefix_len, prefix_len));
}

/* Shortens A's prefix until A contains B. */
static void widen_to_cover(struct host_subnet *a, const struct host_subnet *b) {
    a->prefix_len = min_u32(a->prefix_len, b->prefix_len);
    while (!same_prefix(a->subnet, b->subnet, a->prefix_len)) a->prefix_len--;
    a->subnet &= mask(a->prefix_len);
}

static void insert_merged(struct host_subnets *l, struct host_subnet r) {
    size_t n = 0;
    for (size_t i = 0; i < l->n; i++) {
        const struct host_subnet *other = &l->v[i];
        if (!same_prefix(other->subnet, r.subnet,
                         min_u32(SITE_PREFIX_LEN, min_u32(other->prefix_len, r.prefix_len)))) {
            l->v[n++] = *other;
            continue;
        }
        if (other->prefix_len <= r.prefix_len) memcpy(r.by, other->by, sizeof r.by);
        widen_to_cover(&r, other);
    }
    ensure(n < HOST_SUBNETS_MAX);
    for (l->n = n + 1; n > 0 && l->v[n - 1].subnet > r.subnet; n--) l->v[n] = l->v[n - 1];
    l->v[n] = r;
}

void host_subnets_add(struct host_subnets *l, uint32_t subnet, uint32_t prefix_len,
                      const char *by) {
    struct host_subnet r = {.subnet = subnet, .prefix_len = prefix_len};
    snprintf(r.by, sizeof r.by, "%s", by);
    for (size_t i = 0; i < HOST_SUBNETS_RANGES; i++) {
        const struct reach_range *range = &host_subnets_ranges[i];
        struct host_subnet part = r;
        if (!host_subnet_overlaps(&r, range->subnet, range->prefix_len)) continue;
        if (r.prefix_len < range->prefix_len) {
            part.subnet = range->subnet;
            part.prefix_len = range->prefix_len;
        }
        insert_merged(l, part);
    }
}
