// SPDX-License-Identifier: Apache-2.0
#include "health.h"

#include <errno.h>
#include <stdio.h>

#include "scheduler/api/describe.h"
#include "scheduler/features/backups/state/backups.h"
#include "scheduler/features/snapshots/leader.h"
#include "scheduler/features/snapshots/state/info.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/problems/derive.h"
#include "scheduler/raft/store.h"
#include "scheduler/state/data/data_records.h"

enum {
    LATE_MARGIN_MS = 10000,
    SETTLE_MS = 5000, /* a new leader has to query the standby node first */
};

enum health { READY, COPYING, LATE, MISSING, NO_ROOM, NO_QUORUM };

static enum health assess_first_copy(const struct standby *b, const struct err *failure,
                                     struct err *why) {
    /* The volumes count as lost until then, and the remedy for that would delete them. */
    if (backups_is_restoring(b->state, b->owner->app->name)) {
        err_say(why, -EAGAIN, "the app is being restored from a backup");
        return COPYING;
    }
    int r = standby_check_primary_volumes(b, why);
    if ((r < 0 && r != -EAGAIN) || (!b->row && !standby_choose_node(b, why))) return MISSING;
    if (!r)
        err_say(why, -EAGAIN, "%s",
                failure->code ? failure->text : "the first copy is not complete yet");
    return failure->code && !snapshots_is_transient(failure->code) ? MISSING : COPYING;
}

/* What the schedulers could do without the primary node. */
enum quorum { QUORUM_SURVIVES, QUORUM_NEEDS_TAKEOVER, QUORUM_ENDS };

static bool is_scheduler_of(const struct state *s, uint64_t id, const struct node *n) {
    for (size_t i = 0; i < s->n_members; i++)
        if (s->members[i].id == id) return str_eq(s->members[i].node, n->name);
    return false;
}

static enum quorum quorum_without_primary(const struct sched *s, const struct standby *b) {
    struct store_view v;
    unsigned voters = 0, surviving_voters = 0, survivors = 0;
    if (!s->cluster || !b->primary || !b->primary->up) return QUORUM_SURVIVES;

    store_get_membership_status(s->store, &v);
    for (size_t i = 0; i < v.n; i++) {
        const struct store_member *m = &v.members[i];
        const bool survives = m->heard && !is_scheduler_of(b->state, m->id, b->primary);
        voters += m->role == STORE_VOTER;
        surviving_voters += survives && m->role == STORE_VOTER;
        survivors += survives;
    }
    if (surviving_voters > voters / 2) return QUORUM_SURVIVES;
    return voters == 1 && survivors ? QUORUM_NEEDS_TAKEOVER : QUORUM_ENDS;
}

/* The node's error advises to delete the copy on a disk that has just returned, but that is about to become a snapshot. */
static struct err last_copy_failure(const struct sched *s, const struct standby *b) {
    const struct standby_tracker *t = standby_tracker_find(s, b);
    struct err failure = t ? t->failure : (struct err){0};
    for (size_t i = 0; failure.code == -EEXIST && b->row && i < b->n_volumes; i++)
        if (data_records_volume_on_absent_disk(b->state, b->volumes[i], b->row->node))
            err_say(&failure, -EEXIST,
                    "node %s has the volumes from before the failover again, which are saved first",
                    b->row->node);
    return failure;
}

