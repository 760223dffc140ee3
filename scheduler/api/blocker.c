// SPDX-License-Identifier: Apache-2.0
#include "blocker.h"

#include <string.h>

#include "proto/base/disk.h"
#include "proto/base/str.h"
#include "proto/model/shared_ns.h"
#include "scheduler/core/feature.h"
#include "scheduler/core/task_report.h"
#include "scheduler/plan/plan.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/data/data_left_behind.h"
#include "scheduler/state/identity/members.h"
#include "scheduler/state/placement/rules_place.h"
#include "scheduler/state/reach.h"
#include "scheduler/state/release/rules_update.h"
#include "scheduler/state/release/update.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/rules_move.h"
#include "scheduler/state/state_feature.h"

enum { DEPENDENCY_DEPTH_MAX = 32 };

static char no_blocker[] = "";

static char *or_no_blocker(char *text) {
    return text ? text : no_blocker;
}

void blockers_fini(struct blockers *b) {
    map_fini(&b->dependencies);
}

/* --- nodes ----------------------------------------------------------------------------------- */

static bool is_unreachable(const struct node *n) {
    return n && !n->up && !n->returning_idx;
}

/* RESOURCE names the data on N that T needs, or is "". T may be NULL. */
static char *describe_down_node(struct describe *d, const struct node *n, const char *resource,
                                const struct task *t) {
    char advice[ERR_TEXT_MAX];
    if (map_len(&d->s->nodes) == 1)
        return or_no_blocker(describe_printf(
            d, "node %s is down. Run `orlop doctor` on it to check its agent", n->name));
    const char *demote =
        state_member_on(d->s, n->name)
            ? or_no_blocker(describe_printf(d, "`orlop node demote %s` and ", n->name))
            : "";
    const char *restore = str_starts(resource, "volume ")
                              ? ", or restore a copy with `orlop restore --from SNAPSHOT`"
                              : "";
    if (*restore && d->s->backups) restore = ", or restore its backup as `orlop why` shows";
    if (!*resource)
        return or_no_blocker(describe_printf(
            d, "node %s is down. Start the node; if it is lost, run %s`orlop node rm %s`", n->name,
            demote, n->name));
    const struct task *holder = t ? data_replica_waits_for(t->service, t->slot) : NULL;
    if (holder)
        return or_no_blocker(describe_printf(
            d,
            "node %s is down, and %s is there. Start the node, or run `orlop data rm %s` to start "
            "%s with empty volumes on another node; a snapshot keeps the old ones if %s returns",
            n->name, resource, holder->id, t->service->name, n->name));
    if (t && STATE_FEATURES_CALL(find_task_standby, t, advice))
        return or_no_blocker(describe_printf(
            d,
            "node %s is down, and %s is there. Start the node, or %s. If the node is lost, run "
            "%s`orlop node rm --force %s`, which keeps that copy",
            n->name, resource, advice, demote, n->name));
    return or_no_blocker(
        describe_printf(d,
                        "node %s is down, and %s is there. Start the node; if it is lost, "
                        "run %s`orlop node rm --force %s`, which gives up its data%s",
                        n->name, resource, demote, n->name, restore));
}

/* Work that needs no space is blocked only while N cannot store its assignments. */
static char *disk_blocker(struct describe *d, const struct node *n, bool needs_space) {
    char space[DISK_TEXT_MAX];
    if (!d->agents) return no_blocker;
    const struct agents_info info = agents_info_of(d->agents, n->name);
    if (disk_level(&info.disk) != DISK_FULL ||
        (!needs_space && info.acked_idx >= d->s->applied_idx))
        return no_blocker;
    return or_no_blocker(describe_printf(
        d, "the disk of node %s is full (%s). Free space: `orlop system df` shows what uses it",
        n->name, disk_describe(&info.disk, space)));
}

const char *blocker_of_task_node(struct blockers *b, const struct task *t) {
    char resource[LOCALITY_TEXT_MAX];
    if (!t->holds) return no_blocker;
    if (!is_unreachable(t->node))
        return disk_blocker(b->d, t->node,
                            rule_lives(t) && t->status.state < ORLOP__TASK_STATE__RUNNING);
    return describe_down_node(b->d, t->node, data_pins_task(t, resource) ? resource : "", t);
}

