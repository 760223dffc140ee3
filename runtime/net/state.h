// SPDX-License-Identifier: Apache-2.0
/* A validated model of the nftables contents, as sorted arrays. No I/O; not thread-safe.
 * A *forward* is a load-balanced VIP or published port, and its *slots* are its backends. Stale slots remain briefly
 * for packets between two lookups. Invalid or excess items are rejected individually (net__left, net__refusal), so
 * one app cannot block others. */
#ifndef ORLOP_NET_STATE_H
#define ORLOP_NET_STATE_H

#include <net/if.h>
#include <string.h>

#include "net.h"
#include "proto/model/ipv6_map.h"
#include "proto/model/limits.h"

enum {
    NET__SLOTS_MAX = 2 * LIMIT_REPLICAS, /* while an update goes on there are two of each */
    NET__TARGETS_MAX = 2 * LIMIT_TARGETS,
    NET__NETWORKS_MAX = 4096,
    NET__LOCAL_MAX = 32768,
    NET__UPLINKS_MAX = 256,
    NET__PEERS_MAX = NODE_PATH_NODES_MAX,
    NET__NUMBER_MAX = 0xffffff,
    NET__REMOTES_MAX = 262144,
    NET__BLOCK = 28, /* prefix length of a node's address block */
    NET__GROUP_BASE = 0x4f520000,
    NET__GROUP_OVERLAY = 0x4f52ffff, /* this and the next group belong to no network */
    NET__GROUP_SEALED = 0x4f52fffe,  /* the WireGuard device */
};

enum net__kind { NET__VIP, NET__PUB_ANY, NET__PUB_ONE, NET__KIND__COUNT };

struct net__key {
    uint32_t kind;
    uint32_t address;  /* VIP, or the host address that a port is published on; else 0 */
    uint32_t protocol; /* IPPROTO_*; 0 for a VIP */
    uint32_t port;
    struct cidr address6; /* if .v6, it replaces `address`, and the forward is for IPv6 */
    uint16_t unused;      /* keys are compared as words */
};

/* Where a slot leads: address << 16 | port (0 = the port asked for). */
typedef uint64_t net__target;

struct net__forward {
    struct net__key key;
    uint64_t service; /* ID of the owning service */
    bool here;        /* `mode: host`: only local tasks are backends */
    net__target *slots;
    uint32_t n_live, n_loaded; /* slots[n_live..n_loaded) are stale */
    int64_t stale_since_mono_ms;
};

/* These are compared as bytes: no padding. */
struct net__network {
    uint32_t id, subnet, prefix_len, gateway, internal, of_tenant, isolated;
    uint32_t refused; /* enum net__refusal: then nothing of it is in the kernel */
};
enum net__refusal {
    NET__WANTED,  /* accepted */
    NET__TAKEN,   /* the host has something in its subnet: found out by net_apply */
    NET__FOREIGN, /* its ID is not an Orlop link group */
    NET__NO_SUBNET,
    NET__MEETS_POOL, /* its subnet overlaps an address pool */
    NET__NO_GATEWAY,
    NET__MEETS_OTHER, /* its subnet overlaps another network's */
    NET__CROWDED,     /* more than NET__NETWORKS_MAX networks */
};
struct net__left { /* a rejected service */
    uint64_t service;
    const char *why; /* static string: "its ..." */
};
enum { NET__SHARE_PARTS = 16 };
struct net__share { /* a conntrack quota */
    uint32_t network;
    uint32_t owner; /* net_tenant_conn_limit_key(); a tenant's networks share one quota */
    uint32_t each;  /* limit for each of the NET__SHARE_PARTS parts */
};
struct net__self { /* hairpin NAT: traffic to the task's own VIP comes from the gateway */
    uint32_t source, destination, gateway;
};
struct net__cross { /* a task of several networks: its address in the network that a packet goes to
                     */
    uint32_t source, group, address;
    uint32_t subnet, prefix_len; /* of that network, where parts of it are on other nodes; else 0 */
};
struct net__peer { /* another node */
    uint32_t number;
    uint32_t hop;                    /* its address in routes: see net__hop */
    uint32_t key[NET_KEY_BYTES / 4]; /* for WireGuard; zeros: it or we have none */
    struct host_ip address;          /* its VXLAN endpoint */
    uint32_t host_v4; /* its own address; differs from address.v4 if that is a tunnel address */
    uint32_t public_v4, public_port; /* zeros: it is not behind NAT */
    uint32_t prefers_public;
    uint32_t across_nat; /* this node or the peer is behind NAT */
};
struct
    net__machine { /* another node's address, even if it is down; tenants reach only its published ports */
    uint32_t address;
    uint32_t unproven; /* unverified: none of its ports counts as published */
};
struct net__remote { /* an address block on another node */
    uint32_t subnet, prefix_len;
    uint32_t peer; /* the node's next hop (net__hop) */
    uint32_t network;
    uint32_t sealed; /* encrypted with WireGuard */
    uint32_t number; /* the node's */
};
struct net__place {              /* source addresses that a node may use */
    uint32_t subnet, prefix_len; /* NET__BLOCK, as the scheduler gives out most parts, or 32 */
    uint32_t number;
};
struct net__open {       /* a published task port, reachable through other nodes */
    uint32_t service[2]; /* its id, as words */
    uint32_t address, protocol, port;
};
struct net__uplink { /* forwarding was enabled by Orlop */
    char name[IF_NAMESIZE];
};

