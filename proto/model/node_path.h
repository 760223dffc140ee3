// SPDX-License-Identifier: Apache-2.0
/* Chooses and describes the path between two nodes, for agents and schedulers alike. No I/O.
 * A node behind NAT has a public endpoint in addition to its own, private address. NAT is supported for IPv4 with
 * WireGuard. See runtime/net/README.md */
#ifndef ORLOP_PROTO_MODEL_NODE_PATH_H
#define ORLOP_PROTO_MODEL_NODE_PATH_H

#include "agent.pb-c.h"
#include "proto/base/host.h"

enum {
    NODE_PATH_NODES_MAX = 4096, /* every node programs every other node into its kernel */
    NODE_PATH_FAULTS_MAX = 16,  /* in a heartbeat */
    NODE_PATH_ENDPOINT_MAX = HOST_IP_MAX + 16,
    NODE_PATH_TEXT_MAX = 512,
};

/* NodeNat as a value. Compared as bytes. */
struct node_nat {
    uint32_t address, port; /* zeros: not behind NAT */
    uint32_t shares_address;
};
struct node_nat node_nat_from_pb(const Orlop__NodeNat *m); /* M may be NULL */
/* Fills and returns M, or returns NULL if NAT is empty. */
Orlop__NodeNat *node_nat_to_pb(const struct node_nat *nat, Orlop__NodeNat *m);
bool node_nat_is_valid(uint32_t address, uint32_t port);

/* One end of a path. NAME is borrowed. */
struct path_end {
    const char *name;
    struct host_ip address;
    struct node_nat nat;
    bool wireguard;
};
struct path_end path_end_of_inventory(const char *name, const Orlop__Inventory *inv);
struct path_end path_end_of_peer(const Orlop__ViewPeer *p);

/* Whether FROM tries TO's public endpoint before its private address. This is a guess, which probes correct. */
bool node_path_prefers_public(const struct path_end *from, const struct path_end *to);

/* These return RET. The endpoint that FROM tries first, such as "192.0.2.2:7672", or "" if TO has no address. */
const char *node_path_endpoint(const struct path_end *from, const struct path_end *to,
                               char ret[static NODE_PATH_ENDPOINT_MAX]);
const char *node_path_describe_fault(const struct path_end *from, const struct path_end *to,
                                     const Orlop__PathFault *fault,
                                     char ret[static NODE_PATH_TEXT_MAX]);
const char *node_path_remedy(const struct path_end *from, const struct path_end *to,
                             const Orlop__PathFault *fault);

#endif
