// SPDX-License-Identifier: Apache-2.0
#include "tests/lib/invariants.h"

#include <errno.h>
#include <stdio.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/plan/gate.h"
#include "scheduler/plan/release.h"
#include "scheduler/state/admission/quota_bytes.h"
#include "scheduler/state/network/blocks.h"
#include "scheduler/state/network/net.h"
#include "scheduler/state/persist/state_codec.h"
#include "scheduler/state/place_policy.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/quota_nodes.h"
#include "scheduler/state/release/release.h"
#include "scheduler/state/release/rules_update.h"
#include "scheduler/state/release/trial.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/slots.h"
#include "scheduler/state/swap_locks.h"

/* An address has one holder, and it is a task's of that network. */
static void addresses_have_one_holder(const struct state *s) {
    struct index holders = {0};
    size_t held = 0;
    void *value;
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &value);) {
        struct task *t = value;
        for (size_t k = 0; t->holds && k < t->n_addresses; k++) {
            const struct task_address *a = &t->addresses[k];
            uint64_t key = index_pair(a->network, a->address);
            ensure(!index_get(&holders, key));
            ensure(index_set(&holders, key, t) == 0);
            ensure(!state_holding(s, a->network, a->address));
            ensure(blocks_holder(state_network(s, a->network), a->address) == t->node->number);
            held++;
        }
    }
    index_fini(&holders);
    size_t counted = 0;
    const struct network *n;
    const struct block *b;
    for (size_t i = 0; (n = index_next(&s->networks, &i));)
        for (struct blocks_walk w = {0}; (b = blocks_next(n, &w));)
            for (size_t at = 0; at < BLOCK_SIZE; at++) {
                ensure(!b->holders[at] == !(b->held >> at & 1));
                counted += b->holders[at] != 0;
            }
    ensure(counted == held);
}

/* The tasks of a slot, in the order in which they were made. */
static void slot_is_chained(const struct task *t) {
    struct list *it = t->service_link.prev;
    while (it != &t->service->tasks && list_entry(it, struct task, service_link)->slot != t->slot)
        it = it->prev;
    const struct task *older =
        it == &t->service->tasks ? NULL : list_entry(it, struct task, service_link);
    ensure(!t->newer == (state_newest(t->service, t->slot) == t));
    ensure(t->older == older && (!older || older->newer == t));
}

/* At most one task of a slot is wanted and alive, and its replacement; lists and counters agree. */
static void slots_are_kept(const struct state *s) {
    void *value, *inner;
    size_t tasks = 0;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        struct app *a = value;
        size_t of_app = 0;
        for (size_t k = 0; map_next(&a->services, &k, NULL, &inner);) {
            struct service *svc = inner;
            struct index live = {0};
            list_each (it, &svc->tasks) {
                struct task *t = list_entry(it, struct task, service_link);
                of_app++;
                ensure(state_task(s, t->id) == t);
                slot_is_chained(t);
                if (t->want != ORLOP__WANT__WANT_RUN || rule_final(t)) continue;
                uintptr_t n = (uintptr_t) index_get(&live, t->slot);
                ensure(n < 2);
                ensure(index_set(&live, t->slot, (void *) (n + 1)) == 0);
            }
            index_fini(&live);
        }
        ensure(of_app == a->n_tasks);
        tasks += of_app;
    }
    ensure(tasks == map_len(&s->tasks));
}

static void nodes_add_up(const struct state *s) {
    void *value;
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &value);) {
        struct node *n = value;
        size_t tasks = 0;
        uint64_t memory = 0;
        list_each (it, &n->tasks) {
            struct task *t = list_entry(it, struct task, node_link);
            ensure(t->node == n);
            if (!t->holds) continue;
            tasks++;
            memory += rule_reserved_memory_bytes(t->def->def);
        }
        ensure(tasks == n->n_tasks && memory == n->memory_reserved_bytes);
        ensure(memory <= place_policy_memory_bytes(n));
    }
}

