// SPDX-License-Identifier: Apache-2.0
#include "pools.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/str.h"
#include "value.h"

enum {
    SITE = 16, /* a host at 10.84.1.5 may have neighbours anywhere in 10.84.0.0/16 */
    NETWORKS_MOST = 12,
    NETWORKS_LEAST = 16, /* 64 networks */
    VIPS = 16,
};

const char *pools_format_cidr(uint32_t subnet, uint32_t prefix_len,
                              char buf[static POOLS_CIDR_MAX]) {
    char ip[STR_IPV4_MAX];
    snprintf(buf, POOLS_CIDR_MAX, "%s/%u", str_from_ipv4(subnet, ip), prefix_len & 63);
    return buf;
}

bool pools_same(const struct pools *a, const struct pools *b) {
    return a->networks == b->networks && a->networks_len == b->networks_len && a->vips == b->vips &&
           a->vips_len == b->vips_len && a->chosen == b->chosen;
}

/* --- automatic selection ---------------------------------------------------------------------- */

struct block {
    uint32_t subnet, prefix_len;
};

static bool is_free(const struct host_subnets *r, const struct block *but, uint32_t subnet,
                    uint32_t prefix_len) {
    if (but && value_subnets_overlap(but->subnet, but->prefix_len, subnet, prefix_len))
        return false;
    for (size_t i = 0; i < r->n; i++) {
        uint32_t len = r->v[i].prefix_len < SITE ? r->v[i].prefix_len : SITE;
        if (value_subnets_overlap(r->v[i].subnet, len, subnet, prefix_len)) return false;
    }
    return true;
}

/* Finds a free block of PREFIX_LEN: FIRST if possible, or else one in the private ranges. */
static bool find_free_block(const struct host_subnets *r, const struct block *but, uint32_t first,
                            uint32_t prefix_len, struct block *ret) {
    *ret = (struct block){first, prefix_len};
    if (is_free(r, but, first, prefix_len)) return true;
    for (size_t i = 0; i < HOST_SUBNETS_RANGES; i++) {
        const struct reach_range *range = &host_subnets_ranges[i];
        if (range->prefix_len > prefix_len) continue;
        for (uint32_t k = 0; k < 1u << (prefix_len - range->prefix_len); k++) {
            ret->subnet = range->subnet + (k << (32 - prefix_len));
            if (is_free(r, but, ret->subnet, prefix_len)) return true;
        }
    }
    return false;
}

bool pools_choose_free_ranges(const struct host_subnets *r, struct pools *ret) {
    struct block networks, vips;
    *ret = POOLS_FIXED;
    ret->chosen = true;
    for (uint32_t len = NETWORKS_MOST; len <= NETWORKS_LEAST; len++) {
        if (!find_free_block(r, NULL, POOLS_FIXED.networks, len, &networks) ||
            !find_free_block(r, &networks, POOLS_FIXED.vips, VIPS, &vips))
            continue;
        *ret = (struct pools){networks.subnet, len, vips.subnet, VIPS, true};
        return true;
    }
    return false;
}

/* --- parsing and validation ------------------------------------------------------------------- */

static bool is_private(uint32_t subnet, uint32_t prefix_len) {
    for (size_t i = 0; i < HOST_SUBNETS_RANGES; i++)
        if (prefix_len >= host_subnets_ranges[i].prefix_len &&
            value_subnets_overlap(subnet, prefix_len, host_subnets_ranges[i].subnet,
                                  host_subnets_ranges[i].prefix_len))
            return true;
    return false;
}

static int check_subnet(const char *what, uint32_t subnet, uint32_t prefix_len, uint32_t least,
                        uint32_t most, struct err *err) {
    char text[POOLS_CIDR_MAX];
    pools_format_cidr(subnet, prefix_len, text);
    if (prefix_len < least || prefix_len > most || (subnet & (UINT32_MAX >> prefix_len)) != 0)
        return err_say(err, -EINVAL,
                       "%s: %s must have a prefix length of %u to %u, and no host bits", what, text,
                       least, most);
    if (is_private(subnet, prefix_len)) return 0;
    return err_say(err, -EINVAL,
                   "%s: %s is not in a private range (10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16, "
                   "100.64.0.0/10, 198.18.0.0/15)",
                   what, text);
}

static int check_no_overlap(const struct pools *p, struct err *err) {
    char a[POOLS_CIDR_MAX], b[POOLS_CIDR_MAX];
    if (!value_subnets_overlap(p->networks, p->networks_len, p->vips, p->vips_len)) return 0;
    return err_say(err, -EINVAL, "the pools overlap: %s of networks, %s of virtual addresses",
                   pools_format_cidr(p->networks, p->networks_len, a),
                   pools_format_cidr(p->vips, p->vips_len, b));
}

int pools_check(const struct pools *p, struct err *err) {
    int r = check_subnet("the pool of networks", p->networks, p->networks_len, 8, 20, err);
    if (!r) r = check_subnet("the pool of virtual addresses", p->vips, p->vips_len, 8, 24, err);
    const bool may_contain_vips = p->networks_len < p->vips_len;
    return r < 0 || may_contain_vips ? r : check_no_overlap(p, err);
}

