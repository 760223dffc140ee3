// SPDX-License-Identifier: Apache-2.0
#include "driver.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "copy.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/model/disk_space.h"
#include "salvage.h"
#include "scheduler/features/images/image_prefetch.h"
#include "scheduler/features/snapshots/api.h"
#include "scheduler/features/snapshots/snap_gc.h"
#include "scheduler/features/snapshots/state/pb_list.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/apps/leftovers.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/shares.h"
#include "verify.h"

enum {
    COPIES_AT_ONCE = 64,
    HALF_TICK_MS = 500,
    HEARTBEAT_FRESH_MS = 1500,
    SUSPEND_MS = 3000,
    DRAIN_RETRY_MS = 300000,
    /* Overlapping copies could delay garbage collection for ever, so they pause for it this long in each period,
     * and entirely on a nearly full disk. */
    GC_PAUSE_MS = 5000,
    GC_PERIOD_MS = 60000,
};

/* --- records; the next tick repeats a proposal that has failed ------------------------------- */

/* A dead node counts as up for a while, and so does one whose disk has failed. Its standby may then have the last copy. */
static bool may_have_failed(const struct sched *s, const char *node) {
    const enum disk_fault_kind fault = agents_info_of(s->agents, node).disk_fault.kind;
    return agents_silent_ms(s->agents, node) > HEARTBEAT_FRESH_MS ||
           fault == DISK_FAULT_READ_ONLY || fault == DISK_FAULT_HUNG;
}

/* A primary with a full disk could not make the first copy for another node. */
static bool must_keep_standby_node(const struct sched *s, const struct standby *b) {
    const struct standby_facts facts = standby_facts_of(s, b);
    return may_have_failed(s, b->primary->name) ||
           (standby_has_copy(b) && facts.primary_disk.kind == DISK_FAULT_FULL);
}

static void propose_new_standby_node(struct sched *s, const struct standby *b) {
    Orlop__StandbyCopy ready = ORLOP__STANDBY_COPY__INIT, spare = ready;
    Orlop__Standby row = ORLOP__STANDBY__INIT;
    Orlop__EntryStandby e = ORLOP__ENTRY_STANDBY__INIT;
    if (standby_check_primary_volumes(b, NULL) < 0 ||
        swaps_check_none_in_progress(b->state, b->owner->app->name, NULL) < 0)
        return;
    if (b->row && must_keep_standby_node(s, b)) return;
    const struct node *n = standby_choose_node(b, NULL);
    if (!n) return;
    ready.swap = snapshots_new_swap_id();
    spare.swap = snapshots_new_swap_id();
    row.app = b->owner->app->name;
    row.service = b->owner->name;
    row.primary = b->primary->name;
    row.node = n->name;
    row.store = (ProtobufCBinaryData){sizeof n->store, (uint8_t *) (uintptr_t) n->store};
    row.ready = &ready;
    row.spare = &spare;
    e.row = &row;
    e.expected_mod = b->row ? b->row->mod : 0;
    (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_STANDBY, &e, NULL, NULL);
}

static bool is_obsolete(const struct sched *sched, const Orlop__Standby *m) {
    const struct state *s = &sched->state;
    const struct app *a = state_app(s, m->app);
    struct standby b;
    if (standbys_is_last_copy(s, m) || standbys_is_swapping(s, m)) return false;
    /* The removal of an app ends when the primary has responded, or is known to be down. */
    if (standbys_primary_status(s, m) == SOURCE_UP &&
        ((a && a->removing && !leftovers_only(a)) || may_have_failed(sched, m->primary)))
        return false;
    return !standby_of(state_service(s, m->app, m->service), &b) ||
           standbys_primary_status(s, m) == SOURCE_REPLACED || !b.primary ||
           !str_eq(b.primary->name, m->primary);
}

static void remove_obsolete_standbys(struct sched *s) {
    const Orlop__Standby *m;
    for (size_t i = 0; (m = snaps_next_standby(&s->state, &i));) {
        if (!is_obsolete(s, m)) continue;
        Orlop__EntryStandby e = ORLOP__ENTRY_STANDBY__INIT;
        e.row = (Orlop__Standby *) (uintptr_t) m;
        e.expected_mod = m->mod;
        e.remove = true;
        (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_STANDBY, &e, NULL, NULL);
    }
}

