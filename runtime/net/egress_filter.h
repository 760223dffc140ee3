// SPDX-License-Identifier: Apache-2.0
/* The state of the egress filter: restricted task addresses (sources), their policies, and the addresses that their
 * DNS queries have resolved. Changes accumulate as nft commands (egress_rules.h), which net.c commits with its own.
 * Use from the thread that owns struct net. */
#ifndef ORLOP_NET_EGRESS_FILTER_H
#define ORLOP_NET_EGRESS_FILTER_H

#include "net.h"
#include "netlink.h"
#include "proto/base/buf.h"
#include "proto/base/map.h"
#include "proto/model/egress.h"

enum {
    EGRESS_RESOLVED_MAX = 512, /* per source; beyond it, the one that expires first is dropped */
    EGRESS_TTL_MIN_S = 3600,   /* many programs keep an address for longer than its TTL */
    EGRESS_TTL_MAX_S = 86400,
};

struct egress_filter {
    const struct net_config *cfg;
    struct netlink *netfilter;
    struct map sources;                 /* by address */
    struct map sources6;                /* those that have an IPv6 address, by that */
    struct map policies[EGRESS_LEVELS]; /* by text */
    uint32_t last_id;
    bool adopted;            /* the previous agent's resolved addresses have been read */
    bool has_base, has_hook; /* in the kernel, once PENDING is committed */
    struct buf pending;
};

/* Borrows CFG and NETFILTER. After egress_filter_clear, F owns no memory and can be used again. */
void egress_filter_init(struct egress_filter *f, const struct net_config *cfg,
                        struct netlink *netfilter);
void egress_filter_clear(struct egress_filter *f);

/* These fail only with -ENOMEM. No restriction is lifted by the failure; retry with the whole view. */
must_use int egress_filter_apply(struct egress_filter *f, const struct net_view *view);
must_use int egress_filter_change(struct egress_filter *f, const struct net_change *change);

/* Appends the pending commands to OUT. If they are not committed, the tables must be replaced. */
void egress_filter_write_pending(struct egress_filter *f, struct buf *out);
/* Appends the commands that fill new tables. */
void egress_filter_write_all(struct egress_filter *f, struct buf *out);

/* Records that NAME resolved to ADDRESS for SOURCE. Ignored unless a rule lists NAME and ADDRESS is public. -ENOMEM. */
must_use int egress_filter_allow_dns_result(struct egress_filter *f, uint32_t source,
                                            const char *name, const struct cidr *address,
                                            uint32_t ttl_s);
void egress_filter_expire_dns_results(struct egress_filter *f, int64_t now_mono_ms);

/* Calls EACH for the sources with PACKETS denied since the last call. DESTINATION is a recent one, or "". */
typedef void (*egress_denied_cb)(void *arg, const char *task, uint64_t packets,
                                 const char *destination);
must_use int egress_filter_report_denials(struct egress_filter *f, egress_denied_cb each,
                                          void *arg);

static inline bool egress_filter_is_empty(const struct egress_filter *f) {
    return map_len(&f->sources) == 0;
}

#endif