static void networks_add_up(const struct state *s) {
    struct network *n;
    for (size_t i = 0; (n = index_next(&s->networks, &i));) {
        size_t users = 0;
        void *value;
        list_each (it, &s->services_changed) {
            struct service *svc = list_entry(it, struct service, changed);
            for (size_t k = 0; k < svc->n_vips; k++) users += svc->vips[k].network == n->id;
        }
        for (size_t k = 0; map_next(&s->tasks, &k, NULL, &value);) {
            struct task *t = value;
            for (size_t j = 0; t->holds && j < t->n_addresses; j++)
                users += t->addresses[j].network == n->id;
        }
        ensure(users == n->n_users);
        ensure(!n->retired || users);
    }
}

/* Whom an address is kept for is there, and asks for it. */
static void reservations_are_asked_for(const struct state *s) {
    struct network *n;
    for (size_t i = 0; (n = index_next(&s->networks, &i));) {
        const struct service *owner;
        for (size_t k = 0; (owner = index_next(&n->reserved, &k));) {
            bool there = false;
            list_each (it, &s->services_changed)
                there |= list_entry(it, struct service, changed) == owner;
            ensure(there);
            const struct spec_service *def = spec_find(state_spec_of(owner), owner->name);
            bool asks = false;
            for (size_t j = 0; def && j < def->def->n_networks; j++)
                asks |= *def->def->networks[j]->ipv4_address;
            ensure(asks);
        }
    }
}

void invariants_snapshot(const struct state *s) {
    uint8_t *first, *second;
    size_t n, m;
    ensure(state_encode(s, &first, &n) == 0);
    struct state copy;
    struct err err = {0};
    state_init(&copy);
    if (state_decode(&copy, first, n, &err) < 0) {
        fprintf(stderr, "%s\n", err.text);
        ensure(false);
    }
    ensure(state_encode(&copy, &second, &m) == 0);
    ensure(n == m && memcmp(first, second, n) == 0);
    state_fini(&copy);
    mem_free(first);
    mem_free(second);
}

/* Else a scheduler that has just started would refuse what the others take. */
static void sums_are_no_less(const struct state *s) {
    const struct derived_most *m = &s->derived.most;
    uint64_t view, tasks;
    ensure(!m->has_bytes || m->rules != s->rules || m->bytes >= quota_bytes_all(s));
    if (!m->has_told || m->nodes != map_len(&s->nodes)) return;
    quota_nodes_total_bytes(s, &view, &tasks);
    ensure(m->view >= view && m->tasks >= tasks);
}

void invariants_check(const struct state *s) {
    sums_are_no_less(s);
    addresses_have_one_holder(s);
    slots_are_kept(s);
    nodes_add_up(s);
    networks_add_up(s);
    reservations_are_asked_for(s);
}

/* --- at rest --------------------------------------------------------------------------------- */

static bool is_paused(const struct service *svc) {
    list_each (it, &svc->tasks)
        if (rule_paused(list_entry(it, struct task, service_link))) return true;
    return false;
}

/* Something of its app has failed for good, or it or its update is paused, so that others wait for ever. */
static bool excused(const struct state *s, const struct service *svc) {
    void *value;
    for (size_t i = 0; map_next(&svc->app->services, &i, NULL, &value);) {
        const struct service *o = value;
        const struct spec_service *w = update_target(o);
        if (o->update.phase == ORLOP__UPDATE_PHASE__UPDATE_PAUSED || is_paused(o)) return true;
        if (w && gate_check(s, o, w, NULL) == GATE_NEVER) return true;
    }
    return false;
}

/* It reserves what no node has left. */
static bool lacks_room(const struct state *s, const struct task *t) {
    void *n;
    if (t->node || !rule_lives(t) || !t->def->def->resources) return false;
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &n);)
        if (rule_fits(n, t->def, NULL) == 0) return false;
    return true;
}