bool pools_grow(const char *networks, struct pools *pools) {
    struct pools p = *pools;
    if (str_to_cidr4(networks, &p.networks, &p.networks_len) < 0 || pools_check(&p, NULL) < 0)
        return false;
    if (p.networks_len > pools->networks_len ||
        !value_subnets_overlap(p.networks, p.networks_len, pools->networks, pools->networks_len))
        return false;

    p.chosen = true;
    *pools = p;
    return true;
}

void pools_advise_on_growth(const struct pools *p, char *ret, size_t size) {
    char cidr[POOLS_CIDR_MAX];
    for (uint32_t bits = 2; bits > 0; bits--) { /* four times as large, or else twice */
        struct pools larger = *p;
        larger.networks_len -= bits;
        larger.networks &= UINT32_MAX << (32 - larger.networks_len);
        if (pools_check(&larger, NULL) < 0) continue;
        pools_format_cidr(larger.networks, larger.networks_len, cidr);
        snprintf(ret, size, "if containers need no other host in %s, run `orlop network pool %s`",
                 cidr, cidr);
        return;
    }
    snprintf(ret, size, "remove networks, or give new ones a `subnet` outside the pool");
}

/* If the address pools overlap, moves the one that the user did not specify. */
static void move_default_pool_on_overlap(const char *networks, const char *vips, struct pools *p) {
    static const struct host_subnets nobody;
    struct block a = {p->networks, p->networks_len}, b = {p->vips, p->vips_len}, other;
    if (!value_subnets_overlap(a.subnet, a.prefix_len, b.subnet, b.prefix_len)) return;
    if (!*vips && find_free_block(&nobody, &a, POOLS_FIXED.vips, VIPS, &other))
        p->vips = other.subnet;
    if (!*vips) p->vips_len = VIPS;
    if (!*networks && find_free_block(&nobody, &b, POOLS_FIXED.networks, NETWORKS_MOST, &other))
        p->networks = other.subnet;
    if (!*networks) p->networks_len = NETWORKS_MOST;
}

static int explain_invalid_range(const char *text, struct err *err) {
    char address[STR_IPV4_MAX] = "", range[POOLS_CIDR_MAX];
    uint32_t first, len;
    const char *slash = strchr(text, '/');
    if (slash && (size_t) (slash - text) < sizeof address)
        memcpy(address, text, (size_t) (slash - text));
    if (!slash || str_to_ipv4(address, &first) < 0 || str_to_u32(slash + 1, 32, &len) < 0)
        return err_say(err, -EINVAL,
                       "\"%.80s\" is not an IPv4 range in CIDR notation, such as 10.64.0.0/10",
                       text);

    first &= len ? UINT32_MAX << (32 - len) : 0;
    return err_say(err, -EINVAL, "%.80s has host bits set; the range that contains it is %s", text,
                   pools_format_cidr(first, len, range));
}

int pools_parse(const char *networks, const char *vips, struct pools *pools, struct err *err) {
    struct pools p = *pools;
    const char *const texts[] = {networks, vips};
    uint32_t *const to[][2] = {{&p.networks, &p.networks_len}, {&p.vips, &p.vips_len}};
    for (int i = 0; i < 2; i++)
        if (*texts[i] && str_to_cidr4(texts[i], to[i][0], to[i][1]) < 0)
            return explain_invalid_range(texts[i], err);
    move_default_pool_on_overlap(networks, vips, &p);
    int r = pools_check(&p, err);
    if (!r) r = check_no_overlap(&p, err);
    if (r < 0) return r;
    p.chosen = true;
    *pools = p;
    return 0;
}

struct pools pools_from_pb(const Orlop__Pools *m) {
    if (!m) return POOLS_FIXED;
    struct pools p = {m->networks, m->networks_len, m->vips, m->vips_len, true};
    return pools_check(&p, NULL) == 0 ? p : POOLS_FIXED;
}

void pools_to_pb(const struct pools *p, Orlop__Pools *m) {
    orlop__pools__init(m);
    m->networks = p->networks;
    m->networks_len = p->networks_len;
    m->vips = p->vips;
    m->vips_len = p->vips_len;
}

/* --- messages --------------------------------------------------------------------------------- */

bool pools_describe_overlap(const struct pools *p, const struct host_subnet *r,
                            char ret[static POOLS_TEXT_MAX]) {
    char there[POOLS_CIDR_MAX], here[POOLS_CIDR_MAX];
    bool networks = host_subnet_overlaps(r, p->networks, p->networks_len);
    if (!networks && !host_subnet_overlaps(r, p->vips, p->vips_len)) return false;
    snprintf(ret, POOLS_TEXT_MAX,
             "reaches %s via %s, which overlaps the cluster's %s (%s): containers may be unable to "
             "reach hosts there",
             pools_format_cidr(r->subnet, r->prefix_len, there), r->by,
             networks ? "network pool" : "virtual IP pool",
             networks ? pools_format_cidr(p->networks, p->networks_len, here)
                      : pools_format_cidr(p->vips, p->vips_len, here));
    return true;
}