char *blocker_of_data_node(struct describe *d, const struct node *n, bool needs_space) {
    if (is_unreachable(n)) return describe_down_node(d, n, "data of the app", NULL);
    return n ? disk_blocker(d, n, needs_space) : no_blocker;
}

char *blocker_of_swap(struct describe *d, const char *app) {
    char *text = NULL;
    feature_each (f, app_blocker) text = text ? text : f->app_blocker(d, app);
    return or_no_blocker(text);
}

/* --- dependencies ---------------------------------------------------------------------------- */

/* service_started stays met when the dependency fails later. */
static bool may_be_unmet(const struct service *dep, const Orlop__Dependency *on) {
    if (on->condition == ORLOP__DEPENDENCY__CONDITION__HEALTHY ||
        on->condition == ORLOP__DEPENDENCY__CONDITION__COMPLETED)
        return true;
    if (list_empty(&dep->tasks)) return true;
    const struct task *newest = list_entry(dep->tasks.prev, struct task, service_link);
    return !rule_current(newest) || !rule_started(newest);
}

static char *describe_dependency_blocker(struct blockers *b, const struct service *dep) {
    const Orlop__ServiceStatus *st = describe_service(b->d, dep, false);
    if (!st || (st->ready && !st->awaited)) return no_blocker; /* one ready replica is enough */
    const char *cause = blocker_of_service(b, dep, st);
    if (*cause)
        return or_no_blocker(describe_printf(b->d, "it depends on %s: %s", dep->name, cause));
    if (!st->failed) return no_blocker;
    return or_no_blocker(describe_printf(
        b->d, "it depends on %s: %s. Correct that, then run `orlop up`", dep->name, st->detail));
}

static char *dependency_blocker(struct blockers *b, const struct service *svc,
                                const struct spec_service *def) {
    for (size_t i = 0; b->depth < DEPENDENCY_DEPTH_MAX && i < def->def->n_depends_on; i++) {
        const Orlop__Dependency *on = def->def->depends_on[i];
        const struct service *dep = map_get(&svc->app->services, on->service);
        if (!dep || !may_be_unmet(dep, on)) continue;
        char *text = map_get(&b->dependencies, dep->name);
        if (!text) {
            /* Stored first: the definitions of two revisions can form a cycle. */
            if (map_set(&b->dependencies, dep->name, no_blocker) < 0) break;
            b->depth++;
            text = describe_dependency_blocker(b, dep);
            b->depth--;
            if (map_set(&b->dependencies, dep->name, text) < 0) break;
        }
        if (*text) return text;
    }
    return no_blocker;
}

/* Returns NULL if the start conditions of SVC, such as its dependencies, are met. */
static char *start_condition_blocker(struct blockers *b, const struct service *svc,
                                     const struct spec_service *def) {
    struct err why = {0};
    enum gate g = gate_check_with(&b->d->gates, b->d->s, svc, def, &why);
    if (g == GATE_OPEN) return NULL;
    if (g == GATE_NEVER)
        return or_no_blocker(
            describe_printf(b->d, "it %s. Correct that, then run `orlop up`", why.text));
    char *text = dependency_blocker(b, svc, def);
    return *text || !svc->oneoff ? text : blocker_of_swap(b->d, svc->app->name);
}

/* Whether the replica of OWNER in SLOT will not run again without a command. OWNER may be NULL. */
static bool has_ended(const struct service *owner, uint32_t slot) {
    if (!owner || !rule_wanted(owner) || !rule_active(owner)) return true;
    const struct task *t = rule_newest(owner->app->state, owner, slot);
    return t && rule_current(t) && rule_final(t) && !rule_replaceable(t);
}

/* A one-off container does not start the services whose namespaces it shares. NULL: it may yet join them. */
static char *shared_namespace_blocker(struct blockers *b, const struct task *t) {
    const char *owners[SHARED_NS_MAX];
    const size_t n = t->service->oneoff ? shared_ns_services(t->def->def, owners) : 0;
    for (size_t i = 0; i < n; i++)
        if (has_ended(map_get(&t->service->app->services, owners[i]), t->slot))
            return or_no_blocker(describe_printf(
                b->d, "it shares a namespace of %s, which is not running. Run `orlop up %s` first",
                owners[i], owners[i]));
    return NULL;
}

/* --- placement ------------------------------------------------------------------------------- */

