// SPDX-License-Identifier: Apache-2.0
/* Placement preconditions: capacity, constraints and pinning. Shared by the planner and apply, like rules.h. Pure;
 * event loop only. WHY may be NULL. */
#ifndef ORLOP_SCHEDULER_STATE_RULES_PLACE_H
#define ORLOP_SCHEDULER_STATE_RULES_PLACE_H

#include "scheduler/state/data/locality.h"
#include "scheduler/state/rules.h"

/* Whether A and B conflict on the host. CROSS_TENANT: they have different owners (tenants or administrators). */
bool rule_ports_conflict(const struct state *s, const Orlop__Port *a, const Orlop__Port *b,
                         bool cross_tenant);
bool rule_has_host_port(const struct spec_service *def);
/* Checks constraints, N's mode, max_replicas_per_node and host ports. MORE: replicas already planned for N. */
must_use int rule_check_node_constraints(const struct node *n, const struct service *svc,
                                         const struct spec_service *def, uint32_t more,
                                         struct err *why);
/* The memory reserved for a task of S. */
uint64_t rule_reserved_memory_bytes(const Orlop__Service *s);
struct reservation {
    uint64_t cpu_millis, memory_bytes;
};
/* The CPU and memory that one task of DEF reserves. */
struct reservation rule_resource_reservation(const struct spec_service *def);
/* Whether a reservation is too small to indicate how many such tasks a node can run. */
static inline bool rule_is_light(uint64_t memory_bytes) {
    return memory_bytes < 16 << 20;
}
/* A partial copy of N without the claim of T (may be NULL). Only for rule_fits() and rule_spec_fits(). */
struct node rule_node_without_own_claim(const struct node *n, const struct task *t);
/* Checks that N has enough unreserved, unclaimed CPU and memory. */
must_use int rule_fits(const struct node *n, const struct spec_service *def, struct err *why);
/* Old and new tasks overlap during updates. */
constexpr uint64_t RULE_SPEC_BYTES = 2 * LIMIT_NODE_TASKS_BYTES;
/* Checks N's limit on the total size of task specs. Planner only. */
must_use int rule_spec_fits(const struct node *n, const struct spec_service *def, struct err *why);
/* Checks that ADDRESSES has one address for each network of DEF. rule_may_assign() relies on this. */
must_use int rule_check_address_networks(const struct state *s, const struct spec *spec,
                                         const Orlop__Service *def,
                                         Orlop__TaskAddress *const *addresses, size_t n_addresses,
                                         struct err *why);
must_use int rule_may_assign(const struct state *s, const struct task *t, const struct node *n,
                             Orlop__TaskAddress *const *addresses, size_t n_addresses,
                             struct err *why);

/* The only node on which a new task of SLOT may start: data_required_node(), or the one that has the files of a swap. NULL: any. */
const struct node *rule_required_node(const struct state *s, const struct service *svc,
                                      const struct spec *spec, const struct spec_service *def,
                                      uint32_t slot, char what[static LOCALITY_TEXT_MAX]);

/* Returns -ENOSPC, with the remedy for N, which is cordoned or drained. */
int rule_refuse_inactive_node(const struct node *n, struct err *why);

#endif
