// SPDX-License-Identifier: Apache-2.0
/* What one rule of another firewall does to a destination port. A condition on the port that cannot be read counts as
 * matching every port, so that no port is wrongly reported as closed. Pure; arbitrary input is safe (fuzzed). */
#ifndef ORLOP_NET_FIREWALL_RULE_H
#define ORLOP_NET_FIREWALL_RULE_H

#include "firewall.h"

enum { FIREWALL_RULE_RANGES_MAX = 15 }; /* the limit of iptables' multiport */

struct firewall_rule_effect {
    bool conditional;
    bool may_accept; /* it accepts, or passes the packet to another chain */
    bool refuses;
    struct firewall_ports ports[FIREWALL_RULE_RANGES_MAX];
    size_t n_ports;              /* 0: it does not depend on the destination port */
    char set[FIREWALL_NAME_MAX]; /* unless "", this nftables set narrows PORTS */
};

struct firewall_rule_effect firewall_rule_read_nft(const struct nlmsghdr *h);
/* Adds a match of iptables, whose parameters are INFO, to E. */
void firewall_rule_read_match(struct firewall_rule_effect *e, const char *name, const void *info,
                              size_t len);

/* The elements of an nftables set. A set with intervals has an element for each start, and one for the port after each end. */
struct firewall_set {
    uint16_t starts[FIREWALL_OPEN_MAX], ends[FIREWALL_OPEN_MAX];
    size_t n_starts, n_ends;
    bool unreadable; /* it is too large, or its keys are not just ports */
};

void firewall_set_read_elements(struct firewall_set *s, const struct nlmsghdr *h);
void firewall_set_open_ports(const struct firewall_set *s, struct firewall *f);

#endif
