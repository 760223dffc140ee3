// SPDX-License-Identifier: Apache-2.0
/* EVENTS: sends stored events, then follows new ones if requested. A slow reader gets a gap event. */
#include "scheduler/core/events.h"

#include <errno.h>
#include <stdio.h>

#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/state/apps/names.h"
#include "scope.h"

enum { BATCH_MAX = 80 };

struct follow {
    struct sched_waiter waiter;
    struct sched *sched;
    struct bus_stream *stream;
    char app[TENANT_FULL_MAX];
    bool follow;
    int64_t since_ms;
    uint64_t next, came;  /* numbers: what it is to have next, what was next when it came */
    struct list in_sched; /* event_readers */
};

static bool matches(const struct follow *f, const Orlop__Event *e) {
    if (!names_app(f->app, e->app)) return false;
    return e->time_unix_ms >= f->since_ms;
}

/* What was forgotten before it came is nothing that it has missed. */
static uint64_t missed(const struct follow *f, uint64_t found) {
    uint64_t from = f->next > f->came ? f->next : f->came;
    return found > from ? found - from : 0;
}

static void note_gap(uint64_t n, Orlop__Event *e, char text[static 64]) {
    orlop__event__init(e);
    snprintf(text, 64, "%lu events were missed", (unsigned long) n);
    e->kind = "events.missed";
    e->text = text;
}

/* One batch, with one gap at most, which it begins with. False: nothing (more) to send, or the stream takes nothing now. */
static bool send_some(struct follow *f) {
    Orlop__Event events[BATCH_MAX], *list[BATCH_MAX];
    Orlop__EventBatch b = ORLOP__EVENT_BATCH__INIT;
    char gap[64];
    uint64_t before = f->next, at = f->next;
    b.events = list;
    while (b.n_events < BATCH_MAX && events_get(f->sched->events, &at, &events[b.n_events])) {
        uint64_t lost = missed(f, at);
        if (lost && b.n_events) break;
        if (lost) {
            note_gap(lost, &events[0], gap);
            list[b.n_events++] = &events[0];
            f->next = at;
            continue;
        }
        if (matches(f, &events[b.n_events])) {
            events[b.n_events].app = tenant_bare(events[b.n_events].app);
            list[b.n_events] = &events[b.n_events];
            b.n_events++;
        }
        f->next = ++at;
    }
    if (!b.n_events) return false;
    int r = bus_send_pb(f->stream, &b.base);
    if (r < 0) f->next = before;
    if (r < 0 && r != -EAGAIN) bus_fail(f->stream, r, "events cannot be sent");
    return r == 0;
}

static void pump(struct follow *f) {
    while (f->stream && send_some(f)) {
    }
    if (f->stream && !f->follow && f->next == events_next(f->sched->events)) bus_end(f->stream);
}

static void turn(struct sched_waiter *w) {
    pump(container_of(w, struct follow, waiter));
}

static void writable(void *ctx, struct bus_stream *stream) {
    (void) stream;
    pump(ctx);
}

static void closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct follow *f = ctx;
    (void) stream;
    (void) err;
    sched_drop_waiter(&f->waiter);
    list_del(&f->in_sched);
    mem_free(f);
}

/* Each one is looked after whenever something has happened. Administrators have room whatever tenants do. */
static int check_share(const struct sched *s, struct tenant_id payer, struct err *why) {
    size_t own = 0, all = 0;
    if (!payer.set) return 0;
    list_each (it, &s->event_readers) {
        const struct tenant_id other =
            tenant_of(list_entry(it, struct follow, in_sched)->waiter.app);
        own += tenant_eq(&payer, &other);
        all += other.set;
    }
    if (own < shares_one(API_EVENTS_MAX) && all < shares_all(API_EVENTS_MAX)) return 0;
    return err_say(why, -EBUSY,
                   "%zu clients of tenant %s are already reading events; the limit is %zu per "
                   "tenant, %zu for all tenants",
                   own, payer.name, shares_one(API_EVENTS_MAX), shares_all(API_EVENTS_MAX));
}

void api__events(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct bus_stream_ops ops = {.writable = writable, .closed = closed};
    const Orlop__EventsRequest *r = (const void *) req;
    struct err why = {0};
    int e = check_share(s, tenant_of(sched_payer(s, r->app)), &why);
    if (e < 0) {
        bus_fail(stream, e, "%s", why.text);
        return;
    }
    struct follow *f = mem_zalloc(sizeof *f);
    if (!f) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    *f = (struct follow){.sched = s, .stream = stream, .follow = r->follow};
    f->since_ms = scope_tenant_start_ms(s, r->app);
    if (f->since_ms < r->since_unix_ms) f->since_ms = r->since_unix_ms;
    f->came = events_next(s->events);
    list_add_tail(&s->event_readers, &f->in_sched);
    f->waiter.turn = turn;
    snprintf(f->app, sizeof f->app, "%s", r->app);
    f->waiter.app = sched_payer(s, f->app);
    sched_add_waiter(s, &f->waiter);
    bus_stream_accept(stream, &ops, f);
    pump(f);
}
