// SPDX-License-Identifier: Apache-2.0
/* Renders the egress filter as nft commands, identically for both tables. The functions are pure, and interpolate
 * only numbers.
 *
 *   egress (before DNAT) -> egress_s<ID>, one per task address: rate limit
 *                             -> egress_exempt: responses, container networks, the gateway's DNS
 *                             -> egress_p<ID>, the tenant's and the service's policy -> egress_deny
 *
 * Every outbound packet is checked, so a stricter policy also ends established connections. */
#ifndef ORLOP_NET_EGRESS_RULES_H
#define ORLOP_NET_EGRESS_RULES_H

#include "net.h"
#include "proto/base/buf.h"
#include "proto/model/egress.h"

/* On a dual-stack node, each of these sets also exists with the suffix "6". */
#define EGRESS__RESOLVED "egress_resolved" /* source . name ID . destination */
#define EGRESS__DENIED "egress_denied"     /* source, with a counter */
#define EGRESS__SAMPLES "egress_samples"   /* source . destination . protocol . port */

/* A chain that all sources with this policy at this level share. */
struct egress__policy {
    uint32_t id, users;
    enum egress_level level;
    char text[];
};

/* The chain of one task address. */
struct egress__chain {
    uint32_t id, address;
    uint64_t send_bytes;
    struct egress__policy *policies[EGRESS_LEVELS]; /* NULL: unrestricted */
    struct cidr address6;                           /* zeros: none */
};

/* Identifies a name rule in EGRESS__RESOLVED, across policy changes and agent restarts. */
uint32_t egress__hash_domain_name(enum egress_level level, const char *name);

/* The sets and chains that the rest refers to. They cost nothing per packet without the hook. */
void egress__add_shared_sets_and_chains(struct buf *out, const struct net_config *cfg);
void egress__add_hook(struct buf *out, const struct net_config *cfg);
void egress__delete_hook(struct buf *out);

void egress__add_policy(struct buf *out, const struct net_config *cfg,
                        const struct egress__policy *p);
void egress__delete_policy(struct buf *out, const struct egress__policy *p);

void egress__add_task_chain(struct buf *out, const struct egress__chain *c);
void egress__delete_task_chain(struct buf *out, const struct egress__chain *c);
void egress__delete_counters(struct buf *out, const struct egress__chain *c);

/* VERB is "add" or "delete". */
void egress__write_resolved_element(struct buf *out, const char *verb,
                                    const struct egress__chain *c, uint32_t name,
                                    const struct cidr *destination);

#endif
