// SPDX-License-Identifier: Apache-2.0
#include "ct_quota.h"

#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nf_conntrack_tcp.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"

/* The nftables counts restart when the rules are replaced, so a tenant can exceed its connection
 * limit without abuse. Eviction therefore starts at SHARES times the limit. */
enum { SHARES = 2, BUCKET_KEY_MAX = 32 };

struct subnet {
    uint32_t first, last, gateway;
    uint32_t owner, most; /* MOST is 0 if there is no limit */
};

struct tally {
    struct subnet *subnets; /* by address */
    size_t n;
    struct map *seen; /* bucket -> number of entries */
};

static int by_first_address(const void *a, const void *b) {
    const struct subnet *x = a, *y = b;
    return (x->first > y->first) - (x->first < y->first);
}

static int by_address(const void *address, const void *subnet) {
    const uint32_t *a = address;
    const struct subnet *s = subnet;
    return (*a > s->last) - (*a < s->first);
}

static int list_subnets(struct tally *t, const struct net__state *s) {
    t->subnets = mem_array(s->n_networks + 1, sizeof *t->subnets);
    if (!t->subnets) return -ENOMEM;
    for (size_t i = 0, k = 0; i < s->n_networks; i++) { /* both arrays are sorted by ID */
        const struct net__network *n = &s->networks[i];
        while (k < s->n_shares && s->shares[k].network < n->id) k++;
        if (n->refused) continue;
        struct subnet *new = &t->subnets[t->n++];
        *new = (struct subnet){.first = n->subnet,
                               .last = n->subnet | UINT32_MAX >> n->prefix_len,
                               .gateway = n->gateway};
        if (k == s->n_shares || s->shares[k].network != n->id) continue;
        uint64_t most = (uint64_t) s->shares[k].each * NET__SHARE_PARTS * SHARES;
        new->owner = s->shares[k].owner;
        new->most = most < UINT32_MAX ? (uint32_t) most : UINT32_MAX;
    }
    qsort(t->subnets, t->n, sizeof *t->subnets, by_first_address);
    return 0;
}

static const struct subnet *subnet_of(const struct tally *t, uint32_t address) {
    return bsearch(&address, t->subnets, t->n, sizeof *t->subnets, by_address);
}

/* Writes E's bucket key and returns the bucket's limit, or 0 for none. Closed connections and each
 * external client have their own buckets, so no client can evict another's connections. The host's
 * TCP connections are exempt, because they end with its sockets. */
static uint32_t quota_bucket_and_limit(const struct tally *t, const struct conntrack_entry *e,
                                       char ret[static BUCKET_KEY_MAX]) {
    const struct subnet *from = subnet_of(t, e->source);
    const struct subnet *s = from ? from : subnet_of(t, e->reply_source);
    if (!s) return 0;
    bool ended = e->tcp_state == TCP_CONNTRACK_TIME_WAIT || e->tcp_state == TCP_CONNTRACK_CLOSE;
    bool of_host = e->source == s->gateway;
    if (of_host && !ended && e->protocol == IPPROTO_TCP) return 0;
    if (ended)
        snprintf(ret, BUCKET_KEY_MAX, "%x ended", s->owner);
    else
        snprintf(ret, BUCKET_KEY_MAX, "%x %s %x", s->owner, of_host ? "host" : "open",
                 from ? 0 : e->source);
    return s->most;
}

/* Skips unassured entries: the kernel evicts them when the table is full, and their source may be
 * forged. */
static bool count_and_check_over_quota(const void *arg, const struct conntrack_entry *e) {
    const struct tally *t = arg;
    char bucket[BUCKET_KEY_MAX];
    uint32_t most = e->status & IPS_ASSURED ? quota_bucket_and_limit(t, e, bucket) : 0;
    if (!most) return false;
    uintptr_t seen = (uintptr_t) map_get(t->seen, bucket);
    if (seen >= most) return true;
    (void) map_set(t->seen, bucket, (void *) (seen + 1)); /* not counted if out of memory */
    return false;
}

static void evict_excess(struct conntrack *c, const struct net__state *s) {
    struct map seen = {0};
    struct tally t = {.seen = &seen};
    int r = list_subnets(&t, s);
    if (r == 0) r = conntrack_forget(c, count_and_check_over_quota, &t, NULL);
    if (r < 0) log_debug("net.forget", "what=excess err=\"%s\"", err_text(r));
    if (r > 0)
        log_warn("net.excess", "forgotten=%d what=\"connections beyond their tenant's share\"", r);
    map_fini(&seen);
    mem_free(t.subnets);
}

int64_t ct_quota_deadline_ms(const struct ct_quota *x, const struct net__state *s) {
    return s->n_shares ? x->after_mono_ms : -1;
}

void ct_quota_evict_if_table_fills(struct ct_quota *x, struct conntrack *c,
                                   const struct net__state *s) {
    if (!s->n_shares || clock_mono_ms() < x->after_mono_ms) return;
    uint32_t size = conntrack_size(), count = conntrack_count();
    if (count < x->fewest) x->fewest = count;
    if (size && count >= ((uint64_t) x->fewest + size) / 2) {
        evict_excess(c, s);
        x->fewest = conntrack_count();
    }
    x->after_mono_ms = clock_mono_ms() + CT_QUOTA_POLL_MS;
}