static enum health assess_copy(const struct sched *s, const struct standby *b,
                               const struct standby_facts *facts, struct err *why) {
    struct err failure = last_copy_failure(s, b);
    int r = b->row ? standby_check_node(b, b->node, why) : 0;
    if (r < 0)
        return r == -ENOSPC && b->node->mode == ORLOP__NODE_MODE__NODE_ACTIVE ? NO_ROOM : MISSING;
    if (!standby_has_copy(b)) return assess_first_copy(b, &failure, why);
    if (facts->copy.code) {
        err_say(why, -ENODATA, "the files of its copy %s node %s",
                facts->copy.code == -EUCLEAN ? "were changed on" : "are gone from", b->row->node);
        return MISSING;
    }
    if (standby_check_covers_all_data(b, why) < 0) return MISSING;
    *why = facts->images;
    if (why->code) return why->code == -EINPROGRESS ? COPYING : MISSING;
    const bool too_lossy =
        b->policy->max_loss_ms && failover_check_automatic(b, facts, why) == -ETIME;
    if (facts->age_known && !too_lossy &&
        (uint64_t) facts->age_ms <= 2 * b->policy->every_ms + LATE_MARGIN_MS)
        return READY;
    const bool has_cause = standby_check_primary_volumes(b, &failure) < 0 || failure.code;
    err_say(why, -ETIME, "%s%s%s",
            !facts->age_known ? "the age of the copy is unknown"
            : too_lossy       ? "the copy is too old for `max_loss`"
                              : "the next copy is overdue",
            has_cause ? ": " : "", failure.text);
    return LATE;
}

static enum health assess_standby_health(const struct sched *s, const struct standby *b,
                                         const struct standby_facts *facts, struct err *why) {
    const enum health health = assess_copy(s, b, facts, why);
    if (health != READY || quorum_without_primary(s, b) != QUORUM_ENDS) return health;

    err_say(why, -ENOLINK, "without node %s, too few schedulers would be left for a failover",
            b->primary->name);
    return NO_QUORUM;
}

/* The last swap of the app, if that was a failover of B to its standby node and did not succeed; otherwise NULL. */
static const Orlop__Swap *find_failed_failover(const struct standby *b) {
    const Orlop__Swap *w = snaps_find_app_swap(b->state, b->owner->app->name);
    if (!w || !w->failover || !b->row) return NULL;

    const bool has_failed = w->back || w->phase == ORLOP__SWAP__PHASE__FAILED;
    const bool is_same =
        str_eq(w->failover->service, b->owner->name) && str_eq(w->failover->to, b->row->node);
    /* A copy takes the same steps as a failover does before it changes anything. */
    const bool is_disproved = !w->back && b->row->ready->unix_ms > w->since_unix_ms;
    return has_failed && is_same && !is_disproved && *w->text ? w : NULL;
}

/* What the user should know about a ready standby, if WHY says nothing yet. */
static void add_reservation(const struct sched *s, const struct standby *b, struct err *why) {
    const Orlop__Swap *failed = find_failed_failover(b);
    /* A primary that has only lost its volumes still votes. */
    const bool is_last_copy = standbys_is_last_copy(b->state, b->row);
    if (why->code) return;
    if (failed)
        err_say(why, -EIO, "its last failover did not succeed: %s", failed->text);
    else if (!is_last_copy && quorum_without_primary(s, b) == QUORUM_NEEDS_TAKEOVER)
        err_say(why, -ENOLINK,
                "node %s has the only vote, so a failover needs `orlop recover` first",
                b->primary->name);
}

Orlop__StandbyStatus *standby_status(const struct sched *s, const struct standby *b,
                                     struct arena *a) {
    static const char *const names[] = {
        [READY] = "ready",     [COPYING] = "copying", [LATE] = "late",
        [MISSING] = "missing", [NO_ROOM] = "no room", [NO_QUORUM] = "no quorum"};
    const struct standby_tracker *t = standby_tracker_find(s, b);
    const struct standby_facts facts = standby_facts_of(s, b);
    struct err why = {0};
    const enum health health = assess_standby_health(s, b, &facts, &why);
    Orlop__StandbyStatus *m = pb_new(a, standby_status);
    if (!m) return NULL;
    if (health == READY) add_reservation(s, b, &why);
    str_make_printable(why.text, "");
    m->app = b->owner->app->spec->app->name;
    m->tenant = b->owner->app->spec->app->tenant;
    m->service = b->owner->name;
    m->state = arena_strdup(a, names[health]);
    m->reason = arena_strdup(a, why.text);
    m->automatic =
        (health == READY || health == LATE) && failover_check_automatic(b, &facts, NULL) == 0;
    if (b->primary) m->primary = b->primary->name;
    if (b->row) m->node = b->row->node;
    if (t) m->pause_us = t->pause_us;
    if (b->row && standby_has_copy(b)) {
        m->lag_known = facts.age_known;
        m->lag_ms = (uint64_t) facts.age_ms;
        m->copy_unix_ms = b->row->ready->unix_ms;
    }
    return a->exhausted ? NULL : m;
}