struct net__static { /* a task with an ipv6_address on another node */
    uint32_t address, number;
};

/* Tasks appear under their IPv4 addresses, which `ipv6` translates. */
struct net__state {
    bool dual_stack;             /* net_config.ipv6 */
    const struct ipv6_map *ipv6; /* owned_ipv6, or in a part the loaded state's */
    struct ipv6_map *owned_ipv6;
    struct net__static *statics; /* by address */
    size_t n_statics;
    struct cidr *machines6; /* as `machines`, all unverified; sorted */
    size_t n_machines6;
    struct net__forward *forwards; /* by key */
    size_t n_forwards;
    bool doubled;           /* two services claimed one address or port; only one got it */
    struct net__left *left; /* rejected services, sorted by ID */
    size_t n_left;
    struct net__network *networks; /* by id */
    size_t n_networks;
    struct net__share *shares; /* by network */
    size_t n_shares;
    struct net__self *selfs;
    size_t n_selfs;
    struct net__cross *crosses;
    size_t n_crosses;
    struct net__uplink uplinks[NET__UPLINKS_MAX];
    size_t n_uplinks;
    struct net_own own;
    struct host_ip host;     /* differs from own.address if that is a tunnel address */
    struct net__peer *peers; /* by number */
    size_t n_peers;
    struct net__machine *machines; /* by address */
    size_t n_machines;
    struct net__remote *remotes; /* by subnet; none of a refused network */
    size_t n_remotes;
    struct net__place *places; /* by subnet; none lies in another */
    size_t n_places;
    struct net__open *opens; /* by service; none on a node that is alone */
    size_t n_opens;
    char unreachable[ERR_TEXT_MAX]; /* a message about a node that is left out; "" = none */
    uint8_t chains[NET__KIND__COUNT][NET__SLOTS_MAX + 1]; /* enum net__chain, by number of slots */
};
enum net__chain {
    NET__CHAIN_THERE = 1,
    NET__CHAIN_BUSY = 2, /* in a part: a forward that is not in it has the chain, too */
};

#define NET__HOPS 0xf0000000u
/* Returns a node's IPv4 next hop. An IPv6 node gets a class E address, which is also the source of its own traffic
 * to remote tasks. */
static inline uint32_t net__hop(uint32_t number, const struct host_ip *address) {
    return host_is_v6(address) ? NET__HOPS + number : address->v4;
}

static inline bool net__is_encrypted(const struct net__peer *p) {
    static const uint32_t none[NET_KEY_BYTES / 4];
    return memcmp(p->key, none, sizeof none) != 0;
}

/* True for the scheduler's address pool, false for user-defined subnets. */
static inline bool net__in_pool(const struct net_config *cfg, uint32_t subnet) {
    return (subnet ^ cfg->task_pool) >> (32 - cfg->task_pool_prefix) == 0;
}

struct net__state *net__state_new(void);
void net__state_free(struct net__state *s);

/* Builds a state from VIEW. Fails only with -ENOMEM; invalid networks and services are recorded in it. */
must_use int net__state_from_view(const struct net_config *cfg, const struct net_view *view,
                                  struct net__state **ret, struct err *err);

/* Arrange WANTED's slots so that as few as possible of LOADED's change; keep what LOADED has beyond
 * them as stale since NOW. Chains that exist are carried over. */
must_use int net__state_settle(struct net__state *wanted, const struct net__state *loaded,
                               int64_t now_mono_ms);

/* What CHANGE is about, as two small states without networks and uplinks: as LOADED has it and as
 * it is to be, settled. -EAGAIN: the whole view is needed. After the kernel has taken the
 * difference net__state_merge puts NEW in the place of OLD and leaves both empty; it fails with
 * -ENOMEM only, and LOADED is then as before. */
struct net__part {
    struct net__state *old, *new;
};
must_use int net__state_part(const struct net_config *cfg, const struct net__state *loaded,
                             const struct net_change *change, int64_t now_mono_ms,
                             struct net__part *ret, struct err *err);
must_use int net__state_merge(struct net__state *loaded, struct net__part *part);
void net__part_fini(struct net__part *part);

/* Drops the remote blocks of rejected networks. Call after `refused` changes. */
void net__state_drop_refused_remotes(struct net__state *s);

/* True if an IPv4 address translates differently in the two states, so that a delta would miss its IPv6 elements. */
bool net__state_ipv6_remapped(const struct net__state *a, const struct net__state *b);

const struct net__peer *net__state_peer(const struct net__state *s, uint32_t number);
const struct net__network *net__state_network(const struct net__state *s, uint32_t id);
const char *net__state_service_rejection(const struct net__state *s,
                                         uint64_t service); /* the reason, or NULL if accepted */
const char *net__refusal_text(enum net__refusal why);       /* "its ..." */
const struct net__forward *net__state_find(const struct net__state *s, const struct net__key *key);

/* The earliest moment when stale slots may go; -1 = there are none. */
enum { NET__STALE_MS = 1000 };
int64_t net__state_trim_due(const struct net__state *s);
bool net__forward_due(const struct net__forward *f, int64_t now_mono_ms);
/* Drops the stale slots due at NOW (INT64_MAX = all), after their removal from the kernel. */
void net__state_trimmed(struct net__state *s, int64_t now_mono_ms);

#endif
