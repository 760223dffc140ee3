// SPDX-License-Identifier: Apache-2.0
#include "place_why.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/buf.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/nodes/node_support.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/rules.h"

/* Returns a constraint that no node meets, or NULL. */
static const char *unmet_constraint(const struct place *p, size_t *ret_nodes) {
    const Orlop__Placement *how = p->def->def->placement;
    for (size_t i = 0; how && i < how->n_constraints; i++) {
        bool met = false;
        void *value;
        for (size_t k = 0; !met && map_next(&p->s->nodes, &k, NULL, &value);)
            met = rule_meets(value, how->constraints[i]);
        *ret_nodes = map_len(&p->s->nodes);
        if (!met) return how->constraints[i];
    }
    return NULL;
}

int place__refuse(const struct place *p, const struct node *home, const char *what,
                  const struct err *last, struct err *why) {
    if (map_len(&p->s->nodes) == 0)
        return err_say(why, -EHOSTDOWN, "no node has joined yet: is an agent running?");
    if (home && !home->up)
        return err_say(why, -EHOSTDOWN, "%s is on node %s, which is down", what, home->name);
    size_t nodes;
    const char *lacking = map_len(&p->s->nodes) > 1 ? unmet_constraint(p, &nodes) : NULL;
    if (lacking)
        return err_say(why, -ENOSPC, "%s requires a node with %s: no node has it (%zu checked)",
                       p->def->def->name, lacking, nodes);
    bool may_move = home && map_len(&p->s->nodes) > 1 && str_starts(what, "volume ");
    if (last->code && home)
        return err_say(why, last->code, "%s; %s is on node %s%s", last->text, what, home->name,
                       may_move ? ": use `orlop move` to migrate it" : "");
    if (last->code) return err_say(why, last->code, "%s", last->text);
    if (p->only && !p->only->up) return err_say(why, -EHOSTDOWN, "node %s is down", p->only->name);
    return err_say(why, -EHOSTDOWN, p->but ? "no other node is up" : "no node is up");
}

/* --- many nodes ------------------------------------------------------------------------------ */

enum barrier {
    DOWN,
    MODE,
    UNSUPPORTED,
    NO_DEVICE,
    OTHER_KIND,
    TAKEN,
    RESERVED,
    MEMORY,
    CPU,
    TOLD,
    JOINED,
    BARRIERS
};

/* The resources that a node lacks for the task. */
struct gap {
    uint64_t memory_bytes, cpu_millis;
};

static uint64_t shortfall(uint64_t want, uint64_t reserved, uint64_t capacity) {
    uint64_t left = reserved < capacity ? capacity - reserved : 0;
    return want > left ? want - left : 0;
}

static struct gap missing_resources(const struct place *p, const struct node *n) {
    const struct node has = place__node_with_planned_load(p, n);
    const Orlop__Resources *r = p->def->def->resources;
    return (struct gap){shortfall(rule_reserved_memory_bytes(p->def->def),
                                  has.memory_reserved_bytes + has.memory_claimed_bytes,
                                  place_policy_memory_bytes(n)),
                        shortfall(r ? r->cpu_reservation_millis : 0,
                                  has.cpu_reserved_millis + has.cpu_claimed_millis,
                                  place_policy_cpu_millis(n))};
}

static enum barrier rejection_reason(const struct place *p, const struct node *n,
                                     const struct gap *gap) {
    if (!n->up) return DOWN;
    if (n->mode != ORLOP__NODE_MODE__NODE_ACTIVE) return MODE;
    if (node_support_check(n, p->def, NULL) < 0) return UNSUPPORTED;
    if (devices_check_present(n, p->def->def, NULL) < 0) return NO_DEVICE;
    if (rule_allows(n, p->def, NULL) < 0) return OTHER_KIND;
    if (rule_check_node_constraints(n, p->svc, p->def, loads_planned_replicas(p->loads, n, p->svc),
                                    NULL) < 0)
        return TAKEN;
    if (loads_check_reservations(p->loads, n, p->def, p->claimant, NULL) < 0) return RESERVED;
    if (gap->memory_bytes || gap->cpu_millis) return gap->memory_bytes ? MEMORY : CPU;
    return place__check_tenant_quota(p, n, NULL) < 0 ? TOLD : JOINED;
}

/* Whether free CPU and memory alone cannot tell if a cordoned or down node would accept the
 * task. */
static bool depends_on_node_tasks(const struct place *p) {
    const Orlop__Service *def = p->def->def;
    for (size_t i = 0; i < def->n_ports; i++)
        if (def->ports[i]->host) return true;
    return (def->placement && def->placement->max_replicas_per_node) ||
           place__has_namespace_sharers(p) || devices_reserves(def);
}

/* The missing fraction of the requested memory or CPU, whichever is larger, in thousandths. */
static uint64_t missing_permille(const struct place *p, const struct gap *gap) {
    const Orlop__Resources *r = p->def->def->resources;
    uint64_t memory = gap->memory_bytes
                          ? gap->memory_bytes / (rule_reserved_memory_bytes(p->def->def) / 1000 + 1)
                          : 0;
    uint64_t cpu = gap->cpu_millis ? gap->cpu_millis * 1000 / r->cpu_reservation_millis : 0;
    return memory > cpu ? memory : cpu;
}

