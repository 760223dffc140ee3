// SPDX-License-Identifier: Apache-2.0
#include "rules.h"

#include <errno.h>
#include <stdio.h>

#include "identities.h"
#include "proto/base/str.h"
#include "proto/model/autoscale.h"
#include "proto/model/constraint.h"
#include "proto/model/microvm.h"
#include "proto/model/shared_ns.h"
#include "proto/model/userns_mode.h"
#include "scheduler/state/nodes/devices.h"
#include "scheduler/state/nodes/node_support.h"
#include "slots.h"
#include "swap_locks.h"

const struct spec_service *rule_wanted(const struct service *svc) {
    if (svc->removed || svc->app->removing) return NULL;
    return state_def_in(state_spec_of(svc), svc);
}

bool rule_oneoff_over(const struct service *svc) {
    if (!svc->oneoff || list_empty(&svc->tasks)) return false;
    return rule_final(list_entry(svc->tasks.prev, struct task, service_link));
}

const struct spec_service *rule_reverted_def(const struct service *svc) {
    if (!svc || state_spec_of(svc) == state_newest_spec(svc)) return NULL;
    return svc->app->owner.set && state_version_at_least(svc, RULES_BACK_IN_QUOTA)
               ? rule_wanted(svc)
               : NULL;
}

/* What the newest revision says of SVC. WANTED: rule_wanted. */
static const struct spec_service *newest_def(const struct service *svc,
                                             const struct spec_service *wanted) {
    if (!wanted || state_spec_of(svc) == state_newest_spec(svc)) return wanted;
    return state_def_in(state_newest_spec(svc), svc);
}

static uint32_t replicas_requested(const struct service *svc, const struct spec_service *w) {
    if (w && w->def->autoscale) return autoscale_within(w->def, svc->scale.replicas);
    if (!w || !w->def->replicas || !spec_is_global(w)) return w ? w->def->replicas : 0;
    const struct state *s = svc->app->state;
    const struct spec_service *back = rule_reverted_def(svc);
    /* Quotas count one for each node, and numbers have gaps: only a global service leaves those out. */
    return back && !spec_is_global(back) ? (uint32_t) map_len(&s->nodes) : s->last_number;
}

bool rule_allows_one_replica(const Orlop__Service *def) {
    for (size_t i = 0; i < def->n_networks; i++)
        if (*def->networks[i]->ipv4_address || *def->networks[i]->ipv6_address) return true;
    return *def->container_name;
}

/* The last good revision may not allow the count of the failed one. */
static uint32_t replicas_by(const struct service *svc, const struct spec_service *newest) {
    uint32_t count = replicas_requested(svc, newest);
    if (count <= 1 || !svc->update.good || !state_version_at_least(svc, RULES_SINGLE_REPLICA))
        return count;
    const struct spec_service *w = rule_wanted(svc);
    return w && w != newest && !spec_is_global(w) && rule_allows_one_replica(w->def) ? 1 : count;
}

uint32_t rule_replicas(const struct service *svc) {
    return replicas_by(svc, newest_def(svc, rule_wanted(svc)));
}

/* By its row, which a node cannot change. Without one it speaks by api.sock, as a single machine does. */
static bool is_manager(const struct node *n) {
    const Orlop__StoredPrincipal *p = identities_find_including_removed(n->state, n->name);
    return !p || n->state->rules < RULES_MANAGERS || role_of_name(p->role) == ROLE_SCHEDULER;
}

static struct constraint_node seen_as(const struct node *n) {
    return (struct constraint_node){
        n->name,    n->inventory->hostname, n->inventory->arch,
        &n->labels, is_manager(n),          n->state->rules < RULES_LABELS_ANY_CASE};
}

bool rule_meets(const struct node *n, const char *constraint) {
    const struct constraint_node is = seen_as(n);
    struct constraint c;
    return constraint_parse(constraint, &c, NULL) == 0 && constraint_holds(&c, &is);
}

int rule_allows(const struct node *n, const struct spec_service *def, struct err *why) {
    const Orlop__Placement *p = def->def->placement;
    int r = node_support_check(n, def, why);
    if (!r) r = devices_check_present(n, def->def, why);
    if (r < 0) return r;
    if (userns_wanted(def->def) && !n->inventory->user_namespaces &&
        n->state->rules >= RULES_USERNS)
        return err_say(why, -ENOSPC, "%s needs a user namespace, which node %s does not support",
                       def->def->name, n->name);
    if (!microvm_wanted(def->def) && !def->for_managers && !(p && p->n_constraints)) return 0;
    const struct constraint_node is = seen_as(n);
    if (microvm_wanted(def->def) && str_empty(n->inventory->microvms))
        return err_say(why, -ENOSPC, "%s requires a micro-VM, which node %s cannot run: %s",
                       def->def->name, n->name, n->inventory->no_microvms);
    if (def->for_managers && !is.manager)
        return err_say(why, -ENOSPC,
                       "%s has administrator access through docker.sock, and node %s is not a "
                       "scheduler: the constraint `node.id == %s` allows it there",
                       def->def->name, n->name, n->name);
    for (size_t i = 0; p && i < p->n_constraints; i++) {
        struct constraint c;
        if (constraint_parse(p->constraints[i], &c, why) < 0) return -EINVAL;
        if (!constraint_holds(&c, &is))
            return err_say(why, -ENOSPC, "%s requires a node with %s; node %s does not match",
                           def->def->name, p->constraints[i], n->name);
    }
    return 0;
}

