// SPDX-License-Identifier: Apache-2.0
/* TASK_INSPECT: responds immediately, or waits until the container's state differs from what the client saw. */
#include <errno.h>
#include <string.h>

#include "blocker.h"
#include "describe.h"
#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "redact.h"
#include "scheduler/core/fairness.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/names.h"
#include "watch_limit.h"

enum { ABSENT = 1 }; /* seen_mark of who waits for it to come */

struct held {
    struct sched_waiter waiter;
    struct watch_slot place;
    struct sched *sched;
    struct bus_stream *stream;
    uv_timer_t timer;
    bool due, told, without_values;
    uint64_t seen;
    char *app; /* behind the name */
    char name[];
};

/* Its id, its start, how far it has come and why no further; never 0 or ABSENT. */
static uint64_t mark_of(const struct task *t) {
    const char *why = t->status.state < ORLOP__TASK_STATE__RUNNING ? t->status.reason : "";
    uint64_t parts[] = {
        str_hash(t->id, strlen(t->id)), t->status.boot,         t->status.attempt,
        (uint64_t) t->status.state,     t->status.gone ? 1 : 0, str_hash(why, strlen(why))};
    return str_hash(parts, sizeof parts) | 3;
}

static void answer(struct sched *s, struct bus_stream *stream, const char *app, const char *name,
                   bool without_values) {
    const struct task *t = api__status_task(&s->state, app, name);
    if (!t) {
        bus_fail(stream, -ENOENT, "no such container: %s", name);
        return;
    }
    struct describe d;
    describe_init(&d, s);
    d.without_values = without_values;
    d.last_good = true; /* clients follow a start or a restart with this */
    Orlop__TaskInspectAnswer m = ORLOP__TASK_INSPECT_ANSWER__INIT;
    m.info = describe_task(&d, t);
    m.spec = without_values ? redact_service(&d.arena, t->def->def)
                            : (Orlop__Service *) (uintptr_t) t->def->def;
    m.mark = mark_of(t);
    struct blockers blockers = {.d = &d};
    if (m.info) m.info->blocker = blocker_of_task(&blockers, t);
    blockers_fini(&blockers);
    if (m.info && m.spec)
        bus_respond_pb(stream, &m.base);
    else
        bus_fail(stream, -ENOMEM, "out of memory");
    arena_fini(&d.arena);
}

static void tell(struct held *h) {
    h->told = true;
    uv_timer_stop(&h->timer);
    if (api__leads(h->sched, h->stream))
        answer(h->sched, h->stream, h->app, h->name, h->without_values);
}

static void held_turn(struct sched_waiter *w) {
    struct held *h = container_of(w, struct held, waiter);
    if (h->told) return;
    const struct task *t = api__status_task(&h->sched->state, h->app, h->name);
    if (h->due || !h->sched->ready || (t ? mark_of(t) : ABSENT) != h->seen) tell(h);
}

static void on_deadline(uv_timer_t *t) {
    struct held *h = t->data;
    h->due = true;
    fairness_run_waiter(h->sched, &h->waiter);
}

static void timer_closed(uv_handle_t *t) {
    mem_free(t->data);
}

static void held_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    struct held *h = ctx;
    (void) stream;
    (void) err;
    sched_drop_waiter(&h->waiter);
    watch_limit_leave(&h->place);
    uv_close((uv_handle_t *) &h->timer, timer_closed);
}

static void hold(struct sched *s, struct bus_stream *stream, const Orlop__TaskInspectRequest *r) {
    static const struct bus_stream_ops ops = {.closed = held_closed};
    size_t len = strlen(r->task) + 1, app_len = strlen(r->app) + 1;
    struct held *h = mem_zalloc(sizeof *h + len + app_len);
    if (!h) {
        bus_fail(stream, -ENOMEM, "out of memory");
        return;
    }
    struct err why = {0};
    int e = watch_limit_enter(s, &h->place, r->app, &why);
    if (e < 0) {
        mem_free(h);
        bus_fail(stream, e, "%s", why.text);
        return;
    }
    h->sched = s;
    h->stream = stream;
    h->seen = r->seen_mark;
    h->without_values = r->without_values;
    memcpy(h->name, r->task, len);
    h->app = h->name + len;
    memcpy(h->app, r->app, app_len);
    h->waiter.turn = held_turn;
    h->waiter.app = h->place.tenant;
    ensure(uv_timer_init(s->loop, &h->timer) == 0);
    h->timer.data = h;
    uint32_t most = r->hold_ms < API_HOLD_MAX_MS ? r->hold_ms : API_HOLD_MAX_MS;
    ensure(uv_timer_start(&h->timer, on_deadline, most, 0) == 0);
    sched_add_waiter(s, &h->waiter);
    bus_stream_accept(stream, &ops, h);
    held_turn(&h->waiter);
}

void api__task_inspect(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__TaskInspectRequest *r = (const void *) req;
    const struct task *t = r->any_beginning && !names_task(&s->state, r->app, r->task)
                               ? names_container(&s->state, r->app, r->task)
                               : NULL;
    if (t)
        answer(s, stream, r->app, t->id, r->without_values);
    else if (r->hold_ms && r->seen_mark &&
             strlen(r->task) < TENANT_FULL_MAX) /* no name is longer */
        hold(s, stream, r);
    else
        answer(s, stream, r->app, r->task, r->without_values);
}