struct place_tally {
    size_t nodes[BARRIERS];
    const struct node *closed, *down, *closest; /* cordoned or down with room; smallest gap */
    struct gap gap;                             /* of the closest */
    const struct node *lacks_device;            /* the one that explains NO_DEVICE best */
};

static size_t device_relevance(const struct node *n) {
    return *n->inventory->device_error ? SIZE_MAX : n->inventory->n_devices;
}

static void tally_node(const struct place *p, const struct node *n, struct place_tally *t) {
    const struct gap gap = missing_resources(p, n);
    enum barrier b = rejection_reason(p, n, &gap);
    bool has_room = !gap.memory_bytes && !gap.cpu_millis && !depends_on_node_tasks(p) &&
                    rule_allows(n, p->def, NULL) == 0;
    t->nodes[b]++;
    if (b == MODE && has_room && !t->closed) t->closed = n;
    if (b == DOWN && has_room && !t->down) t->down = n;
    if (b == NO_DEVICE &&
        (!t->lacks_device || device_relevance(n) > device_relevance(t->lacks_device)))
        t->lacks_device = n;
    if (b != MEMORY && b != CPU) return;
    if (t->closest && missing_permille(p, &gap) >= missing_permille(p, &t->gap)) return;
    t->closest = n;
    t->gap = gap;
}

static const char *describe_exclusion(const struct place *p, char buf[static 64]) {
    const Orlop__Placement *how = p->def->def->placement;
    if (p->def->for_managers)
        return how && how->n_constraints
                   ? "excluded by its constraints or docker.sock mount"
                   : "without a scheduler (required by its docker.sock mount)";
    if (!how || !how->n_constraints) return "without micro-VMs";
    if (how->n_constraints > 1) return "excluded by its constraints";
    snprintf(buf, 64, "without %.50s", how->constraints[0]);
    return buf;
}

static void append_rejection_counts(const struct place *p, const struct place_tally *t,
                                    struct buf *b) {
    char kind[64];
    const Orlop__Placement *how = p->def->def->placement;
    bool most = how && how->max_replicas_per_node;
    const char *const words[BARRIERS] = {
        [DOWN] = "down",
        [UNSUPPORTED] = p->def->def->start_needs_lease
                            ? "too old for a standby, or without support for its other settings"
                            : "without support for its security or IPv6 settings",
        [MODE] = "cordoned",
        [OTHER_KIND] = describe_exclusion(p, kind),
        [TAKEN] = most ? "at the replica limit" : "with its port taken",
        [NO_DEVICE] = devices_gpu_load(p->def->def)
                          ? "without the GPUs or devices that it needs"
                          : "without the devices or generic_resources that it needs",
        [RESERVED] = "with too few unreserved generic_resources",
        [MEMORY] = "short of memory",
        [CPU] = "short of CPU",
        [TOLD] = "without room for more definitions, secrets and configs of its tenant",
        [JOINED] = "unsuitable for services that share its namespaces",
    };
    const char *between = ": ";
    for (size_t i = 0; i < BARRIERS; i++) {
        if (!t->nodes[i]) continue;
        buf_printf(b, "%s%zu %s", between, t->nodes[i], words[i]);
        between = ", ";
    }
}

static void add_remedy(const struct place *p, const struct place_tally *t, struct buf *b) {
    const Orlop__Placement *how = p->def->def->placement;
    if (t->closed) {
        buf_printf(b, "; `orlop node activate %s` would make room", t->closed->name);
    } else if (t->closest) {
        buf_printf(b, "; %s comes closest, and lacks ", t->closest->name);
        if (t->gap.memory_bytes)
            buf_printf(b, "%lu MiB", (unsigned long) ((t->gap.memory_bytes + (1 << 20) - 1) >> 20));
        if (t->gap.memory_bytes && t->gap.cpu_millis) buf_puts(b, " and ");
        if (t->gap.cpu_millis) buf_printf(b, "%.10g CPUs", (double) t->gap.cpu_millis / 1000);
    } else if (!t->down && t->nodes[TAKEN] && how && how->max_replicas_per_node) {
        buf_puts(b, "; a higher `max_replicas_per_node` would make room");
    } else if (t->lacks_device && !t->down && !t->nodes[RESERVED]) {
        struct err why = {0};
        if (devices_check_present(t->lacks_device, p->def->def, &why) < 0)
            buf_printf(b, "; %s", why.text);
    }
    if (t->down && !t->closed) buf_printf(b, "; %s has room, but is down", t->down->name);
}

void place__summarize_rejections(const struct place *p, struct place_tally **cache,
                                 struct err *why) {
    const bool cached = cache && *cache;
    struct place_tally t = cached ? **cache : (struct place_tally){0};
    struct buf b;
    void *value;
    buf_init(&b, 1024);
    for (size_t i = 0; !cached && map_next(&p->s->nodes, &i, NULL, &value);)
        if (value != p->but) tally_node(p, value, &t);
    if (cache && !cached) *cache = mem_dup(&t, sizeof t);
    buf_printf(&b, "cannot place %s on any of %zu nodes", p->def->def->name, map_len(&p->s->nodes));
    append_rejection_counts(p, &t, &b);
    add_remedy(p, &t, &b);
    if (buf_error(&b) == 0) err_say(why, why->code, "%s", buf_str(&b));
    buf_fini(&b);
}
