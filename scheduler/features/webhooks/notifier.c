// SPDX-License-Identifier: Apache-2.0
#include "notifier.h"

#include "proto/base/mem.h"
#include "scheduler/core/events.h"
#include "scheduler/problems/problems.h"
#include "subscription.h"

static void close_subscriptions(struct notifier *c) {
    void *x;
    for (size_t i = 0; map_next(&c->all, &i, NULL, &x);) subscription_close(x);
    map_fini(&c->all);
}

static void sync_subscriptions(struct notifier *c) {
    const char *name;
    void *value;
    for (size_t i = 0; map_next(&c->all, &i, &name, &value);)
        if (!subscription_is_current(value)) subscription_close(map_del(&c->all, name));

    for (size_t i = 0; map_next(&c->sched->state.webhooks, &i, &name, &value);)
        if (!map_get(&c->all, name) &&
            map_set(&c->all, name, subscription_open(c->sched, value, c->next)) < 0)
            sched_die("out of memory");
}

/* Starts at this leader's `scheduler.leader` event. Each subscription replays the earlier ones that it still needs. */
static void reset_for_leadership(struct notifier *c) {
    struct sched *s = c->sched;
    Orlop__Event e;
    close_subscriptions(c);
    (void) problems_table(s); /* drops the records that an earlier leadership has staged */
    c->started_idx = s->started_idx;
    while (events_get(s->events, &c->next, &e) && e.idx < s->started_idx) c->next++;
}

static void dispatch_events(struct sched_waiter *w) {
    struct notifier *c = container_of(w, struct notifier, waiter);
    const struct sched *s = c->sched;
    Orlop__Event e;
    void *x;
    if (!s->ready) {
        close_subscriptions(c);
        return;
    }
    if (c->started_idx != s->started_idx) reset_for_leadership(c);
    sync_subscriptions(c);

    for (uint64_t at = c->next; map_len(&c->all) && events_get(s->events, &at, &e); c->next = ++at)
        for (size_t i = 0; map_next(&c->all, &i, NULL, &x);) {
            /* One loop iteration has produced more events than the buffer holds. */
            if (at > c->next) subscription_add_gap(x, at - c->next);
            subscription_add_event(x, &e);
        }
    c->next = events_next(s->events);
    for (size_t i = 0; map_next(&c->all, &i, NULL, &x);) subscription_flush(x);
}

void notifier_tick(struct notifier *c) {
    void *x;
    dispatch_events(&c->waiter);
    for (size_t i = 0; map_next(&c->all, &i, NULL, &x);) subscription_tick(x);
    if (c->sched->ready) subscriptions_delete_stale_records(c->sched);
}

void notifier_start(struct notifier *c, struct sched *s) {
    *c = (struct notifier){.sched = s, .waiter.turn = dispatch_events};
    sched_add_waiter(s, &c->waiter);
}

void notifier_close(struct notifier *c) {
    sched_drop_waiter(&c->waiter);
    close_subscriptions(c);
}

void notifier_stats(const struct notifier *c, const char *name, Orlop__WebhookInfo *ret) {
    const struct subscription *x = map_get(&c->all, name);
    if (x) subscription_stats(x, ret);
}
