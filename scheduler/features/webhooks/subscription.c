// SPDX-License-Identifier: Apache-2.0
#include "subscription.h"

#include <inttypes.h>
#include <stdio.h>

#include "delivery.h"
#include "digest.h"
#include "incidents.h"
#include "progress.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/features/silences/state/silences.h"
#include "scheduler/features/webhooks/state/webhooks.h"
#include "scheduler/problems/problems.h"
#include "scheduler/state/previews.h"
#include "unlogged.h"

#define RECORD_PREFIX "webhook/"

enum { RECORD_KEY_MAX = 320, RECORD_BUDGET = 1 << 16 };

struct subscription {
    struct sched *sched;
    struct delivery_queue *queue;
    const Orlop__StoredWebhook *to; /* the queue's copy */
    char key[RECORD_KEY_MAX];
    Orlop__WebhookProgress queued; /* behind the last event that was queued or silenced */
    struct digests digests;
    struct incidents incidents;
};

static void check_memory(bool ok) {
    if (!ok) sched_die("out of memory for a webhook");
}

static bool is_chat(const struct subscription *x) {
    return *x->to->format;
}

/* --- journal records --------------------------------------------------------------------------- */

static const char *record_key(const Orlop__StoredWebhook *to, char buf[static RECORD_KEY_MAX]) {
    snprintf(buf, RECORD_KEY_MAX, RECORD_PREFIX "%s/%" PRIu64 "/", to->name, to->created_idx);
    return buf;
}

static void stage_record(struct sched *s, const char *key, const ProtobufCMessage *value) {
    check_memory(journal_records_stage(&s->problems->journal.records, key, value) == 0);
}

static bool is_queued(const struct subscription *x, const char *id) {
    list_each (it, delivery_queued(x->queue))
        if (str_eq(list_entry(it, struct webhook_payload, link)->id, id)) return true;
    return false;
}

static void on_incident_changed(void *ctx, const char *incident, const Orlop__ChatIncident *told) {
    struct subscription *x = ctx;
    auto_free char *key = mem_printf("%s%s", x->key, incident);
    check_memory(key);
    stage_record(x->sched, key, told ? &told->base : NULL);
    if (!told || !*told->message || is_queued(x, told->message_id)) return;

    struct webhook_payload *l = payload_new_text(told->message, told->message_id, x->to->format);
    if (l) l->urgent = told->urgent;
    if (l) l->of_tenant = *incident != '/';
    delivery_add(x->queue, l);
}

static void stage_progress(struct subscription *x) {
    Orlop__WebhookProgress p = x->queued;
    progress_rewind(&p, delivery_queued(x->queue));
    stage_record(x->sched, x->key, &p.base);
}

static bool belongs_to_a_webhook(const struct state *s, const char *key) {
    char prefix[RECORD_KEY_MAX];
    void *to;
    for (size_t i = 0; map_next(&s->webhooks, &i, NULL, &to);)
        if (str_starts(key, record_key(to, prefix))) return true;
    return false;
}

void subscriptions_delete_stale_records(struct sched *s) {
    const char *key;
    for (size_t i = 0; map_next(&s->problems->journal.records.logged, &i, &key, NULL);)
        if (str_starts(key, RECORD_PREFIX) && !belongs_to_a_webhook(&s->state, key))
            stage_record(s, key, NULL);
}

/* --- events ------------------------------------------------------------------------------------ */

static void enqueue(void *ctx, const Orlop__Event *e, uint64_t first_idx) {
    struct subscription *x = ctx;
    char id[PAYLOAD_ID_MAX];
    struct webhook_payload *l = payload_new(e, payload_id_of(e, id), x->to->format);
    if (l) l->idx = first_idx;
    delivery_add(x->queue, l);
    progress_advance(&x->queued, e);
}

static bool wants_event(const struct subscription *x, const Orlop__Event *e) {
    if (e->idx && e->idx < x->to->created_idx) return false;
    if (is_chat(x) && (*e->code || state_preview(&x->sched->state, e->app))) return false;
    return webhooks_wants(x->to, e->kind, e->app);
}

/* The end of a problem is never silenced, because a pager needs it to close its incident. */
static bool is_silenced(struct sched *s, const Orlop__Event *e) {
    return str_eq(e->kind, "problem.opened") &&
           silences_until_ms(&s->state, (struct silence_subject){e->code, e->app, e->name},
                             sched_now_ms(s));
}

static bool is_for_digest(const struct subscription *x, const Orlop__Event *e) {
    return is_chat(x) && str_eq(e->kind, "service.update");
}

void subscription_add_event(struct subscription *x, const Orlop__Event *e) {
    if (!wants_event(x, e)) return;
    if (is_silenced(x->sched, e))
        progress_advance(&x->queued, e);
    else if (!is_for_digest(x, e) || digests_add(&x->digests, &x->sched->state, e, enqueue, x) < 0)
        enqueue(x, e, e->idx);
}

static struct webhook_payload *new_gap_payload(const struct subscription *x, const char *text) {
    char id[PAYLOAD_ID_MAX];
    Orlop__Event e = ORLOP__EVENT__INIT;
    e.kind = "events.missed";
    e.text = text;
    e.time_unix_ms = sched_now_ms(x->sched);
    return payload_new(&e, payload_id_of(&e, id), x->to->format);
}

void subscription_add_gap(struct subscription *x, uint64_t n) {
    char text[64];
    snprintf(text, sizeof text, "%" PRIu64 " events were missed", n);
    delivery_add(x->queue, new_gap_payload(x, text));
}

void subscription_flush(struct subscription *x) {
    digests_flush(&x->digests, &x->sched->state, enqueue, x);
}

