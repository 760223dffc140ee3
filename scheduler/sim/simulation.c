// SPDX-License-Identifier: Apache-2.0
#include "simulation.h"

#include <errno.h>

#include "proto/base/str.h"
#include "scheduler/plan/predict.h"
#include "scheduler/state/apply/apply.h"
#include "scheduler/state/persist/state_codec.h"

enum {
    FIRST_PAUSE_MS = 1000,
    LAST_PAUSE_MS = 24 * 3600 * 1000, /* give up after this long without progress */
};

static const int64_t begin_unix_ms = 1700000000000; /* fixed, for reproducible results */

static void queue_app_for_planning(struct simulation *m, const char *name) {
    if (map_set(&m->open, name, m) < 0) m->error = -ENOMEM;
}

void sim__queue_all_apps(struct simulation *m) {
    const char *name;
    for (size_t i = 0; map_next(&m->state.apps, &i, &name, NULL);) queue_app_for_planning(m, name);
}

/* One-off tasks do not count as progress, or a scheduled job would keep the simulation running
 * forever. */
static void on_state_change(void *ctx, const struct change *c) {
    struct simulation *m = ctx;
    if (c->app) queue_app_for_planning(m, c->app->name);
    if (c->kind == CHANGE_UPDATE || c->kind == CHANGE_RELEASE) m->moved = true;
    if (!c->task || c->task->service->oneoff) return;
    m->moved = true;
    if (c->kind == CHANGE_TASK_ASSIGNED) m->out->placed++;
    if (c->kind == CHANGE_TASK_STOPPING && c->task->node && c->task->node->up) m->out->stopped++;
}

int sim__apply_entry(struct simulation *m, Orlop__Entry__WhatCase what, void *body,
                     struct err *why) {
    Orlop__Entry e = ORLOP__ENTRY__INIT;
    e.what_case = what;
    e.app_apply = body; /* all members of the union are pointers to messages */
    return predict_write(&m->state, m->now_ms, &e, why);
}

int sim__admit_and_apply_request(struct simulation *m, Orlop__Entry__WhatCase what,
                                 ProtobufCMessage *request, Orlop__RequestId **id,
                                 struct err *why) {
    uint8_t client[16] = "orlop sim";
    Orlop__RequestId ours = ORLOP__REQUEST_ID__INIT;
    ours.client = (ProtobufCBinaryData){sizeof client, client};
    ours.number = ++m->requests;
    *id = &ours;
    int r = apply_admits(&m->state, what, request, why);
    if (!r) r = sim__apply_entry(m, what, request, why);
    *id = NULL;
    return r;
}

static int begin_empty(struct simulation *m, struct err *why) {
    Orlop__EntryIncarnation inc = ORLOP__ENTRY_INCARNATION__INIT;
    Orlop__EntryRules rules = ORLOP__ENTRY_RULES__INIT;
    inc.inc = 1;
    rules.rules = STATE_VERSION_NEWEST;
    int r = sim__apply_entry(m, ORLOP__ENTRY__WHAT_INCARNATION, &inc, why);
    return r ? r : sim__apply_entry(m, ORLOP__ENTRY__WHAT_RULES, &rules, why);
}

int sim__begin(struct simulation *m, const ProtobufCBinaryData *snapshot, struct err *why) {
    *m = (struct simulation){.now_ms = begin_unix_ms, .next_node = 1};
    state_init(&m->state);
    int r = snapshot ? state_decode(&m->state, snapshot->data, snapshot->len, why)
                     : begin_empty(m, why);
    if (r < 0) return r;
    m->now_ms = m->state.now_ms;
    state_observe(&m->state, on_state_change, m);
    sim__queue_all_apps(m);
    return m->error;
}

void sim__end(struct simulation *m) {
    state_fini(&m->state);
    map_fini(&m->open);
}

/* Alternates planning and simulated node reports for app NAME until nothing changes at the current
 * time. Lowers *WAKE_MS to its next planning time. */
static int settle_app(struct simulation *m, const char *name, int64_t *wake_ms) {
    int64_t at = INT64_MAX;
    int r = 1;
    while (r > 0) {
        r = predict_plan(&m->state, name, m->now_ms, &m->open, &at);
        if (r == 0) r = predict_task_statuses(&m->state, name, m->now_ms);
    }
    const struct app *a = state_app(&m->state, name);
    if (!a || (at == INT64_MAX && !sim__has_trouble(m, a))) map_del(&m->open, name);
    if (at < *wake_ms) *wake_ms = at;
    return r < 0 ? r : m->error;
}

static int run_round(struct simulation *m, int64_t *ret_wake_ms) {
    struct strv names = {0}; /* a copy, because planning modifies m->open */
    const char *name;
    int r = 0;
    for (size_t i = 0; !r && map_next(&m->open, &i, &name, NULL);) r = strv_add(&names, name);
    *ret_wake_ms = INT64_MAX;
    for (size_t i = 0; !r && i < names.n; i++) r = settle_app(m, names.v[i], ret_wake_ms);
    strv_fini(&names);
    return r;
}

int sim__settle(struct simulation *m) {
    for (int64_t pause = FIRST_PAUSE_MS, wake; pause <= LAST_PAUSE_MS;) {
        m->moved = false;
        int r = run_round(m, &wake);
        if (r < 0) return r;
        if (m->moved) {
            pause = FIRST_PAUSE_MS;
            continue;
        }
        if (wake == INT64_MAX) break;
        m->now_ms = wake > m->now_ms + pause ? wake : m->now_ms + pause;
        pause *= 2;
    }
    return 0;
}
