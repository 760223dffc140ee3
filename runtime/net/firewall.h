// SPDX-License-Identifier: Apache-2.0
/* Allows Orlop's traffic through other firewalls (Docker, ufw, firewalld), whose chains run even after an `accept`
 * in Orlop's tables.
 * firewall_scan() reads up to FIREWALL_CHAINS_MAX forward, input and output chains, on the event loop. The pure
 * firewall_write_update_commands() emits commands for the owner's own tool, since rules from another tool would break it. Orlop's
 * tables still filter this traffic. agent/network/firewall.h runs the commands. */
#ifndef ORLOP_NET_FIREWALL_H
#define ORLOP_NET_FIREWALL_H

#include "netlink.h"
#include "proto/base/buf.h"

enum {
    FIREWALL_CHAINS_MAX = 32,
    FIREWALL_OURS_MAX = 8,
    FIREWALL_OPEN_MAX = 256,
    FIREWALL_NAME_MAX = 64,
    FIREWALL_TEXT_MAX = 4096
};

enum firewall_tool {
    FIREWALL_NFT,       /* a table made with nft */
    FIREWALL_IPTABLES,  /* one of iptables-nft: Docker's and ufw's, mostly */
    FIREWALL_LEGACY,    /* of iptables-legacy, which nftables does not know of */
    FIREWALL_FIREWALLD, /* only firewalld may change it */
    FIREWALL_IP6TABLES, /* ip6tables-nft */
    FIREWALL__TOOL_COUNT
};

/* One of our rules in another's chain. */
struct firewall_rule {
    uint64_t handle; /* nftables' name for it */
    uint32_t place;  /* 0 = first in the chain */
    uint32_t what;   /* identifies which of Orlop's rules it is */
};

struct firewall_chain {
    enum firewall_tool tool;
    char table[FIREWALL_NAME_MAX], name[FIREWALL_NAME_MAX];
    uint8_t family; /* NFPROTO_* */
    uint32_t hook;  /* NF_INET_* */
    bool drops;     /* the default policy is drop */
    bool ufw;       /* it is ufw's */
    uint32_t n_rules;
    struct firewall_rule ours[FIREWALL_OURS_MAX];
    size_t n_ours;
};

enum firewall_mode {
    FIREWALL_NOTHING, /* remove all of Orlop's rules */
    FIREWALL_ALONE,   /* single node: allow traffic on Orlop's devices */
    FIREWALL_CLUSTER, /* also allow overlay traffic */
};

struct firewall_ports {
    uint16_t first, last;
};
#define FIREWALL_ALL_PORTS ((struct firewall_ports){0, UINT16_MAX})

struct firewall {
    struct firewall_chain chains[FIREWALL_CHAINS_MAX];
    size_t n;
    struct firewall_ports open[FIREWALL_OPEN_MAX]; /* some rule may accept them by their number */
    size_t n_open;
};

/* The firewall that blocks incoming ports, and a command template (PORT, PROTOCOL) to open one. */
struct firewall_closer {
    char name[16];
    char command[192];
};

must_use int firewall_scan(struct firewall *ret, struct err *err);

/* Appends the commands for C->tool that correct C, if any. */
void firewall_write_update_commands(const struct firewall_chain *c, enum firewall_mode wish,
                                    struct buf *out);

/* True if all of Orlop's rules are present, in any position. */
bool firewall_allows_orlop_traffic(const struct firewall_chain *c, enum firewall_mode wish);
/* True if the administrator must open the overlay port in firewalld. */
bool firewall_blocks_overlay_port(const struct firewall *f);

/* Returns false if no firewall blocks incoming ports. */
bool firewall_closer(const struct firewall *f, struct firewall_closer *ret);

/* One message of nftables: arbitrary input is safe (fuzzed). */
void firewall__parse_chain(struct firewall *f, const struct nlmsghdr *h);
void firewall__parse_rule(struct firewall_chain *c, const struct nlmsghdr *h);
/* If the list is full, all ports count as open. */
void firewall__add_open_ports(struct firewall *f, struct firewall_ports ports);
/* A rule of C, the next one, is SIZE bytes of the kernel's: note whether it is ours. */
void firewall__record_scanned_rule(struct firewall_chain *c, const void *rule, size_t size,
                                   uint64_t handle);
/* Add the chains of iptables-legacy. */
must_use int firewall__scan_legacy(struct firewall *f, struct err *err);

#endif
