// SPDX-License-Identifier: Apache-2.0
/* The desired network state, or a delta of it, extracted from the store for the network thread.
 * Create and free it on the event loop; any thread may read it. It holds references to immutable store objects. */
#ifndef ORLOP_AGENT_NETWORK_DESIRED_H
#define ORLOP_AGENT_NETWORK_DESIRED_H

#include "agent/network/ports.h"
#include "agent/store/store.h"
#include "proto/base/vec.h"
#include "runtime/net/net.h"

struct wanted {
    uint64_t idx; /* version of the assignment */
    bool
        whole; /* false: a delta. Its networks are those with new IP routes; without any, it has no peers */
    bool ports; /* published ports may have changed */
    struct pools pools;
    struct net_own own; /* this node's number and address */
    struct node_nat nat;

    Orlop__ViewNetwork **networks;
    Orlop__ViewService **services;
    Orlop__ViewPeer **peers;
    struct net_local *local;
    uint64_t *services_gone;
    uint32_t *addresses; /* of local tasks that came or went */
    size_t n_networks, n_services, n_peers, n_local, n_services_gone, n_addresses;
    size_t n_routed_networks,
        n_routed_services; /* they come first; only DNS needs the macvlan ones */

    VEC(struct net_egress) egress;
    struct strv policies; /* storage for the policies in EGRESS */

    const Orlop__Port **forwarded; /* ports of SERVICES, sorted by pointer */
    size_t n_forwarded;
    struct astore_object **held; /* references that keep the messages above valid */
    size_t n_held;
    struct arena avoided;     /* storage for avoid_unreachable_endpoints */
    char (*ids)[TASK_ID_MAX]; /* storage for the task IDs in LOCAL */
};

/* Call desired_net_fini on RET even after -ENOMEM. */
must_use int desired_net_build_full(struct wanted *ret, const struct astore *s,
                                    const struct ports *p);
must_use int desired_net_build_incremental(struct wanted *ret, const struct astore *s,
                                           const struct ports *p, const struct store_changes *c);
void desired_net_fini(struct wanted *w);
/* True if this node forwards PORT to tasks. */
bool desired_net_is_port_forwarded(const struct wanted *w, const Orlop__Port *port);

const Orlop__ViewNetwork *desired_net_find_network(const struct astore *s, uint32_t id);

#endif