/* --- incidents --------------------------------------------------------------------------------- */

static void update_incidents(struct subscription *x, bool adopt) {
    const bool wants_problems = webhooks_wants_kind(x->to, "problem.opened") ||
                                webhooks_wants_kind(x->to, "problem.resolved");
    if (!is_chat(x) || !wants_problems) return;

    const struct incident_inputs in = {.problems = problems_table(x->sched),
                                       .state = &x->sched->state,
                                       .chat = x->to,
                                       .now_ms = sched_now_ms(x->sched),
                                       .mono_ms = clock_mono_ms(),
                                       .adopt = adopt};
    check_memory(incidents_update(&x->incidents, &in) == 0);
}

static void confirm_incident_messages(struct subscription *x) {
    struct map queued = {0};
    if (!map_len(&x->incidents.by_key)) return;
    list_each (it, delivery_queued(x->queue))
        check_memory(map_set(&queued, list_entry(it, struct webhook_payload, link)->id, x) == 0);
    incidents_confirm_messages(&x->incidents, &queued);
    map_fini(&queued);
}

void subscription_tick(struct subscription *x) {
    confirm_incident_messages(x);
    update_incidents(x, false);
    stage_progress(x);
}

/* --- resuming ---------------------------------------------------------------------------------- */

static void replay_events(struct subscription *x, const Orlop__WebhookProgress *from,
                          uint64_t end) {
    const struct sched *s = x->sched;
    uint32_t found = 0;
    Orlop__Event e;
    for (uint64_t at = 0; events_get(s->events, &at, &e) && at < end; at++) {
        if (!progress_is_before(from, &e) || !wants_event(x, &e)) continue;
        found++;
        /* A digest describes the app as it is now. */
        if (!is_for_digest(x, &e) || state_app(&s->state, e.app)) subscription_add_event(x, &e);
    }
    if (found < from->waiting) subscription_add_gap(x, from->waiting - found);
}

static void restore_incidents(struct subscription *x) {
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&x->sched->problems->journal.records.logged, &i, &key, &value);) {
        if (!str_starts(key, x->key) || str_eq(key, x->key)) continue;
        SCOPED_ARENA(a, RECORD_BUDGET);
        const ProtobufCBinaryData data = ((const Orlop__JournalRecord *) value)->value;
        const Orlop__ChatIncident *told =
            arena_unpack(&a, &orlop__chat_incident__descriptor, data.data, data.len);
        if (told) check_memory(incidents_restore(&x->incidents, key + strlen(x->key), told) == 0);
    }
}

/* False: the journal has nothing, because the webhook is new or an older version has served it. */
static bool resume(struct subscription *x, uint64_t next_event) {
    SCOPED_ARENA(a, RECORD_BUDGET);
    const Orlop__JournalRecord *m = map_get(&x->sched->problems->journal.records.logged, x->key);
    const Orlop__WebhookProgress *from =
        m ? arena_unpack(&a, &orlop__webhook_progress__descriptor, m->value.data, m->value.len)
          : NULL;
    if (!from) return false;

    x->queued.next_idx = from->next_idx;
    x->queued.next_unix_ms = from->next_unix_ms;
    restore_incidents(x);
    replay_events(x, from, next_event);
    return true;
}

static bool wants_earlier_event(const struct subscription *x, uint64_t end) {
    Orlop__Event e;
    for (uint64_t at = 0; events_get(x->sched->events, &at, &e) && at < end; at++)
        if (e.idx && wants_event(x, &e)) return true;
    return false;
}

/* Tells the receiver if the previous leader may have had events for it that this one cannot send: those that it had not
 * replicated, or any at all if it had not recorded the webhook's progress. */
static void report_takeover_gap(struct subscription *x, bool resumed, uint64_t next_event) {
    const bool had_other_leader = x->to->created_idx < x->sched->started_idx;
    if (!had_other_leader) return;
    const bool progress_is_lost = !resumed && wants_earlier_event(x, next_event);
    if (!progress_is_lost && !webhook_wants_unlogged_events(x->to)) return;

    struct webhook_payload *l =
        new_gap_payload(x, "the leader changed or restarted; its last events may have been missed");
    /* The next leader would report it anyway, so it must not also count it as a missing event. */
    if (l && !progress_is_lost) l->time_ms = 0;
    delivery_add(x->queue, l);
}

struct subscription *subscription_open(struct sched *s, const Orlop__StoredWebhook *to,
                                       uint64_t next_event) {
    struct subscription *x = mem_zalloc(sizeof *x);
    check_memory(x && (x->queue = delivery_new(s->loop, to)));
    x->sched = s;
    x->to = delivery_webhook(x->queue);
    x->incidents = (struct incidents){.changed = on_incident_changed, .ctx = x};
    record_key(to, x->key);
    orlop__webhook_progress__init(&x->queued);
    const bool resumed = resume(x, next_event);
    report_takeover_gap(x, resumed, next_event);
    if (resumed) return x;

    x->queued.next_idx = s->state.applied_idx + 1;
    x->queued.next_unix_ms = sched_now_ms(s);
    update_incidents(x, true);
    return x;
}

bool subscription_is_current(const struct subscription *x) {
    const Orlop__StoredWebhook *now = webhooks_find(&x->sched->state, x->to->name);
    return now && now->created_idx == x->to->created_idx &&
           now->created_unix_ms == x->to->created_unix_ms;
}

void subscription_stats(const struct subscription *x, Orlop__WebhookInfo *ret) {
    delivery_stats(x->queue, ret);
}

void subscription_close(struct subscription *x) {
    incidents_fini(&x->incidents);
    digests_fini(&x->digests);
    delivery_close(x->queue);
    mem_free(x);
}
