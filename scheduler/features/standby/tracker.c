// SPDX-License-Identifier: Apache-2.0
#include "tracker.h"

#include <stdio.h>

#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/upgrade.h"
#include "scheduler/session/agents.h"

static uint64_t leadership_epoch(const struct sched *s) {
    return s->started_idx + s->restores;
}

struct standby_tracker *standby_tracker_find(const struct sched *s, const struct standby *b) {
    char key[STANDBY_KEY_MAX];
    if (!b->row || !s->ready) return NULL;
    struct standby_tracker *t =
        map_get(&standby_leader(s)->trackers, snaps_standby_key(b->row->app, b->row->service, key));
    return t && t->leadership == leadership_epoch(s) && str_eq(t->node, b->row->node) ? t : NULL;
}

struct standby_tracker *standby_tracker_find_or_create(struct sched *s, const struct standby *b) {
    char key[STANDBY_KEY_MAX];
    struct map *all = &standby_leader(s)->trackers;
    struct standby_tracker *t = standby_tracker_find(s, b);
    if (!t) {
        if (map_get(all, snaps_standby_key(b->row->app, b->row->service, key))) return NULL;
        t = mem_zalloc(sizeof *t);
        if (!t || map_set(all, key, t) < 0) sched_die("out of memory");
        snprintf(t->app, sizeof t->app, "%s", b->row->app);
        snprintf(t->service, sizeof t->service, "%s", b->row->service);
        snprintf(t->node, sizeof t->node, "%s", b->row->node);
        t->leadership = leadership_epoch(s);
        t->fit_ms = clock_mono_ms();
    }
    t->in_use = true;
    return t;
}

bool standby_tracker_cancel_copy(struct standby_tracker *t) {
    if (t) node_call_cancel(t->verification.call);
    if (t && t->op) op_cancel(t->op, -ECANCELED, "the copy was interrupted");
    return !t || !t->op;
}

bool standby_tracker_has_lost_copy(const struct standby_tracker *t, const struct standby *b) {
    return t->verification.defect.code && standby_verification_is_current(&t->verification, b);
}

void standby_trackers_prune(struct sched *s) {
    struct map *all = &standby_leader(s)->trackers;
    const char *key;
    void *value;
    for (size_t i = 0; map_next(all, &i, &key, &value);) {
        struct standby_tracker *t = value;
        if (!t->in_use && standby_tracker_cancel_copy(t))
            mem_free(map_del(all, key));
        else
            t->in_use = false;
    }
}

/* The age is an upper bound: clock reading COPY was taken before the capture, and LAST after it was requested. */
static bool compute_copy_age(const struct standby_clock *last, const Orlop__NodeClock *copy,
                             int64_t *ret_ms) {
    if (!copy || !*last->boot_id || !str_eq(copy->boot_id, last->boot_id) ||
        copy->boottime_ms > (uint64_t) last->boottime_ms)
        return false;
    *ret_ms =
        last->boottime_ms - (int64_t) copy->boottime_ms + clock_boot_ms() - last->requested_ms;
    return true;
}

static int64_t fence_timeout_or_max(const struct standby *b) {
    const int64_t fence_ms = failover_fence_timeout_ms(b, NULL);
    return fence_ms < 0 ? INT64_MAX : fence_ms;
}

static int64_t last_fence_decrease_ms(const struct standby_tracker *t, const struct standby *b) {
    return fence_timeout_or_max(b) < t->fence_ms ? clock_mono_ms() : t->fence_shrank_ms;
}

void standby_tracker_record_fence_timeout(struct standby_tracker *t, const struct standby *b) {
    t->fence_shrank_ms = last_fence_decrease_ms(t, b);
    t->fence_ms = fence_timeout_or_max(b);
}

/* The previous release reports a busy disk as stalled, and cannot apply the failover that a fault calls for. */
static void add_disk_faults(const struct sched *s, const struct standby *b,
                            struct standby_facts *facts) {
    if (!s->ready || !b->row || !upgrade_is_complete(s->state.rules)) return;
    facts->primary_disk = agents_info_of(s->agents, b->row->primary).disk_fault;
    facts->primary_fault_ms = clock_mono_ms() - facts->primary_disk.since_ms;
    facts->standby_disk = agents_info_of(s->agents, b->row->node).disk_fault;
}

struct standby_facts standby_facts_of(const struct sched *s, const struct standby *b) {
    const struct standby_tracker *t = standby_tracker_find(s, b);
    struct standby_facts facts = {
        .images = {-EINPROGRESS, "the images on the standby node are being checked"}};
    /* Read the time since the last heartbeat first, so that a delay here can only overestimate the data loss. */
    if (b->primary && s->ready) facts.silent_ms = agents_silent_ms(s->agents, b->primary->name);
    add_disk_faults(s, b, &facts);
    if (!t) return facts;
    if (standby_tracker_has_lost_copy(t, b)) facts.copy = t->verification.defect;
    if (t->images_hash) facts.images = t->images;
    const int64_t shrank_ms = last_fence_decrease_ms(t, b),
                  since_shrank_ms = clock_mono_ms() - shrank_ms;
    facts.age_known = compute_copy_age(&t->clock, b->row->ready->clock, &facts.age_ms);
    if (shrank_ms) facts.ended_ms = facts.age_ms - since_shrank_ms;
    return facts;
}
