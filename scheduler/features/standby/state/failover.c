// SPDX-License-Identifier: Apache-2.0
#include "failover.h"

#include <errno.h>
#include <stdio.h>

#include "proto/model/defaults.h"
#include "proto/model/upgrade.h"
#include "scheduler/features/snapshots/state/apply_snap.h"
#include "scheduler/features/snapshots/state/fence.h"
#include "scheduler/features/snapshots/state/move.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/state/data/locality.h"
#include "scheduler/state/rules.h"

int64_t failover_fence_timeout_ms(const struct standby *b, struct err *why) {
    char name[STATE_NAME_MAX];
    int64_t fence_ms = (int64_t) b->policy->after_ms;
    if (!b->policy->max_loss_ms || !b->primary || !b->primary->leased ||
        !b->primary->inventory->standby) {
        err_say(why, -EPERM, "no lease would stop it on an unreachable node");
        return -1;
    }
    list_each_entry (const struct task, t, &b->primary->tasks, node_link) {
        if (!standby_service_uses_group_volume(&b->group, t->spec->app, t->def->def)) continue;

        const int64_t timeout_ms = fence_timeout_ms(t);
        if (timeout_ms == FENCE_NONE) {
            err_say(why, -EPERM, "%s uses its volumes, and was started without `max_loss`",
                    state_task_name(t, name));
            return -1;
        }
        if (timeout_ms > fence_ms) fence_ms = timeout_ms;
    }
    return fence_ms;
}

uint64_t failover_loss_ms(const struct standby_facts *facts, int64_t fence_ms) {
    const int64_t until_silence_ms = facts->age_ms - facts->silent_ms;
    /* 1% covers clock drift, which the fence includes already. */
    const int64_t leased_ms = fence_ms + (until_silence_ms > 0 ? until_silence_ms * 101 / 100 : 0);
    const int64_t ended_ms = facts->ended_ms * 101 / 100;
    return (uint64_t) (ended_ms > leased_ms ? ended_ms : leased_ms);
}

static bool volumes_are_missing(const struct standby *b) {
    return b->row && standbys_primary_status(b->state, b->row) == SOURCE_MISSING;
}

static bool is_primary_up(const struct standby *b) {
    return b->row && standbys_primary_status(b->state, b->row) == SOURCE_UP;
}

static bool prevents_move(const struct disk_fault *disk) {
    return disk->kind != DISK_FAULT_NONE && !disk->allows_move;
}

bool failover_disk_has_failed(const struct standby *b, const struct standby_facts *facts) {
    return is_primary_up(b) && prevents_move(&facts->primary_disk);
}

/* How long a running container can still write after the failover has asked it to stop. */
static uint64_t longest_stop_ms(const struct standby *b) {
    uint64_t stop_ms = 0;
    list_each_entry (const struct task, t, &b->primary->tasks, node_link) {
        const Orlop__Service *def = t->def->def;
        const uint64_t grace_ms = def->has_stop_grace ? def->stop_grace_ms : DEFAULT_STOP_GRACE_MS;
        const bool may_write = t->status.state == ORLOP__TASK_STATE__RUNNING &&
                               standby_service_uses_group_volume(&b->group, t->spec->app, def);
        if (may_write && grace_ms > stop_ms) stop_ms = grace_ms;
    }
    return stop_ms;
}

/* No copy succeeds without the volumes. So at this age they have been missing for `after`, which allows for a late mount. */
static bool waits_for_missing_volumes(const struct standby *b, const struct standby_facts *facts) {
    const uint64_t due_ms = b->policy->every_ms + b->policy->after_ms;
    return volumes_are_missing(b) && facts->age_known && (uint64_t) facts->age_ms < due_ms;
}

/* A restore or move whose services have not started keeps its previous data, and blocks other swaps of the app. */
static int check_previous_swap_allows(const struct standby *b, struct err *why) {
    const Orlop__Swap *last = snaps_find_app_swap(b->state, b->owner->app->name);
    Orlop__Failover f = ORLOP__FAILOVER__INIT;
    Orlop__Swap next = ORLOP__SWAP__INIT;
    f.service = b->owner->name;
    next.kind = ORLOP__SWAP__KIND__ROLLBACK;
    next.failover = &f;
    return last && last->phase == ORLOP__SWAP__PHASE__STARTING
               ? apply__may_follow_swap(b->state, last, &next, why)
               : 0;
}