/* A new standby node starts without a copy, so the current node gets the `after` period to recover. */
static void replace_standby_node_if_unfit(struct sched *s, const struct standby *b,
                                          struct standby_tracker *t) {
    const bool never_worked =
        !b->row->ready->n_parts && t->failure.code && !snapshots_is_transient(t->failure.code);
    if (!never_worked && standby_check_node(b, b->node, NULL) == 0)
        t->fit_ms = clock_mono_ms();
    else if (b->node->mode == ORLOP__NODE_MODE__NODE_DRAINING ||
             clock_mono_ms() - t->fit_ms >= (int64_t) b->policy->after_ms)
        propose_new_standby_node(s, b);
}

/* The prefetcher repeats its check periodically. The last result holds meanwhile. */
static void fetch_images(struct sched *s, const struct standby *b, struct standby_tracker *t) {
    struct err result = {0};
    uint64_t hash = 1;
    for (size_t i = 0; i < b->n_members; i++) {
        struct err why = {0};
        hash = hash * 31 + str_hash(rule_wanted(b->members[i])->hash, SPEC_HASH_MAX - 1);
        if (image_prefetch_service(s, b->members[i], t->node, false, &why) < 0 &&
            result.code != -EIO)
            result = why;
    }
    if (hash != t->images_hash || result.code != -EINPROGRESS) t->images = result;
    t->images_hash = hash;
}

/* --- failovers ------------------------------------------------------------------------------- */

static void fence_primary(struct sched *s, const struct standby *b, enum agents_fence_mode mode) {
    char reason[ERR_TEXT_MAX] = "it has not stopped a container for a failover";
    const struct disk_fault fault = agents_info_of(s->agents, b->primary->name).disk_fault;
    if (fault.blocks_stops)
        snprintf(reason, sizeof reason, "its disk is %s", disk_fault_name(fault.kind));
    agents_fence(s->agents, b->primary, mode, reason);
}

static void fence_primary_if_needed(struct sched *s, const struct standby *b) {
    const struct standby_facts facts = standby_facts_of(s, b);
    if (!failover_needs_fence(b, &facts, sched_now_ms(s))) return;

    const bool has_begun = standbys_is_swapping(b->state, b->row);
    fence_primary(s, b, has_begun ? AGENTS_FENCE_DISCONNECTED : AGENTS_FENCE_CONNECTED);
}

bool standby_prepare_failover(struct sched *s, const struct standby *b, const Orlop__Swap *w) {
    struct standby_tracker *t = standby_tracker_find_or_create(s, b);
    if (t) t->not_before_ms = clock_mono_ms() + SUSPEND_MS;
    if (!t || !standby_tracker_cancel_copy(t)) return false;

    /* A failover from a node that is down can finish before the next tick. */
    if (w->failover->abandons_volumes && !b->primary->up)
        fence_primary(s, b, AGENTS_FENCE_DISCONNECTED);
    return true;
}

static void fail_over_if_due(struct sched *s, const struct standby *b, struct standby_tracker *t) {
    SCOPED_ARENA(a, PB_LIST_BUDGET_BYTES);
    Orlop__SwapBeginRequest begin = ORLOP__SWAP_BEGIN_REQUEST__INIT;
    Orlop__RequestId id = ORLOP__REQUEST_ID__INIT;
    const struct standby_facts facts = standby_facts_of(s, b);
    const Orlop__Swap *last = snaps_find_app_swap(b->state, t->app);
    struct err why = {0};
    uint8_t client[16];
    if (failover_plan_if_due(&a, b, &facts, &begin, &why) <= 0) return;
    /* Each attempt of a drain may stop the service, and delays its copies. */
    if (last && last->failover && last->kind == begin.swap->kind &&
        (last->back || last->phase == ORLOP__SWAP__PHASE__FAILED) &&
        sched_now_ms(s) - last->since_unix_ms <
            (begin.swap->failover->automatic ? SUSPEND_MS : DRAIN_RETRY_MS))
        return;
    if (!standby_prepare_failover(s, b, begin.swap) ||
        getrandom(client, sizeof client, 0) != sizeof client)
        return;
    id.client = (ProtobufCBinaryData){sizeof client, client};
    id.number = 1;
    begin.request = &id;
    log_info("standby.failover", "app=%s service=%s from=%s to=%s", t->app, t->service,
             b->row->primary, t->node);
    (void) sched_propose_one(s, ORLOP__ENTRY__WHAT_SWAP_BEGIN, &begin, NULL, NULL);
}