/* A node that is not there, or takes nothing new, keeps what it has. */
static bool wants_on(const struct service *svc, const struct spec_service *def, uint32_t number) {
    const struct state *s = svc->app->state;
    const struct node *n = state_node_numbered(s, number);
    const struct task *t = n ? rule_newest(s, svc, number) : NULL;
    if (!n || n->mode == ORLOP__NODE_MODE__NODE_DRAINING || rule_allows(n, def, NULL) < 0)
        return false;
    if ((n->up && n->mode == ORLOP__NODE_MODE__NODE_ACTIVE) || (t && t->node == n)) return true;
    return t && n->up && swaps_will_restart_slot(svc, number) && swaps_last_assigned(t);
}

static struct wish wish_of_people(const struct service *svc) {
    const struct spec_service *w = rule_wanted(svc), *newest = newest_def(svc, w);
    bool global = newest && newest->def->replicas && spec_is_global(newest) && spec_is_global(w);
    return (struct wish){svc, w, global ? UINT32_MAX : replicas_by(svc, newest)};
}

bool rule_slots_are_nodes(const struct service *svc) {
    return state_version_at_least(svc, RULES_SHARES_HOLD) &&
           wish_of_people(svc).last_slot == UINT32_MAX;
}

bool rule_is_gap(const struct service *svc, uint32_t slot) {
    return !state_node_numbered(svc->app->state, slot) && rule_slots_are_nodes(svc);
}

struct wish rule_desired(const struct service *svc) {
    return svc->held ? (struct wish){svc, rule_wanted(svc), 0} : wish_of_people(svc);
}

bool rule_desires(const struct wish *w, uint32_t slot) {
    if (!w->def || slot < 1 || slot > w->last_slot || slots_has(&w->svc->resting, slot))
        return false;
    return !spec_is_global(w->def) || wants_on(w->svc, w->def, slot);
}

bool rule_wants(const struct service *svc, uint32_t slot) {
    const struct wish w = rule_desired(svc);
    return rule_desires(&w, slot);
}

static uint32_t active_nodes(const struct service *svc) {
    const struct wish w = rule_desired(svc);
    uint32_t n = 0;
    list_each (it, &svc->app->state->nodes_changed) {
        const struct node *node = list_entry(it, struct node, changed);
        n += node->up && rule_desires(&w, node->number);
    }
    return n;
}

uint32_t rule_active(const struct service *svc) {
    const struct spec_service *w = rule_wanted(svc);
    if (w && spec_is_global(w)) return active_nodes(svc);
    uint32_t replicas = rule_replicas(svc);
    return replicas > svc->n_resting ? replicas - svc->n_resting : 0;
}

/* The newest task of the slot that T has, in another service of its app. */
static const struct task *mate(const struct task *t, const char *service) {
    const struct service *svc = map_get(&t->service->app->services, service);
    return svc ? rule_newest(svc->app->state, svc, t->slot) : NULL;
}

int rule_joined_node(const struct task *t, const struct node **ret, struct err *why) {
    const char *joined[SHARED_NS_MAX];
    size_t n = shared_ns_services(t->def->def, joined);
    *ret = NULL;
    for (size_t i = 0; i < n; i++) {
        const struct task *o = mate(t, joined[i]);
        if (!o || !o->node || !rule_started(o) || rule_final(o) || o->want != ORLOP__WANT__WANT_RUN)
            return err_say(why, -EAGAIN, "waits for %s to run, whose namespace it shares",
                           joined[i]);
        if (*ret && *ret != o->node)
            return err_say(why, -EAGAIN, "%s and %s, whose namespaces it shares, are on two nodes",
                           joined[0], joined[i]);
        *ret = o->node;
    }
    return 0;
}

/* Those whose namespaces it shares have moved. */
static bool left_behind(const struct task *t) {
    const char *joined[SHARED_NS_MAX];
    if (t->service->oneoff && state_version_at_least(t->service, RULES_ONEOFFS_RUN_ONCE))
        return false;
    size_t n = t->node ? shared_ns_services(t->def->def, joined) : 0;
    for (size_t i = 0; i < n; i++) {
        const struct task *o = mate(t, joined[i]);
        if (o && o->node && o->node != t->node && rule_started(o)) return true;
    }
    return false;
}