int standby_service_status(struct describe *d, const struct service *svc,
                           Orlop__ServiceStatus *out) {
    if (!d->sched) return 0;
    struct standby b;
    return !standby_of(svc, &b) || (out->standby = standby_status(d->sched, &b, &d->arena))
               ? 0
               : -ENOMEM;
}

/* Without a leader only the record is known. `orlop recover` shows it before a takeover. */
static Orlop__StandbyStatus *recorded_standby_status(const struct standby *b, struct arena *a) {
    Orlop__StandbyStatus *m = pb_new(a, standby_status);
    struct err omitted = {0};
    if (!m) return NULL;
    m->app = b->owner->app->spec->app->name;
    m->tenant = b->owner->app->spec->app->tenant;
    m->service = b->owner->name;
    m->state = arena_strdup(a, "unknown");
    if (b->primary) m->primary = b->primary->name;
    if (b->row) m->node = b->row->node;
    if (b->row && standby_has_copy(b)) m->copy_unix_ms = b->row->ready->unix_ms;
    if (m->copy_unix_ms && standby_check_covers_all_data(b, &omitted) < 0) {
        str_make_printable(omitted.text, "");
        m->reason = arena_strdup(a, omitted.text);
    }
    return a->exhausted ? NULL : m;
}

int standby_cluster_status(const struct sched *s, const char *tenant, struct arena *a,
                           Orlop__ClusterStatus *out) {
    struct standby b;
    map_each (const struct app, app, &s->state.apps) {
        if (*tenant && !str_eq(tenant, app->owner.name)) continue;
        for (size_t k = 0; out->n_standbys < STANDBYS_MAX && standby_next(app, &k, &b);)
            PB_LIST_ADD(a, out, standbys,
                        s->ready ? standby_status(s, &b, a) : recorded_standby_status(&b, a));
    }
    return a->exhausted ? -ENOMEM : 0;
}

/* --- problems -------------------------------------------------------------------------------- */

/* True if a failover of B is in progress, or waits only for the lease of its down node to expire. */
static bool describe_coming_failover(const struct standby *b, const struct standby_facts *facts,
                                     char ret[static ERR_TEXT_MAX]) {
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    Orlop__SwapBeginRequest unused = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    struct err why = {0};
    const Orlop__Swap *w = snaps_find_app_swap(b->state, b->owner->app->name);
    if (!b->row || !b->node || !b->node->up) return false;

    if (w && w->failover && !w->back && w->phase < ORLOP__SWAP__PHASE__STARTING &&
        str_eq(w->failover->service, b->owner->name)) {
        snprintf(ret, ERR_TEXT_MAX, "wait: Orlop is failing over to the standby on node %s",
                 w->failover->to);
        return true;
    }

    const bool is_fenced = facts->primary_disk.blocks_stops;
    const bool is_planned =
        b->primary && !b->primary->up && (!b->primary->returning_idx || is_fenced) &&
        standby_service_should_run(b->owner) && !standbys_is_swapping(b->state, b->row) &&
        failover_plan_if_due(&a, b, facts, &unused, &why) >= 0 && unused.swap;
    if (!is_planned) return false;
    const int64_t left_ms = failover_fence_timeout_ms(b, NULL) - facts->silent_ms;
    snprintf(ret, ERR_TEXT_MAX,
             "wait: Orlop will fail over to the standby on node %s by itself in about %lld s, "
             "unless node %s returns first",
             b->node->name, (long long) (left_ms > 0 ? left_ms : 0) / 1000 + 1, b->primary->name);
    return true;
}