/* The services of one release are accepted together (scheduler/plan/release.h). */
static bool has_paused_peer(const struct service *svc) {
    void *each;
    for (size_t i = 0; map_next(&svc->app->services, &i, NULL, &each);) {
        const struct service *peer = each;
        if (peer->restarted_idx != svc->restarted_idx || !update_is_under_way(peer)) continue;
        list_each (it, &peer->tasks)
            if (rule_paused(list_entry(it, struct task, service_link))) return true;
    }
    return false;
}

/* A candidate without replicas cannot be judged. Only a canary or pending removals need that verdict. */
static bool waits_for_start(const struct service *svc) {
    const struct spec *p = svc->app->spec;
    const struct spec_service *def = spec_find(p, svc->name);
    if (!def || svc->update.phase != ORLOP__UPDATE_PHASE__UPDATE_ROLLING || rule_active(svc))
        return false;
    return (def->def->canary && !svc->update.promoted) ||
           (p->requested && spec_find(p->requested, svc->name));
}

/* SVC has done its part. The service that the release waits for is judged by itself. */
static bool waits_for_release(const struct service *svc) {
    /* The state's clock stands still while no entry is written. */
    const int64_t later_ms = svc->app->state->now_ms + UPDATE_SILENT_MS;
    struct verdict v;
    plan_release_verdict(NULL, svc->app, later_ms, &v);
    return !verdict_is_due(&v) && (trial_is_stopped(svc) || trial_has_passed(svc, later_ms));
}

/* Each slot has a current task that is ready, unless one has failed for good. */
static int settled(const struct state *s, const struct service *svc, struct err *why) {
    if (release_keeps_for_logs(svc)) return 0;
    if (svc->removed)
        return err_say(why, -EAGAIN, "service %s of %s is not gone", svc->name, svc->app->name);
    const struct spec_service *wanted = rule_wanted(svc);
    if (gate_check(s, svc, wanted, NULL) != GATE_OPEN && excused(s, svc)) return 0;
    if (update_is_blocked(svc) && !excused(s, svc)) /* I23 */
        return err_say(why, -EAGAIN, "the update of %s in %s is blocked", svc->name,
                       svc->app->name);
    bool failed = false, paused = false;
    uint32_t ready = 0;
    struct slots seen = {0};
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        paused |= rule_paused(t) || lacks_room(s, t); /* an update waits for it */
        failed |= rule_current(t) && rule_final(t) && !rule_replaceable(t) && !rule_ready(t);
        failed |= rule_current(t) && t->status.failures >= UPDATE_FAILURES; /* again and again */
        bool serves = rule_is_kept_by_paused_update(t) || (rule_current(t) && rule_ready(t));
        if (serves && rule_wants(svc, t->slot) && slots_add(&seen, t->slot)) ready++;
    }
    if (update_is_under_way(svc) && !paused && !has_paused_peer(svc) && !waits_for_start(svc) &&
        !waits_for_release(svc)) /* I23 */
        return err_say(why, -EAGAIN, "the update of %s in %s goes on", svc->name, svc->app->name);
    if (failed || paused || ready == rule_active(svc)) return 0;
    return err_say(why, -EAGAIN, "%s of %s has %u of %u replicas", svc->name, svc->app->name, ready,
                   rule_active(svc));
}

int invariants_at_rest(const struct state *s, struct err *why) {
    void *value, *inner;
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) {
        const struct app *a = value;
        if (a->removing) return err_say(why, -EAGAIN, "app %s is not removed yet", a->name);
        bool undecided = false;
        for (size_t k = 0; map_next(&a->services, &k, NULL, &inner);) {
            int r = settled(s, inner, why);
            if (r < 0) return r;
            const struct service *svc = inner;
            undecided |=
                svc->update.phase == ORLOP__UPDATE_PHASE__UPDATE_ROLLING || svc->legacy.spec;
        }
        if (a->spec->requested && !undecided && !*a->spec->revert_reason &&
            swaps_check_none_in_progress(s, a->name, NULL) == 0) /* I23 */
            return err_say(why, -EAGAIN, "the removals of %s are pending for no reason", a->name);
    }
    return 0;
}
