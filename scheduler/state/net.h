// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/net.h - networks, subnets, VIPs and addresses as part of the state.
 *
 * Role     who holds which address, which ones rest, which are free. Choosing is
 *          the planner's (plan/address.h); taking is apply's, which checks again.
 * Thread   [loop].
 * Limits   subnets: /22 from the pool of networks (state.pools), up to /16 for many tasks (net_growth.h), unless a network says its own.
 */
#ifndef ORLOP_SCHEDULER_STATE_NET_H
#define ORLOP_SCHEDULER_STATE_NET_H

#include "proto/value.h"
#include "state.h"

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

/* May a network ask for this subnet, wherever others are? -EINVAL: it meets a pool as it must not. */
must_use int net_check_pools(const struct state *s, uint32_t subnet, uint32_t prefix_len,
                             struct err *why);
/* Would a network with this explicit subnet be possible beside the others? -EADDRINUSE names the
 * one in the way, but for that of somebody else to a TENANT ("": an administrator). */
must_use int net_subnet_free(const struct state *s, uint32_t subnet, uint32_t prefix_len,
                             const char *tenant, struct err *why);

/* How many tasks A wants on its network KEY; how large a network of the pool is to be for so many. */
uint64_t net_tasks_wanted(const struct state *s, const struct app *a, const char *key);
uint32_t net_prefix_len_for(const struct state *s, uint64_t tasks);
/* Is all free that N of the pool would take in with PREFIX_LEN? -EBUSY. Then it may have that. */
must_use int net_check_around(const struct state *s, const struct network *n, uint32_t prefix_len,
                              struct err *why);
must_use int net_widen(struct state *s, struct network *n, uint32_t prefix_len);

/* N stays as it is under DEF. */
bool net_goes_on(const struct state *s, const struct network *n, const Orlop__Network *def);

/* Are COUNT subnets of the pool free? -ENOSPC. */
must_use int net_check_room(const struct state *s, size_t count, struct err *why);
/* The same outside of the subnets that the networks of APP (may be NULL) name. */
must_use int net_check_room_beside(const struct state *s, const Orlop__App *app, size_t count,
                                   struct err *why);

/* Does any node say that it has an address, a route or a name server there? */
bool net_is_reached(const struct state *s, uint32_t subnet, uint32_t prefix_len);
/* Does N reach somebody where the pools are, by the I-th of its `reaches`? Then a sentence, as pools_meet makes it. */
bool net_node_meets(const struct state *s, const struct node *n, size_t i,
                    char ret[static POOLS_TEXT_MAX]);

/* Other pools, before there is any network; what is there already is done. */
must_use int apply__pools(struct state *s, const struct pools *p, struct err *why);
must_use int apply__pools_set(struct state *s, const Orlop__PoolsRequest *r, struct err *why);

/* A new network of TENANT and A (NULL: of no app) as DEF says; the caller has checked it. -ENOSPC: the pool is
 * used up. */
must_use int net_create(struct state *s, struct app *a, const char *tenant,
                        const Orlop__Network *def, struct network **ret, struct err *why);
/* N is without an app from now on. DEF is copied; LEFT_BY: the one that had it, "" = made by hand.
 */
must_use int net_define(struct network *n, const Orlop__Network *def, const char *left_by);
void net_free_network(struct network *n);
/* It is in no spec any more: deleted at once or with its last user. */
must_use int net_retire(struct state *s, struct network *n);
/* Make SVC's VIPs match its spec and its living tasks. */
must_use int net_settle_vips(struct state *s, struct service *svc);
/* Give up all VIPs but those for which KEEP (NULL: none) says true. */
must_use int net_drop_vips(struct state *s, struct service *svc,
                           bool (*keep)(const struct state *s, const struct service *svc,
                                        uint32_t network));

/* The addresses that SVC's spec asks for by ipv4_address are for it alone. */
must_use int net_reserve(struct state *s, struct service *svc);
void net_unreserve(struct state *s, const struct service *svc);
/* For snapshots, a bit for each of its networks: of two that ask for one address the later has it, and a one-off loses its own
 * with the next revision. */
uint32_t net_unreserved(const struct state *s, const struct service *svc);
must_use int net_reserve_but(struct state *s, struct service *svc, uint32_t unreserved);

/* Of a snapshot; A: NULL = of no app. -EINVAL: two of one name. */
must_use int net_restore(struct state *s, struct app *a, const Orlop__SnapshotNetwork *m);
must_use int net_restore_rest(struct state *s, const Orlop__SnapshotRest *m);

must_use int net_release(struct state *s, uint32_t network, uint32_t address, uint64_t barrier_idx);
must_use int net_release_task(struct state *s, struct task *t);
/* For a task on NODE. */
must_use int net_hold(struct state *s, struct network *n, uint32_t address,
                      const struct node *node);
must_use int net_hold_global(struct state *s, uint32_t address); /* VIPs; subnets by snapshot */

/* Is ADDRESS of N free for a task of SVC now? 0, or a negative errno and the reason. */
must_use int net_address_free(const struct state *s, const struct network *n, uint32_t address,
                              const struct service *svc, struct err *why);
/* Of the pools that all share. */
struct net_use {
    size_t subnets, vips;
};
struct net_use net_pools(const struct state *s);
/* What rests after TENANT has had it; NULL: after any tenant. */
struct net_use net_resting(const struct state *s, const char *tenant);
/* From here on all schedulers know the same of that: older ones have had it in no snapshot. */
void net_forget_who_had(struct state *s);

/* Forget what has rested for long. */
void net_expire(struct state *s);

#endif
