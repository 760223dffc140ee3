// SPDX-License-Identifier: Apache-2.0
#include "sched.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/codec/sanitize.h"
#include "proto/identity/seal.h"
#include "urgency.h"

[[noreturn]] void sched_die(const char *why) {
    log_error("scheduler.die", "why=\"%s\"", why);
    exit(1);
}

/* Cluster time. The leader's follows CLOCK_MONOTONIC and forward wall clock steps; only an EntryClockSet sets it back.
 * A follower keeps no offset of its own, which would undo that entry when it becomes the leader. */
int64_t sched_now_ms(struct sched *s) {
    /* The offset only grows. Reading in this order, and rounding it down, keeps it from drifting ahead. */
    int64_t unix_ns = clock_unix_ns(), mono_ns = clock_mono_ns();
    int64_t mono = mono_ns / 1000000, unix_ms = unix_ns / 1000000;
    int64_t offset = (unix_ns - mono_ns) / 1000000;
    if (!s->ready || s->clock_offset_ms < offset) s->clock_offset_ms = offset;
    int64_t now = mono + s->clock_offset_ms > unix_ms ? mono + s->clock_offset_ms : unix_ms;
    if (now >= s->state.now_ms) return now;
    s->clock_offset_ms = s->state.now_ms - mono;
    return s->state.now_ms;
}

/* --- proposals ------------------------------------------------------------------------------- */

/* Encrypts log data with STATE/cluster/key. -EIO: the key cannot be created; the data is unchanged. */
int sched__encrypt_log_data(struct sched *s, uint8_t **data, size_t *len) {
    struct err err = {0};
    int r = s->seal ? seal_encrypt(s->seal, data, len, &err) : 0;
    if (r < 0) log_warn("log.seal", "error=\"%s\"", err.text);
    return r == 0 || r == -ENOMEM ? r : -EIO;
}

int sched_propose(struct sched *s, Orlop__Entry *const *entries, size_t n, sched_cb cb, void *ctx) {
    Orlop__EntryBatch b = ORLOP__ENTRY_BATCH__INIT;
    /* A batch that follows an EntryClockSet must not bring the old time back. */
    b.time_unix_ms = s->setting_clock ? clock_unix_ms() : sched_now_ms(s);
    b.entries = (Orlop__Entry **) (uintptr_t) entries;
    b.n_entries = n;
    size_t len;
    auto_free uint8_t *data = pb_pack(&b.base, &len);
    if (!data) return -ENOMEM;
    (void) sanitize_strings(b.base.descriptor, data, len);
    int r = sched__encrypt_log_data(s, &data, &len);
    if (r == -EIO && urgency_allows_plain_text(&s->state, entries, n)) r = 0;
    if (r < 0) return r;
    enum urgency u = urgency_of(&s->state, entries, n);
    bool vital =
        u == URGENCY_VITAL || (u == URGENCY_ROUTINE && !store_disk_reserve_is_low(s->store));
    return vital ? store_propose_using_disk_reserve(s->store, data, len, cb, ctx)
                 : store_propose(s->store, data, len, cb, ctx);
}

int sched_propose_one(struct sched *s, Orlop__Entry__WhatCase what, void *body, sched_cb cb,
                      void *ctx) {
    Orlop__Entry e = ORLOP__ENTRY__INIT, *list[] = {&e};
    e.what_case = what;
    e.leader_start = body; /* all members of the union are pointers to messages */
    return sched_propose(s, list, 1, cb, ctx);
}

/* --- the next loop iteration ------------------------------------------------------------------ */

void sched__wake_loop(struct sched *s) {
    if (!s->closing) ensure(uv_idle_start(&s->soon, s->turn) == 0);
}

struct app_work *sched__app_planning_state(struct sched *s, const char *app) {
    struct app_work *w = map_get(&s->apps, app);
    if (w) return w;
    w = mem_zalloc(sizeof *w);
    if (!w || map_set(&s->apps, app, w) < 0) sched_die("out of memory");
    w->wake_ms = INT64_MAX;
    return w;
}

void sched_replan_all_apps(struct sched *s) {
    const char *name;
    for (size_t i = 0; map_next(&s->state.apps, &i, &name, NULL);)
        sched__app_planning_state(s, name)->dirty = true;
    sched__wake_loop(s);
}

void sched_acks_changed(struct sched *s) {
    sched__wake_loop(s);
}

void sched_add_waiter(struct sched *s, struct sched_waiter *w) {
    list_add_tail(&s->waiting, &w->link);
}

void sched_drop_waiter(struct sched_waiter *w) {
    list_del(&w->link);
}

const struct sched_deleted *sched_deleted(const struct sched *s, const char *app) {
    return map_get(&s->deleted, app);
}