/* The planner's reason names a command if it knows a specific one. */
static bool mentions_orlop_command(const struct err *why) {
    return strstr(why->text, "`orlop ") != NULL;
}

static char *describe_placement_failure(struct describe *d, const struct err *why) {
    return or_no_blocker(describe_printf(
        d, "%s%s", why->text,
        mentions_orlop_command(why)
            ? ""
            : ". Change the service's requirements, or provide a node that meets them (`orlop node "
              "label`, `orlop join`, or `orlop scale` to free capacity)"));
}

static bool is_releasing_capacity(const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link)
        if (t->holds && t->node->up && t->want != ORLOP__WANT__WANT_RUN) return true;
    return false;
}

/* An older task of T's slot holds the slot or its fixed address. */
static const char *predecessor_blocker(struct blockers *b, const struct task *t) {
    const char *text = no_blocker;
    for (const struct task *old = t->older; old && !*text; old = old->older)
        if (!leftovers_is_task_on_dead_node(old)) text = blocker_of_task_node(b, old);
    return text;
}

/* The volumes of the predecessor may have been restored elsewhere, so that only its static address is in the way. */
static const char *address_blocker(struct blockers *b, const struct task *t) {
    for (const struct task *old = t->older; old; old = old->older) {
        if (!old->holds || !is_unreachable(old->node) || leftovers_is_task_on_dead_node(old))
            continue;
        return describe_down_node(b->d, old->node, "the container that has its static address",
                                  NULL);
    }
    return predecessor_blocker(b, t);
}

static const char *pending_blocker(struct blockers *b, const struct task *t) {
    char resource[LOCALITY_TEXT_MAX];
    struct err why;
    const struct node *home =
        rule_required_node(b->d->s, t->service, t->spec, t->def, t->slot, resource);
    if (spec_is_global(t->def)) home = state_node_numbered(b->d->s, t->slot);
    if (is_unreachable(home)) return describe_down_node(b->d, home, resource, t);
    char *text = start_condition_blocker(b, t->service, t->def);
    if (!text) text = shared_namespace_blocker(b, t);
    if (text) return text;
    describe_trouble(b->d, t, &why);
    switch (why.code) {
    case -ENOSPC:
        return is_releasing_capacity(t->service) ? no_blocker
                                                 : describe_placement_failure(b->d, &why);
    case -EHOSTDOWN:
        return or_no_blocker(
            describe_printf(b->d, "%s. `orlop node ls` shows which nodes to start", why.text));
    case -ENOENT:
        return or_no_blocker(
            describe_printf(b->d, "%s. Correct that, then run `orlop up`", why.text));
    case -ENODATA: /* a volume is lost, or a rollback, clone or move is replacing it */
        return mentions_orlop_command(&why) ? describe_placement_failure(b->d, &why)
                                            : blocker_of_swap(b->d, t->service->app->name);
    case -EBUSY:
        return predecessor_blocker(b, t);
    case -EADDRINUSE:
        return address_blocker(b, t);
    default:
        return no_blocker;
    }
}

/* T is outdated, and its replacement has not been created. */
static char *replacement_blocker(struct blockers *b, const struct task *t) {
    struct err why = {0};
    char *text = start_condition_blocker(b, t->service, rule_wanted(t->service));
    if (text) return text;
    if (is_releasing_capacity(t->service) || !describe_may_search(t, &b->d->search_steps))
        return no_blocker;
    return plan_successor(b->d->s, t, &why) == -ENOSPC ? describe_placement_failure(b->d, &why)
                                                       : no_blocker;
}

/* --- tasks and services ---------------------------------------------------------------------- */