int failover_check_automatic(const struct standby *b, const struct standby_facts *facts,
                             struct err *why) {
    if (!b->policy->max_loss_ms) return err_say(why, -EPERM, "it has no `max_loss`");
    if (b->state->n_members < FAILOVER_SCHEDULERS_MIN)
        return err_say(why, -EPERM, "the cluster has fewer than three schedulers");
    if (b->row && standbys_primary_status(b->state, b->row) == SOURCE_LOST)
        return err_say(why, -EPERM,
                       "its node has lost its disk, and the time of the last write is unknown");
    const int64_t fence_ms = failover_fence_timeout_ms(b, why);
    if (fence_ms < 0 || standby_check_covers_all_data(b, why) < 0) return -EPERM;
    if (!facts->age_known) return err_say(why, -EPERM, "the age of the copy is unknown");
    const bool node_stops_it = (volumes_are_missing(b) || failover_disk_has_failed(b, facts)) &&
                               !facts->primary_disk.blocks_stops;
    const uint64_t loss_ms = node_stops_it ? (uint64_t) facts->age_ms + longest_stop_ms(b)
                                           : failover_loss_ms(facts, fence_ms);
    if (loss_ms <= b->policy->max_loss_ms) return check_previous_swap_allows(b, why);
    return err_say(why, -ETIME, "up to %llu s of writes would be lost, which exceeds `max_loss`",
                   (unsigned long long) (loss_ms + 999) / 1000);
}

/* --- a primary with a faulty disk ------------------------------------------------------------ */

static int check_standby_disk(const struct standby *b, const struct standby_facts *facts,
                              struct err *why) {
    if (facts->standby_disk.kind == DISK_FAULT_NONE) return 0;
    return err_say(why, -ENOSPC, "the disk of its standby node %s is %s", b->row->node,
                   disk_fault_name(facts->standby_disk.kind));
}

/* The lease runs for `after` once it is withheld, and a disk that recovers meanwhile causes no failover. So this only keeps a
 * brief fault from marking the node down. */
static bool has_blocked_stops_for_long(const struct standby *b, const struct standby_facts *facts) {
    const int64_t half_ms = (int64_t) b->policy->after_ms / 2;
    return facts->primary_disk.blocks_stops &&
           facts->primary_fault_ms >=
               (half_ms < DISK_HUNG_PROBLEM_MS ? half_ms : DISK_HUNG_PROBLEM_MS);
}

/* The node does not report every hung disk: one volume can have its own. */
static bool is_stop_overdue(const struct standby *b, const Orlop__Swap *w, int64_t now_ms) {
    enum { STOP_MARGIN_MS = 30000 };
    return w->failover->abandons_volumes && w->phase == ORLOP__SWAP__PHASE__STOPPING &&
           now_ms - w->since_unix_ms > (int64_t) longest_stop_ms(b) + STOP_MARGIN_MS;
}

static bool could_fail_over_automatically(const struct standby *b,
                                          const struct standby_facts *facts) {
    return standby_service_should_run(b->owner) && standby_has_copy(b) && !facts->copy.code &&
           !facts->images.code && standby_check_node(b, b->node, NULL) == 0 &&
           check_standby_disk(b, facts, NULL) == 0 && failover_check_automatic(b, facts, NULL) == 0;
}

bool failover_needs_fence(const struct standby *b, const struct standby_facts *facts,
                          int64_t now_ms) {
    if (!b->row || !b->primary || !str_eq(b->primary->name, b->row->primary)) return false;

    const Orlop__Swap *w = snaps_find_app_swap(b->state, b->row->app);
    if (standbys_is_swapping(b->state, b->row) && w->failover && !w->back)
        return has_blocked_stops_for_long(b, facts) || is_stop_overdue(b, w, now_ms);

    /* Without a failover to follow, the fence would only end a service that may still serve reads. */
    return has_blocked_stops_for_long(b, facts) && could_fail_over_automatically(b, facts);
}

/* Returns 1 if the primary, which is up, must give up the service for its disk; 0 if not yet; or why that is blocked. */
static int check_due_for_disk_fault(const struct standby *b, const struct standby_facts *facts,
                                    struct err *why) {
    const struct disk_fault *disk = &facts->primary_disk;
    if (disk->allows_move && !b->policy->max_loss_ms) return 0;
    /* Stay quiet about a disk that may only be pausing. */
    if (disk->blocks_stops && !has_blocked_stops_for_long(b, facts)) return 0;

    int r = disk->allows_move ? 0 : failover_check_automatic(b, facts, why);
    if (!r) r = check_standby_disk(b, facts, why);
    if (r < 0) return r;

    /* A node that cannot stop the service is fenced first, and is then down. */
    return !disk->blocks_stops && facts->primary_fault_ms >= (int64_t) b->policy->after_ms;
}

