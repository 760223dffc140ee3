// SPDX-License-Identifier: Apache-2.0
/* IP address management: networks, subnets, VIPs and task addresses, which are held, in cooldown or free. The
 * planner chooses addresses (plan/address.h); apply checks and records them. Event loop only.
 * A network without an explicit subnet gets a /22 from state.pools, or up to a /16 for many tasks (net_growth.h). */
#ifndef ORLOP_SCHEDULER_STATE_NETWORK_NET_H
#define ORLOP_SCHEDULER_STATE_NETWORK_NET_H

#include "proto/model/value.h"
#include "scheduler/state/state.h"

#define NET_ID_BASE UINT32_C(0x4f520000)
#define NET_SUBNET_PREFIX POOLS_SUBNET_PREFIX
#define NET_LARGEST_PREFIX 16
#define NET_SMALL_TASKS 500 /* an app that wants more on a network gets a larger one */

static inline uint32_t net_mask(uint32_t prefix_len) {
    return prefix_len ? UINT32_MAX << (32 - prefix_len) : 0;
}
static inline bool net_contains(const struct network *n, uint32_t address) {
    return ((address ^ n->subnet) & net_mask(n->prefix_len)) == 0;
}

/* Checks an explicit subnet against the address pools. -EINVAL: forbidden overlap. */
must_use int net_check_pools(const struct state *s, uint32_t subnet, uint32_t prefix_len,
                             struct err *why);
/* Checks an explicit subnet against other networks. -EADDRINUSE names the conflicting network only if TENANT owns it
 * or is "" (an administrator). */
must_use int net_subnet_free(const struct state *s, uint32_t subnet, uint32_t prefix_len,
                             const char *tenant, struct err *why);

/* The number of tasks that A wants on network KEY, and the prefix length needed for a number of tasks. */
uint64_t net_tasks_wanted(const struct state *s, const struct app *a, const char *key);
uint32_t net_prefix_len_for(const struct state *s, uint64_t tasks);
/* Checks that N can widen to PREFIX_LEN within the pool, as net_widen() requires. -EBUSY. */
must_use int net_check_around(const struct state *s, const struct network *n, uint32_t prefix_len,
                              struct err *why);
must_use int net_widen(struct state *s, struct network *n, uint32_t prefix_len);

/* Whether N can be kept under the new definition DEF. */
bool net_is_compatible(const struct state *s, const struct network *n, const Orlop__Network *def);

/* Are COUNT subnets of the pool free? -ENOSPC. */
must_use int net_check_room(const struct state *s, size_t count, struct err *why);
/* The same, excluding the explicit subnets of APP (may be NULL). */
must_use int net_check_room_beside(const struct state *s, const Orlop__App *app, size_t count,
                                   struct err *why);

/* Whether any node reports an address, IP route or name server in the subnet. */
bool net_is_reached(const struct state *s, uint32_t subnet, uint32_t prefix_len);
/* Whether entry I of N's `reaches` overlaps a pool. If so, RET gets the message of pools_describe_overlap(). */
bool net_node_meets(const struct state *s, const struct node *n, size_t i,
                    char ret[static POOLS_TEXT_MAX]);

/* Creates a network for TENANT and A (NULL: standalone) from the validated DEF. -ENOSPC: the pool is exhausted. */
must_use int net_create(struct state *s, struct app *a, const char *tenant,
                        const Orlop__Network *def, struct network **ret, struct err *why);
/* Makes N standalone, and copies DEF. LEFT_BY is its former app, or "" if a user created it. */
must_use int net_define(struct network *n, const Orlop__Network *def, const char *left_by);
void net_free_network(struct network *n);
/* Deletes N, which no spec declares any more, as soon as it has no users. */
must_use int net_retire(struct state *s, struct network *n);
/* Finds a retired network of A (may be NULL) that matches DEF, as after the rollback of a change to it. */
struct network *net_find_retired(const struct app *a, const Orlop__Network *def);
/* Undoes net_retire(). -ENOMEM. */
must_use int net_reinstate(struct state *s, struct network *n);
/* Make SVC's VIPs match its spec and its living tasks. */
must_use int net_settle_vips(struct state *s, struct service *svc);
/* Give up all VIPs but those for which KEEP (NULL: none) says true. */
must_use int net_drop_vips(struct state *s, struct service *svc,
                           bool (*keep)(const struct state *s, const struct service *svc,
                                        uint32_t network));

/* Reserves the static addresses (ipv4_address) of SVC. */
must_use int net_reserve(struct state *s, struct service *svc);
void net_unreserve(struct state *s, const struct service *svc);
/* For Raft snapshots: a bit mask of the networks where SVC has lost its reservation, to a later service or, for a
 * one-off, at the next revision. */
uint32_t net_unreserved(const struct state *s, const struct service *svc);
must_use int net_reserve_but(struct state *s, struct service *svc, uint32_t unreserved);

/* Loads a network from a Raft snapshot. A is NULL if it is standalone. -EINVAL: duplicate name. */
must_use int net_restore(struct state *s, struct app *a, const Orlop__SnapshotNetwork *m);
must_use int net_restore_cooldown(struct state *s, const Orlop__SnapshotRest *m);

must_use int net_release(struct state *s, uint32_t network, uint32_t address, uint64_t barrier_idx);
must_use int net_release_task(struct state *s, struct task *t);
/* For a task on NODE. */
must_use int net_hold(struct state *s, struct network *n, uint32_t address,
                      const struct node *node);
must_use int net_hold_global(struct state *s, uint32_t address); /* VIPs, and restored subnets */

/* Is ADDRESS of N free for a task of SVC now? 0, or a negative errno and the reason. */
must_use int net_address_free(const struct state *s, const struct network *n, uint32_t address,
                              const struct service *svc, struct err *why);
/* Usage of the shared pools. */
struct net_use {
    size_t subnets, vips;
};
struct net_use net_pools(const struct state *s);
/* The subnets of the pool that are not available to a new network, and the part of them that tenants have. */
uint64_t net_count_pool_subnets(const struct state *s, uint64_t *ret_of_tenants);
uint64_t net_count_vips(const struct state *s);
/* Counts the subnets and VIPs in cooldown that TENANT released; NULL: any tenant. */
struct net_use net_in_cooldown(const struct state *s, const char *tenant);
/* Clears the former owners of addresses in cooldown, so that all schedulers agree: older ones did not persist them. */
void net_clear_former_owners(struct state *s);

/* Deletes old cooldown records. */
void net_expire(struct state *s);

#endif
