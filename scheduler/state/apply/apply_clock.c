// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>

#include "clock_set.h"
#include "scheduler/state/state_feature.h"
#include "scheduler/state/tables.h"

static void clamp(const struct state *s, int64_t *ms) {
    if (*ms > s->now_ms) *ms = s->now_ms;
}

static void clamp_app(const struct state *s, struct app *a) {
    clamp(s, &a->updated_ms);
    map_each (struct service, svc, &a->services) {
        clamp(s, &svc->update.since_ms);
        clamp(s, &svc->scale.step_ms);
    }
}

static void clamp_task(const struct state *s, struct task *t) {
    clamp(s, &t->created_ms);
    clamp(s, &t->ready_ms);
    clamp(s, &t->drain_ms);
    clamp(s, &t->ended_ms);
}

static int clamp_state(struct state *s) {
    void *value;
    clamp(s, &s->node_up_ms);
    for (size_t i = 0; map_next(&s->apps, &i, NULL, &value);) clamp_app(s, value);
    for (size_t i = 0; map_next(&s->tasks, &i, NULL, &value);) clamp_task(s, value);
    for (size_t i = 0; map_next(&s->nodes, &i, NULL, &value);)
        clamp(s, &((struct node *) value)->down_ms);
    list_each (it, &s->resting) clamp(s, &list_entry(it, struct holding, rest)->released_ms);
    list_each (it, &s->clients_by_age) clamp(s, &list_entry(it, struct client, age)->time_ms);
    return STATE_FEATURES_CALL(clamp_times, s);
}

int apply__clock_set(struct state *s, const Orlop__EntryClockSet *e, struct err *why) {
    char text[64];
    /* A timestamp of 0 means "never". */
    if (e->time_unix_ms <= 0) return err_say(why, -EINVAL, "the time must be after 1970");
    if (e->time_unix_ms >= s->now_ms) return 0;
    int64_t back_ms = s->now_ms - e->time_unix_ms;
    s->now_ms = e->time_unix_ms;
    identities_clamp_times(s, back_ms);
    int r = clamp_state(s);
    if (r < 0) return r;
    snprintf(text, sizeof text, "the cluster's time was set back by %lld s",
             (long long) (back_ms / 1000));
    state__emit(s, CHANGE_CLOCK_SET, NULL, NULL, NULL, text);
    return 0;
}
