// SPDX-License-Identifier: Apache-2.0
#include "notifier.h"

#include <inttypes.h>
#include <sys/random.h>

#include "delivery.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/core/events.h"
#include "scheduler/features/silences/state/silences.h"
#include "scheduler/features/webhooks/state/webhooks.h"

static void close_all_queues(struct notifier *c) {
    void *one;
    for (size_t i = 0; map_next(&c->all, &i, NULL, &one);) delivery_close(one);
    map_fini(&c->all);
    map_fini(&c->announced);
    digests_fini(&c->digests);
}

/* A webhook that was removed and added again gets a new queue. */
static void sync_queues(struct notifier *c) {
    const struct state *s = &c->sched->state;
    const char *name;
    void *one;
    for (size_t i = 0; map_next(&c->all, &i, &name, &one);) {
        const Orlop__StoredWebhook *now = webhooks_find(s, name), *had = delivery_webhook(one);
        if (!now || now->created_idx != had->created_idx ||
            now->created_unix_ms != had->created_unix_ms)
            delivery_close(map_del(&c->all, name));
    }
    for (size_t i = 0; map_next(&s->webhooks, &i, &name, NULL);) {
        if (map_get(&c->all, name)) continue;
        one = delivery_new(c->sched->loop, webhooks_find(s, name));
        if (!one || map_set(&c->all, name, one) < 0) sched_die("out of memory");
    }
}

/* Skips earlier events: they come from log replay, or from the time as a follower. */
static void reset_for_leadership(struct notifier *c) {
    const struct sched *s = c->sched;
    Orlop__Event e;
    close_all_queues(c);
    c->started_idx = s->started_idx;
    (void) !getrandom(&c->chance, sizeof c->chance, 0); /* no short reads at this size */
    while (events_get(s->events, &c->next, &e) && e.idx < s->started_idx) c->next++;
}

static bool webhook_wants_event(const Orlop__StoredWebhook *to, const Orlop__Event *e) {
    return !(e->idx && e->idx < to->created_idx) && webhooks_wants(to, e->kind, e->app);
}

static void enqueue_digest(void *ctx, const Orlop__Event *e) {
    struct notifier *c = ctx;
    char id[64];
    void *one;
    snprintf(id, sizeof id, "msg_%016" PRIx64 "_d%" PRIu64, c->chance, c->n_digests++);
    for (size_t i = 0; map_next(&c->all, &i, NULL, &one);) {
        const Orlop__StoredWebhook *to = delivery_webhook(one);
        if (*to->format && webhook_wants_event(to, e))
            delivery_add(one, payload_new(e, id, to->format));
    }
}

/* The end of a problem is silenced only if its start was. An earlier leader may have sent the start, so only chats omit the
 * end; a pager needs it to close its incident. */
static bool is_silenced(struct notifier *c, const Orlop__Event *e) {
    static char withheld, sent;
    if (!*e->code) return false;
    auto_free char *key = mem_printf("%s/%s/%s/%s", e->code, e->app, e->service, e->name);
    const void *before = key ? map_del(&c->announced, key) : NULL;
    if (!str_eq(e->kind, "problem.opened")) return before == &withheld;
    const bool silenced =
        silences_until_ms(&c->sched->state, (struct silence_subject){e->code, e->app, e->name},
                          sched_now_ms(c->sched));
    return key &&
           map_set(&c->announced, key, silenced && before != &sent ? &withheld : &sent) == 0 &&
           silenced;
}

/* With GAP, E reports lost events of unknown kinds, so it bypasses the webhooks' filters. */
static void enqueue_event(struct notifier *c, const Orlop__Event *e, uint64_t number, bool gap) {
    char id[64];
    void *one;
    const bool silenced = is_silenced(c, e);
    if (silenced && str_eq(e->kind, "problem.opened")) return;
    const bool in_digest = str_eq(e->kind, "service.update") &&
                           digests_add(&c->digests, &c->sched->state, e, enqueue_digest, c) == 0;
    snprintf(id, sizeof id, "msg_%016" PRIx64 "_%" PRIu64, c->chance, number);
    for (size_t i = 0; map_next(&c->all, &i, NULL, &one);) {
        const Orlop__StoredWebhook *to = delivery_webhook(one);
        if ((gap || webhook_wants_event(to, e)) && !((in_digest || silenced) && *to->format))
            delivery_add(one, payload_new(e, id, to->format));
    }
}

/* One loop iteration produced more events than the event buffer holds. */
static void enqueue_missed_notice(struct notifier *c, uint64_t found, int64_t time_ms) {
    char text[64];
    Orlop__Event e = ORLOP__EVENT__INIT;
    snprintf(text, sizeof text, "%" PRIu64 " events were missed", found - c->next);
    e.kind = (char *) (uintptr_t) "events.missed";
    e.text = text;
    e.time_unix_ms = time_ms;
    enqueue_event(c, &e, c->next, true);
}

static void dispatch_events(struct sched_waiter *w) {
    struct notifier *c = container_of(w, struct notifier, waiter);
    const struct sched *s = c->sched;
    Orlop__Event e;
    if (!s->ready) {
        close_all_queues(c);
        return;
    }
    if (c->started_idx != s->started_idx) reset_for_leadership(c);
    sync_queues(c);
    for (uint64_t at = c->next; map_len(&c->all) && events_get(s->events, &at, &e);
         c->next = ++at) {
        if (at > c->next) enqueue_missed_notice(c, at, e.time_unix_ms);
        enqueue_event(c, &e, at, false);
    }
    c->next = events_next(s->events);
    digests_flush(&c->digests, &s->state, enqueue_digest, c);
}

void notifier_start(struct notifier *c, struct sched *s) {
    *c = (struct notifier){.sched = s, .waiter.turn = dispatch_events};
    sched_add_waiter(s, &c->waiter);
}

void notifier_close(struct notifier *c) {
    sched_drop_waiter(&c->waiter);
    close_all_queues(c);
}

void notifier_stats(const struct notifier *c, const char *name, Orlop__WebhookInfo *ret) {
    const struct delivery_queue *one = map_get(&c->all, name);
    if (one) delivery_stats(one, ret);
}