bool rule_is_as(const struct task *t, const struct spec_service *wanted) {
    return wanted && !t->renew && t->generation >= t->service->current_from &&
           spec_is_alike(wanted, t->def) && !left_behind(t);
}

bool rule_current(const struct task *t) {
    return rule_is_as(t, rule_wanted(t->service));
}

bool rule_is_oneshot(const struct service *svc) {
    const struct spec_service *now = state_def_in(svc->app->spec, svc);
    return svc->oneoff || (now && now->once);
}

bool rule_is_fenced(const struct task *t) {
    return t->node->leased || t->def->def->on_partition != ORLOP__SERVICE__ON_PARTITION__STOP;
}

bool rule_paused(const struct task *t) {
    const Orlop__TaskOrders *o = &t->more->orders;
    return o->pause_attempt && o->pause_attempt == t->status.attempt &&
           o->pause_boot == t->status.boot && t->status.state == ORLOP__TASK_STATE__RUNNING;
}

bool rule_healthy(const struct task *t) {
    return t->want == ORLOP__WANT__WANT_RUN && !rule_paused(t) &&
           t->status.state == ORLOP__TASK_STATE__RUNNING &&
           (t->status.health == ORLOP__HEALTH__HEALTH_NONE ||
            t->status.health == ORLOP__HEALTH__HEALTH_HEALTHY);
}

bool rule_serving(const struct task *t) {
    return rule_healthy(t) && t->node && t->node->up;
}

bool rule_serving_to(const struct task *t, const struct node *n) {
    return rule_healthy(t) && t->node && (t->node->up || t->node == n);
}

static bool ended_with_0(const struct task *t) {
    return t->want == ORLOP__WANT__WANT_RUN && t->status.state == ORLOP__TASK_STATE__COMPLETE;
}

static bool may_complete(const struct task *t) {
    return !state_version_at_least(t->service, RULES_SERVING_STAYS) || rule_is_oneshot(t->service);
}

bool rule_ready(const struct task *t) {
    return rule_serving(t) || (ended_with_0(t) && may_complete(t));
}

bool rule_exited_ok(const struct task *t) {
    return ended_with_0(t) && !may_complete(t);
}

bool rule_went_with_node(const struct task *t) {
    return t->lost || (state_version_at_least(t->service, RULES_SERVING_STAYS) &&
                       t->status.state == ORLOP__TASK_STATE__FAILED && !t->status.attempt &&
                       map_len(&t->service->app->state->nodes) > 1);
}

bool rule_has_slot(const struct task *t) {
    return rule_lives(t) || (rule_ready(t) && rule_current(t));
}

bool rule_replaceable(const struct task *t) {
    if (!rule_final(t) || t->service->oneoff) return false;
    return rule_went_with_node(t) || t->status.state >= ORLOP__TASK_STATE__SHUTDOWN;
}

bool rule_over(const struct task *t) {
    return rule_final(t) && t->want == ORLOP__WANT__WANT_RUN && rule_current(t) &&
           !rule_replaceable(t);
}

const struct task *rule_beside(const struct service *svc, uint32_t slot, const struct task *t) {
    const struct task *o = t ? t : rule_newest(svc->app->state, svc, slot);
    while (o && o->older) o = o->older;
    while (o && (o == t || !rule_lives(o))) o = o->newer;
    return o;
}

bool rule_slot_free(const struct task *t) {
    bool left = t->want == ORLOP__WANT__WANT_STOP || t->status.state == ORLOP__TASK_STATE__ORPHANED;
    return !t->holds || (t->node && !t->node->up && left && rule_is_fenced(t));
}

struct task *rule_newest(const struct state *s, const struct service *svc, uint32_t slot) {
    (void) s;
    return state_newest(svc, slot);
}

const struct task *rule_container(const struct state *s, const struct service *svc, uint32_t slot) {
    const struct task *newest = rule_newest(s, svc, slot);
    const struct task *older = newest && rule_out(newest) ? rule_beside(svc, slot, newest) : NULL;
    return older ? older : newest;
}

bool rule_is_container(const struct state *s, const struct task *t) {
    return !rule_final(t) || (!t->forget && rule_container(s, t->service, t->slot) == t);
}

bool rule_has_ports(const struct service *svc) {
    if (!svc->app->spec->app->ports_at_run || !state_version_at_least(svc, RULES_PORTS_AT_RUN))
        return true;
    list_each (it, &svc->tasks)
        if (!rule_final(list_entry(it, struct task, service_link))) return true;
    const struct wish w = wish_of_people(svc);
    for (uint32_t slot = 1; slot <= rule_replicas(svc); slot++) {
        const struct task *t = rule_newest(svc->app->state, svc, slot);
        if (rule_desires(&w, slot) && !(t && rule_over(t))) return true;
    }
    return false;
}