const char *blocker_of_task(struct blockers *b, const struct task *t) {
    char name[STATE_NAME_MAX];
    struct err why = {0};
    if (rule_is_replaceable_on_down_node(t) && map_len(&b->d->s->nodes) > 1 &&
        describe_may_search(t, &b->d->search_steps) && plan_moves_to(b->d->s, t, &why) == -ENOSPC)
        return or_no_blocker(
            describe_printf(b->d, "node %s is down, and no other node can take over: %s",
                            t->node->name, describe_placement_failure(b->d, &why)));
    const char *text = blocker_of_task_node(b, t);
    if (*text || !rule_lives(t)) return text;
    if (!t->node) return pending_blocker(b, t);
    if (t->status.setup_blocked && rule_current(t))
        return or_no_blocker(
            describe_printf(b->d, "%s cannot restart on node %s: %s. It starts once that is fixed",
                            state_task_name(t, name), t->node->name, t->status.reason));
    if (reach_is_worse_than_predecessor(t, &why))
        return or_no_blocker(describe_printf(
            b->d, "the old container keeps serving, because %s. See `orlop status`", why.text));
    if (!rule_paused(t) || !rule_current(t)) return no_blocker;
    state_task_name(t, name);
    return or_no_blocker(describe_printf(b->d, "%s is paused on node %s. Run `orlop unpause %s`",
                                         name, t->node->name, name));
}

static char *unsaved_data_blocker(struct describe *d, const struct task *t) {
    if (is_unreachable(t->node)) return describe_down_node(d, t->node, "", t);
    feature_each (f, unsaved_blocker) {
        char *text = f->unsaved_blocker(d, t);
        if (text) return text;
    }
    return no_blocker;
}

static const char *removal_blocker(struct blockers *b, const struct service *svc) {
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (leftovers_is_task_on_dead_node(t)) continue;
        const char *text = t->unsaved ? unsaved_data_blocker(b->d, t) : blocker_of_task_node(b, t);
        if (*text) return text;
    }
    return no_blocker;
}

/* Checks all newer tasks of T's slot, because the next one may have been lost with the same node. */
static bool has_replacement(const struct task *t) {
    for (t = t->newer; t; t = t->newer)
        if (rule_lives(t)) return true;
    return false;
}

static bool is_needed_to_settle(const struct task *t) {
    if (rule_out(t) || has_replacement(t)) return false;
    if (!spec_is_global(t->def) || !rule_current(t)) return true;
    const struct node *n = state_node_numbered(t->service->app->state, t->slot);
    return n && n->up; /* a global service wants no replica on a node that is down */
}

const char *blocker_of_service(struct blockers *b, const struct service *svc,
                               const Orlop__ServiceStatus *st) {
    enum { PENDING_EXAMINED_MAX = 16 }; /* each may cost a search of all nodes */
    const struct task *outdated = NULL;
    unsigned pending = 0;
    bool starting = false;
    if (svc->app->removing) return removal_blocker(b, svc);
    if (st->settled || !rule_wanted(svc)) return no_blocker;
    if (svc->held) return blocker_of_swap(b->d, svc->app->name);
    if (describe_is_gated(b->d, svc))
        return or_no_blocker(start_condition_blocker(b, svc, update_target(svc)));
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        starting |= rule_lives(t) && has_replacement(t);
        if (!is_needed_to_settle(t) || (!t->node && ++pending > PENDING_EXAMINED_MAX)) continue;
        const char *text = blocker_of_task(b, t);
        if (*text) return text;
        if (!outdated && t->node && rule_lives(t) && !rule_current(t) &&
            !rule_is_kept_by_paused_update(t))
            outdated = t;
    }
    return outdated && !starting ? replacement_blocker(b, outdated) : no_blocker;
}

static bool is_failing(const struct task *t, int64_t now_ms) {
    return t->status.health == ORLOP__HEALTH__HEALTH_UNHEALTHY || task_report_crash_loop(t, now_ms);
}

/* Replicas move a few at a time, so a stuck replacement also holds up the others of its service. */
int blocker_of_drain(const struct service *svc, struct err *why) {
    char name[STATE_NAME_MAX];
    const struct state *s = svc->app->state;
    struct describe d = {.s = s, .acked_idx = UINT64_MAX, .now_ms = s->now_ms};
    struct blockers b = {.d = &d};
    int r = 0;
    arena_init(&d.arena, DESCRIBE_BUDGET_BYTES);
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        if (!rule_lives(t) || !t->older || !rule_must_leave_node(t->older)) continue;
        const char *text = blocker_of_task(&b, t);
        if (*text)
            r = err_say(why, -EBUSY, "a replacement is blocked: %s", text);
        else if (is_failing(t, d.now_ms))
            r = err_say(why, -EBUSY, "a replacement is failing: see `orlop why %s`",
                        state_task_name(t, name));
        if (r) break;
    }
    blockers_fini(&b);
    arena_fini(&d.arena);
    return r;
}