bool standby_automatic_recovery(const struct sched *s, const struct service *svc,
                                char ret[static ERR_TEXT_MAX]) {
    struct standby b;
    for (size_t i = 0; standby_next(svc->app, &i, &b);)
        for (size_t k = 0; b.row && k < b.n_members; k++) {
            if (b.members[k] != svc) continue;
            const struct standby_facts facts = standby_facts_of(s, &b);
            return describe_coming_failover(&b, &facts, ret);
        }
    return false;
}

/* A standby needs its two nodes, and a majority of the schedulers. */
static const struct node *find_down_node(const struct standby *b, enum health health) {
    if (b->primary && !b->primary->up) return b->primary;
    if (b->node && !b->node->up) return b->node;
    for (size_t i = 0; health == NO_QUORUM && i < b->state->n_members; i++) {
        const struct node *n = state_node(b->state, b->state->members[i].node);
        if (n && !n->up) return n;
    }
    return NULL;
}

static void report_standby_problems(const struct problem_sink *to, const struct sched *s,
                                    const struct standby *b) {
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    Orlop__SwapBeginRequest unused = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    const struct standby_facts facts = standby_facts_of(s, b);
    struct finding f = {
        .kind = PROBLEM_FAILOVER_BLOCKED, .service = b->owner, .delay_ms = SETTLE_MS};
    struct err why = {0}, blocked = {0};
    const Orlop__Swap *w = snaps_find_app_swap(b->state, b->owner->app->name);
    if (b->node && !b->node->up && w && w->failover && w->phase == ORLOP__SWAP__PHASE__SWAPPING &&
        str_eq(w->failover->service, b->owner->name))
        problem_report(to, f,
                       "its failover is waiting for node %s: start that node, or give up its data "
                       "and cancel the failover with `orlop node rm --force %s`",
                       b->node->name, b->node->name);
    const enum health health = assess_standby_health(s, b, &facts, &why);
    const bool is_due = failover_plan_if_due(&a, b, &facts, &unused, &blocked) < 0;
    f.down_node = find_down_node(b, health);
    struct finding automatic = f;
    if (!b->policy->max_loss_ms && b->row && standbys_is_last_copy(b->state, b->row) &&
        !facts.copy.code)
        automatic.template = "run `orlop failover -p APP SERVICE`";
    const bool has_failed_disk =
        failover_disk_has_failed(b, &facts) || facts.primary_disk.blocks_stops;
    if (has_failed_disk && standby_has_copy(b) && !facts.copy.code &&
        facts.standby_disk.kind == DISK_FAULT_NONE)
        automatic.template =
            "fix the disk of the primary node, or run `orlop failover --force -p APP SERVICE`";
    if (is_due || (health == READY && why.code))
        problem_report(to, automatic, "it cannot fail over automatically: %s",
                       is_due ? blocked.text : why.text);

    const Orlop__Swap *failed = find_failed_failover(b);
    if (failed && !is_due && standbys_is_last_copy(b->state, b->row))
        problem_report(to, f, "its last failover did not succeed: %s", failed->text);
    if (health == READY) return;
    if (health == NO_QUORUM) {
        f.kind = PROBLEM_STANDBY_NO_QUORUM;
        if (b->state->n_members == 1)
            f.template = "add a second scheduler; `orlop help availability` also has the steps for "
                         "a server that has returned as a worker";
        problem_report(to, f, "its standby could not take over: %s", why.text);
        return;
    }
    f.kind = health == LATE      ? PROBLEM_STANDBY_LATE
             : health == NO_ROOM ? PROBLEM_STANDBY_NO_ROOM
                                 : PROBLEM_STANDBY_MISSING;
    if (facts.copy.code && standbys_is_last_copy(b->state, b->row))
        f.template = "bring back the primary's volumes, or mount the standby's disk; otherwise see "
                     "`orlop help standby`";
    if (health == COPYING) f.delay_ms = PROBLEM_STARTUP_MS;
    if (health == LATE && standbys_is_last_copy(b->state, b->row))
        f.template = standbys_primary_status(b->state, b->row) == SOURCE_DOWN
                         ? "start the primary node, or run `orlop failover -p APP SERVICE`"
                         : "run `orlop failover -p APP SERVICE`";
    char recovery[ERR_TEXT_MAX];
    if (describe_coming_failover(b, &facts, recovery)) f.remedy = recovery;
    problem_report(to, f, "its standby %s: %s",
                   health == LATE      ? "is late"
                   : health == NO_ROOM ? "has no room to run"
                                       : "is missing",
                   why.text);
}