/* --- plans ----------------------------------------------------------------------------------- */

/* The move stages into the spare directory, so the ready copy survives if the primary dies meanwhile. */
static int plan_lossless_move(struct arena *a, const struct standby *b,
                              Orlop__SwapBeginRequest *ret, struct err *why) {
    Orlop__ServiceMoveRequest q = ORLOP__SERVICE_MOVE_REQUEST__INIT;
    q.app = b->row->app;
    q.service = b->row->service;
    q.node = b->row->node;
    int r = move_plan(a, b->state, &q, ret, why);
    if (!r) ret->swap->id = b->row->spare->swap;
    return r;
}

static int plan_promotion(struct arena *a, const struct standby *b,
                          const struct standby_facts *facts, Orlop__SwapBeginRequest *ret,
                          struct err *why) {
    struct err omitted = {0};
    if (!b->row->ready->n_parts) return err_say(why, -ENODATA, "its first copy was not completed");
    if (facts->copy.code == -EUCLEAN)
        return err_say(why, -ENODATA, "on node %s, %s", b->row->node, facts->copy.text);
    if (facts->copy.code)
        return err_say(why, -ENODATA,
                       "the files of its copy are gone from node %s; if a disk is unmounted there, "
                       "mount it",
                       b->row->node);
    for (size_t i = 0; i < b->group.n_volumes; i++) {
        const char *volume = b->group.volumes[i]->name;
        /* After the removal of the primary, it is unknown whether the volume ever existed. */
        if (!standbys_find_volume_part(b->row->ready, volume) &&
            (!b->primary || locality_node(b->state, volume)))
            return err_say(why, -ENODATA,
                           "the copy lacks volume %s; deploy the app without that volume first",
                           tenant_bare(volume));
    }
    if (facts->images.code)
        return err_say(why, facts->images.code == -EINPROGRESS ? -EAGAIN : -EIO, "%s",
                       facts->images.text);
    Orlop__Swap *w = ret->swap = pb_new(a, swap);
    if (!w) return err_set(why, -ENOMEM, "failover");
    w->id = b->row->ready->swap;
    w->app = b->row->app;
    w->kind = ORLOP__SWAP__KIND__ROLLBACK;
    int r = standby_check_covers_all_data(b, &omitted);
    if (r == -EINVAL) return err_say(why, r, "%s", omitted.text);
    if (r < 0) PB_LIST_ADD_WORD(a, w, notes, omitted.text);
    for (size_t i = 0; i < b->n_members; i++) {
        const struct service *svc = b->members[i];
        PB_LIST_ADD(a, w, services, svc->name);
        if (svc == b->owner || standby_service_should_run(svc)) PB_LIST_ADD(a, w, only, svc->name);
    }
    standby_add_volumes_to_swap(a, b, b->row->ready, w);
    for (size_t i = 0; !*b->row->primary && !a->exhausted && i < w->n_fills; i++)
        if (!w->fills[i]->was_lost)
            return err_say(why, -EEXIST, "volume %s exists again on node %s",
                           tenant_bare(w->fills[i]->place->volume), w->fills[i]->awaited);
    return 0;
}

static void set_fence_wait_and_loss(const struct standby *b, const struct standby_facts *facts,
                                    Orlop__FailoverPlan *plan, Orlop__Failover *f) {
    const int64_t fence_ms = failover_fence_timeout_ms(b, NULL);
    plan->needs_force = fence_ms < 0;
    plan->wait_ms = fence_ms > facts->silent_ms ? (uint64_t) (fence_ms - facts->silent_ms) : 0;
    f->from_mod = b->primary->mod;
    f->forced = plan->needs_force || plan->wait_ms;
    f->loss_known = !f->forced && facts->age_known;
    if (f->loss_known) f->loss_ms = failover_loss_ms(facts, fence_ms);
}

/* A node that is down for its disk keeps reconnecting, which would abort an ordinary promotion. */
static bool must_abandon_volumes(const struct standby *b, const struct standby_facts *facts,
                                 enum standby_source source) {
    return (source == SOURCE_UP || source == SOURCE_DOWN) && upgrade_is_complete(b->state->rules) &&
           (facts->use_copy || prevents_move(&facts->primary_disk));
}