/* --- copies ---------------------------------------------------------------------------------- */

static bool waits_for_gc(struct sched *s, const char *node, const char *app) {
    const struct disk_space disk = agents_info_of(s->agents, node).disk;
    return snap_gc_is_delayed(snapshots_of(s), node, app) &&
           (clock_mono_ms() % GC_PERIOD_MS < GC_PAUSE_MS || disk_level(&disk) != DISK_OK);
}

static bool is_copy_due(struct sched *s, const struct standby *b, const struct standby_tracker *t) {
    const int64_t now = clock_mono_ms();
    int64_t interval_ms = (int64_t) b->policy->every_ms;
    if (t->op || now < t->not_before_ms || !b->node->up) return false;
    if (!*t->clock.boot_id) return true;
    if (t->failure.code && !snapshots_is_transient(t->failure.code))
        interval_ms = interval_ms < STANDBY_BACKOFF_MS ? interval_ms : STANDBY_BACKOFF_MS;
    else if (t->failure.code || !standby_has_copy(b) || standby_tracker_has_lost_copy(t, b))
        interval_ms = STANDBY_RETRY_MS;
    for (unsigned i = 1; i < t->failures && 2 * interval_ms <= (int64_t) b->policy->every_ms; i++)
        interval_ms *= 2;
    if (now - t->attempt_ms < interval_ms - HALF_TICK_MS ||
        standby_check_primary_volumes(b, NULL) < 0)
        return false;
    return !waits_for_gc(s, t->node, t->app) && !waits_for_gc(s, b->row->primary, t->app);
}

static bool is_below_concurrent_copy_limit(const struct sched *s, const char *app) {
    size_t all = 0, tenants = 0, own = 0;
    map_each (const struct standby_tracker, t, &standby_leader(s)->trackers) {
        if (!t->op) continue;
        all++;
        tenants += tenant_of(t->app).set;
        own += tenant_same(t->app, app);
    }
    return all < COPIES_AT_ONCE && (!tenant_of(app).set || (tenants < shares_all(COPIES_AT_ONCE) &&
                                                            own < shares_one(COPIES_AT_ONCE)));
}

static int oldest_first(const void *a, const void *b) {
    const int64_t x = (*(struct standby_tracker *const *) a)->attempt_ms,
                  y = (*(struct standby_tracker *const *) b)->attempt_ms;
    return (x > y) - (x < y);
}

/* Returns the tracker of B if a copy is due. */
static struct standby_tracker *maintain_standby(struct sched *s, const struct standby *b) {
    if (!b->node) {
        propose_new_standby_node(s, b);
        return NULL;
    }
    struct standby_tracker *t = standby_tracker_find_or_create(s, b);
    if (t) standby_tracker_record_fence_timeout(t, b);
    fence_primary_if_needed(s, b);
    if (!t || standbys_is_swapping(b->state, b->row)) {
        standby_tracker_cancel_copy(t);
        return NULL;
    }
    replace_standby_node_if_unfit(s, b, t);
    if (b->node->up) fetch_images(s, b, t);
    standby_verify_if_due(s, b, t);
    fail_over_if_due(s, b, t);
    return is_copy_due(s, b, t) ? t : NULL;
}

void standby_tick(struct sched *s, bool may_plan) {
    struct standby_tracker *due[STANDBYS_MAX];
    struct standby b;
    size_t n = 0;
    void *app;
    for (size_t i = 0; s->ready && map_next(&s->state.apps, &i, NULL, &app);)
        for (size_t k = 0; standby_next(app, &k, &b);) {
            struct standby_tracker *t = maintain_standby(s, &b);
            if (t && n < array_len(due)) due[n++] = t;
        }
    qsort(due, n, sizeof(struct standby_tracker *), oldest_first);
    for (size_t i = 0; i < n; i++)
        if (is_below_concurrent_copy_limit(s, due[i]->app)) standby_copy_start(s, due[i]);
    standby_trackers_prune(s);
    if (may_plan) remove_obsolete_standbys(s);
    if (may_plan) salvage_diverged_volumes_tick(s);
}