/* Continues the problem that features/data reports until the snapshot exists. */
static void report_salvaged_writes(const struct problem_sink *to, const struct app *a,
                                   const Orlop__Snap *m) {
    char remedy[2 * (ERR_TEXT_MAX + SNAPS_NAME_MAX)];
    struct finding f = {
        .kind = PROBLEM_FAILOVER_WRITES_LOST, .node = m->salvaged_node, .remedy = remedy};
    for (size_t i = 0; !f.service && i < m->n_services; i++)
        f.service = map_get(&a->services, m->services[i]);
    if (!f.service) return;

    if (snap_is_lost(a->state, m)) {
        snprintf(remedy, sizeof remedy, "accept that with `orlop snapshot rm %s`", m->name);
        problem_report(
            to, f,
            "it has failed over; any writes after its last standby copy were lost with snapshot %s",
            m->name);
        return;
    }
    /* By default, the clone would be on the node whose disk may have failed. */
    const char *primary = m->n_parts ? locality_node(a->state, m->parts[0]->place->volume) : NULL;
    snprintf(remedy, sizeof remedy,
             "copy what is missing from `orlop clone %.64s recovered %.64s --snapshot %s --node "
             "%.64s`, then "
             "run `orlop snapshot rm %s`",
             tenant_bare(a->name), f.service->name, m->name, primary ? primary : m->salvaged_node,
             m->name);
    problem_report(
        to, f, "it has failed over; any writes after its last standby copy are only in snapshot %s",
        m->name);
}

int standby_problems(const struct problem_sink *to, const struct app *a,
                     const struct app_facts *facts) {
    struct standby b;
    for (size_t i = 0; facts->sched && standby_next(a, &i, &b);)
        if (b.primary || b.row) report_standby_problems(to, facts->sched, &b);
    const Orlop__Snap *m;
    for (size_t i = 0; (m = snaps_next_in(a->state, SNAPS_SALVAGED, &i));)
        if (str_eq(m->app, a->name)) report_salvaged_writes(to, a, m);
    return 0;
}

/* Whether a failover is moving B's services off their draining primary node, or is about to. */
static bool will_fail_over(const struct standby *b) {
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    Orlop__SwapBeginRequest unused = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    const Orlop__Swap *w = snaps_find_app_swap(b->state, b->owner->app->name);
    struct err why = {0};
    if (w && w->failover && w->phase < ORLOP__SWAP__PHASE__STARTING) return true;
    if (w && w->failover && w->phase == ORLOP__SWAP__PHASE__FAILED) return false;
    return failover_plan_if_due(&a, b, &(struct standby_facts){0}, &unused, &why) > 0;
}

void standby_drain_hint(const struct task *t, struct err *text) {
    struct standby b;
    for (size_t i = 0; !t->service->oneoff && standby_next(t->service->app, &i, &b);)
        if (standby_service_uses_group_volume(&b.group, t->spec->app, t->def->def) &&
            will_fail_over(&b))
            *text = (struct err){0};
}
