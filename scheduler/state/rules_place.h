// SPDX-License-Identifier: Apache-2.0
/* scheduler/state/rules_place.h - where a task may be: what nodes offer, and what ties it to one. Shared by planner and
 * apply, as rules.h.
 *
 * Thread   [loop]. Pure. WHY may be NULL.
 */
#ifndef ORLOP_SCHEDULER_STATE_RULES_PLACE_H
#define ORLOP_SCHEDULER_STATE_RULES_PLACE_H

#include "rules.h"
#include "stay.h"

/* One address and port of the host. STRANGERS: they are of two tenants, or of one and of none. */
bool rule_ports_meet(const struct state *s, const Orlop__Port *a, const Orlop__Port *b,
                     bool strangers);
bool rule_has_host_port(const struct spec_service *def);
/* Its constraints hold, N takes new ones, and has not too many of its replicas, nor one that has the port of N
 * that it wants. MORE: replicas that N is about to get. */
must_use int rule_belongs(const struct node *n, const struct service *svc,
                          const struct spec_service *def, uint32_t more, struct err *why);
/* What a task of S is counted with. */
uint64_t rule_memory(const Orlop__Service *s);
struct room_for {
    uint64_t cpu_millis, memory_bytes;
};
struct room_for rule_room(const struct spec_service *def);
/* So little memory is reserved for a task that this says nothing of how many a node can bear. */
static inline bool rule_is_light(uint64_t memory_bytes) {
    return memory_bytes < 16 << 20;
}
/* N for rule_fits() and rule_hears() alone, as T (may be NULL) sees it: without its own claim. */
struct node rule_node_for(const struct node *n, const struct task *t);
/* Beside what is reserved and claimed on N. */
must_use int rule_fits(const struct node *n, const struct spec_service *def, struct err *why);
#define RULE_HEARS_BYTES                                                                           \
    (2 * (uint64_t) LIMIT_NODE_TASKS_BYTES) /* some are there twice while they are replaced */
/* Does N take what a task of DEF brings along, beside what it is told already? The planner's alone. */
must_use int rule_hears(const struct node *n, const struct spec_service *def, struct err *why);
/* ADDRESSES are of the networks that DEF of SPEC is on, one of each. The next one relies on that. */
must_use int rule_has_networks(const struct state *s, const struct spec *spec,
                               const Orlop__Service *def, Orlop__TaskAddress *const *addresses,
                               size_t n_addresses, struct err *why);
must_use int rule_may_assign(const struct state *s, const struct task *t, const struct node *n,
                             Orlop__TaskAddress *const *addresses, size_t n_addresses,
                             struct err *why);

/* The only node on which a new task of SLOT may start: stay_home(), or the one that has the files of a swap. NULL: any. */
const struct node *rule_home(const struct state *s, const struct service *svc,
                             const struct spec *spec, const struct spec_service *def, uint32_t slot,
                             char what[static STAY_TEXT_MAX]);

#endif
