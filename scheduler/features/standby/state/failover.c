// SPDX-License-Identifier: Apache-2.0
#include "failover.h"

#include <errno.h>

#include "proto/model/defaults.h"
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

/* A container that is still running, on a disk that was detached, can write until the failover has stopped it. */
static uint64_t loss_with_missing_volumes_ms(const struct standby *b,
                                             const struct standby_facts *facts) {
    uint64_t stop_ms = 0;
    list_each_entry (const struct task, t, &b->primary->tasks, node_link) {
        const Orlop__Service *def = t->def->def;
        const uint64_t grace_ms = def->has_stop_grace ? def->stop_grace_ms : DEFAULT_STOP_GRACE_MS;
        const bool may_write = t->status.state == ORLOP__TASK_STATE__RUNNING &&
                               standby_service_uses_group_volume(&b->group, t->spec->app, def);
        if (may_write && grace_ms > stop_ms) stop_ms = grace_ms;
    }
    return (uint64_t) facts->age_ms + stop_ms;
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
    const uint64_t loss_ms = volumes_are_missing(b) ? loss_with_missing_volumes_ms(b, facts)
                                                    : failover_loss_ms(facts, fence_ms);
    if (loss_ms <= b->policy->max_loss_ms) return check_previous_swap_allows(b, why);
    return err_say(why, -ETIME, "up to %llu s of writes would be lost, which exceeds `max_loss`",
                   (unsigned long long) (loss_ms + 999) / 1000);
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

int failover_plan(struct arena *a, const struct standby *b, const struct standby_facts *facts,
                  Orlop__FailoverPlan *ret_plan, Orlop__SwapBeginRequest *ret, struct err *why) {
    const enum standby_source source =
        b->row ? standbys_primary_status(b->state, b->row) : SOURCE_REPLACED;
    if (source == SOURCE_REPLACED)
        return err_say(why, -ENODATA, "it has no standby copy; see `orlop status`");
    int r = swaps_check_none_in_progress(b->state, b->row->app, why);
    if (!r && b->node && !b->node->up)
        r = err_say(why, -EHOSTDOWN,
                    "its standby node %s is down; start that node, or wait until Orlop has made "
                    "another standby",
                    b->node->name);
    if (!r) r = standby_check_node(b, b->node, why);
    if (!r)
        r = source == SOURCE_UP ? plan_lossless_move(a, b, ret, why)
                                : plan_promotion(a, b, facts, ret, why);
    if (r < 0) return r;
    Orlop__Failover *f = ret->swap->failover = pb_new(a, failover);
    if (!f || a->exhausted) return err_set(why, -ENOMEM, "failover");
    ret->swap->revision = state_revision(b->owner->app); /* apply checks it, then clears it */
    f->service = b->row->service;
    f->standby_mod = b->row->mod;
    f->from = ret_plan->from = b->row->primary;
    f->to = b->row->node;
    f->copy_unix_ms = b->row->ready->unix_ms;
    f->loss_known = ret_plan->lossless = source == SOURCE_UP;
    ret_plan->services = ret->swap->services;
    ret_plan->n_services = ret->swap->n_services;
    if (source == SOURCE_DOWN) set_fence_wait_and_loss(b, facts, ret_plan, f);
    f->volumes_missing = ret_plan->volumes_missing = source == SOURCE_MISSING;
    /* A removed node may still be running, and its tasks are no longer known. */
    if (source == SOURCE_LOST) f->forced = ret_plan->needs_force = !b->primary;
    return apply__check_swap_request(b->state, ret, why);
}

int failover_plan_if_due(struct arena *a, const struct standby *b,
                         const struct standby_facts *facts, Orlop__SwapBeginRequest *ret,
                         struct err *why) {
    Orlop__FailoverPlan plan = ORLOP__FAILOVER_PLAN__INIT;
    if (!b->row || !standby_service_should_run(b->owner) || standbys_is_swapping(b->state, b->row))
        return 0;
    const bool down = standbys_is_last_copy(b->state, b->row);
    if (!down &&
        !(b->primary && b->primary->up && b->primary->mode == ORLOP__NODE_MODE__NODE_DRAINING))
        return 0;
    int r = down ? failover_check_automatic(b, facts, why) : 0;
    if (!r && waits_for_missing_volumes(b, facts)) return 0;
    if (!r) r = failover_plan(a, b, facts, &plan, ret, why);
    if (r < 0 || ret->swap->failover->forced) return r;
    ret->swap->failover->automatic = down;
    return 1;
}