static int describe_disk_fault(struct arena *a, const struct standby *b,
                               const struct standby_facts *facts, Orlop__FailoverPlan *plan) {
    char text[ERR_TEXT_MAX];
    if (!prevents_move(&facts->primary_disk)) return 0;
    snprintf(text, sizeof text, "the disk of node %s is %s", b->row->primary,
             disk_fault_name(facts->primary_disk.kind));
    return (plan->abandon_reason = arena_strdup(a, text)) ? 0 : -ENOMEM;
}

int failover_plan(struct arena *a, const struct standby *b, const struct standby_facts *facts,
                  Orlop__FailoverPlan *ret_plan, Orlop__SwapBeginRequest *ret, struct err *why) {
    const enum standby_source source =
        b->row ? standbys_primary_status(b->state, b->row) : SOURCE_REPLACED;
    if (source == SOURCE_REPLACED)
        return err_say(why, -ENODATA, "it has no standby copy; see `orlop status`");
    const bool abandons_volumes = must_abandon_volumes(b, facts, source);
    const bool is_lossless = source == SOURCE_UP && !abandons_volumes;
    int r = swaps_check_none_in_progress(b->state, b->row->app, why);
    if (!r && b->node && !b->node->up)
        r = err_say(why, -EHOSTDOWN,
                    "its standby node %s is down; start that node, or wait until Orlop has made "
                    "another standby",
                    b->node->name);
    if (!r) r = standby_check_node(b, b->node, why);
    if (!r)
        r = is_lossless ? plan_lossless_move(a, b, ret, why)
                        : plan_promotion(a, b, facts, ret, why);
    if (r < 0) return r;
    Orlop__Failover *f = ret->swap->failover = pb_new(a, failover);
    if (!f || a->exhausted || describe_disk_fault(a, b, facts, ret_plan) < 0)
        return err_set(why, -ENOMEM, "failover");
    ret->swap->revision = state_revision(b->owner->app); /* apply checks it, then clears it */
    f->service = b->row->service;
    f->standby_mod = b->row->mod;
    f->from = ret_plan->from = b->row->primary;
    f->to = b->row->node;
    f->copy_unix_ms = b->row->ready->unix_ms;
    f->loss_known = ret_plan->lossless = is_lossless;
    f->abandons_volumes = ret_plan->abandons_volumes = abandons_volumes;
    ret_plan->services = ret->swap->services;
    ret_plan->n_services = ret->swap->n_services;
    if (source == SOURCE_DOWN) set_fence_wait_and_loss(b, facts, ret_plan, f);
    /* The failover goes on if the node goes down before it has stopped the service. */
    if (source == SOURCE_UP && abandons_volumes)
        f->forced = ret_plan->needs_force = failover_fence_timeout_ms(b, NULL) < 0;
    f->volumes_missing = ret_plan->volumes_missing = source == SOURCE_MISSING;
    /* A removed node may still be running, and its tasks are no longer known. */
    if (source == SOURCE_LOST) f->forced = ret_plan->needs_force = !b->primary;
    return apply__check_swap_request(b->state, ret, why);
}

/* Returns 1, 0 if no failover is due, or why it is blocked. */
static int check_failover_due(const struct standby *b, const struct standby_facts *facts,
                              struct err *why) {
    if (standbys_is_last_copy(b->state, b->row)) {
        const int r = failover_check_automatic(b, facts, why);
        return r < 0 ? r : !waits_for_missing_volumes(b, facts);
    }

    const bool is_draining =
        b->primary && b->primary->up && b->primary->mode == ORLOP__NODE_MODE__NODE_DRAINING;
    if (is_draining && !failover_disk_has_failed(b, facts)) return 1;

    const bool has_fault = is_primary_up(b) && facts->primary_disk.kind != DISK_FAULT_NONE;
    return has_fault ? check_due_for_disk_fault(b, facts, why) : 0;
}

int failover_plan_if_due(struct arena *a, const struct standby *b,
                         const struct standby_facts *facts, Orlop__SwapBeginRequest *ret,
                         struct err *why) {
    Orlop__FailoverPlan plan = ORLOP__FAILOVER_PLAN__INIT;
    if (!b->row || !standby_service_should_run(b->owner) || standbys_is_swapping(b->state, b->row))
        return 0;

    int r = check_failover_due(b, facts, why);
    if (r <= 0) return r;

    r = failover_plan(a, b, facts, &plan, ret, why);
    if (r < 0 || ret->swap->failover->forced) return r;
    ret->swap->failover->automatic = !plan.lossless;
    return 1;
}
