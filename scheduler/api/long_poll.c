// SPDX-License-Identifier: Apache-2.0
#include "long_poll.h"

#include <errno.h>

#include "api.h"
#include "proto/base/mem.h"
#include "scheduler/core/fairness.h"

static void respond_if_due(struct sched_waiter *w) {
    struct long_poll *p = container_of(w, struct long_poll, waiter);
    if (p->answered || (!p->expired && p->sched->ready && !p->ops->changed(p))) return;
    p->answered = true;
    timer_stop(&p->timer);
    if (api__leads(p->sched, p->stream)) p->ops->respond(p);
}

/* Fires twice: after the quiet period, and at the timeout. */
static void on_timer(void *ctx) {
    struct long_poll *p = ctx;
    p->expired = p->quiet_over;
    p->quiet_over = true;
    if (!p->expired) timer_start(&p->timer, p->sched->loop, p->remaining_ms, on_timer, p);
    fairness_run_waiter(p->sched, &p->waiter);
}

static void on_closed(void *ctx, struct bus_stream *, const struct err *err) {
    struct long_poll *p = ctx;
    (void) err;
    sched_drop_waiter(&p->waiter);
    watch_limit_release(&p->slot);
    timer_stop(&p->timer);
    mem_free(p);
}

void *long_poll_new(struct sched *s, struct bus_stream *stream, const char *app,
                    const struct long_poll_ops *ops) {
    static const struct bus_stream_ops stream_ops = {.closed = on_closed};
    struct err why = {.code = -ENOMEM, .text = "out of memory"};
    struct long_poll *p = mem_zalloc(ops->size);
    if (!p || watch_limit_acquire(s, &p->slot, app, &why) < 0) {
        mem_free(p);
        bus_fail(stream, why.code, "%s", why.text);
        return NULL;
    }
    p->ops = ops;
    p->sched = s;
    p->stream = stream;
    snprintf(p->app, sizeof p->app, "%s", app); /* scope_apply_tenant has limited its length */
    p->waiter = (struct sched_waiter){.turn = respond_if_due, .app = sched_payer(s, p->app)};
    sched_add_waiter(s, &p->waiter);
    bus_stream_accept(stream, &stream_ops, p);
    return p;
}

void long_poll_start(struct long_poll *p, uint32_t timeout_ms) {
    uint32_t total = timeout_ms < API_HOLD_MAX_MS ? timeout_ms : API_HOLD_MAX_MS;
    uint32_t quiet = total < API_HOLD_QUIET_MS ? total : API_HOLD_QUIET_MS;
    p->remaining_ms = total - quiet;
    timer_start(&p->timer, p->sched->loop, quiet, on_timer, p);
    respond_if_due(&p->waiter);
}
