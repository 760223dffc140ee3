// SPDX-License-Identifier: Apache-2.0
#include "usage_poll.h"

#include "agents.h"
#include "bus.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/rules.h"
#include "scheduler/state/scale.h"

enum { PATIENCE_S = 15 };

struct question {
    struct measure *m;
    struct bus_stream *stream; /* NULL: not sent yet */
    uint64_t second;
    struct strv tasks;
    bool accepted, heard;
    char node[];
};

static void forget(struct question *q) {
    map_del(&q->m->asked, q->node);
    strv_fini(&q->tasks);
    mem_free(q);
}

static void on_data(void *ctx, struct bus_stream *stream, const uint8_t *body, size_t len) {
    struct question *q = ctx;
    struct sched *s = q->m->sched;
    struct arena a;
    if (q->heard) { /* an answer is one message */
        bus_cancel(stream);
        return;
    }
    q->heard = true;
    arena_init(&a, USAGE_POLL_BYTES);
    const Orlop__TaskUsageAnswer *m =
        arena_unpack(&a, &orlop__task_usage_answer__descriptor, body, len);
    int64_t now_ms = sched_now_ms(s);
    for (size_t i = 0; m && s->ready && i < m->n_tasks && i < q->tasks.n; i++)
        if (samples_record(&q->m->figures, &s->state, q->node, m->tasks[i], now_ms) < 0) break;
    arena_fini(&a);
}

static void on_closed(void *ctx, struct bus_stream *stream, const struct err *err) {
    (void) stream;
    (void) err;
    forget(ctx);
}

static struct question *question_to(struct measure *m, const char *node) {
    size_t len = strlen(node) + 1;
    struct question *q = map_get(&m->asked, node);
    if (q || !(q = mem_zalloc(sizeof *q + len))) return q;
    q->m = m;
    q->second = m->seconds;
    memcpy(q->node, node, len);
    if (map_set(&m->asked, node, q) == 0) return q;
    mem_free(q);
    return NULL;
}

static void add_service(struct measure *m, const struct service *svc) {
    const Orlop__Service *def = scale_def(svc);
    if (!def || m->seconds % (uint64_t) (samples_period_ms(def->autoscale) / 1000)) return;
    list_each (it, &svc->tasks) {
        const struct task *t = list_entry(it, struct task, service_link);
        struct question *q = rule_serving(t) ? question_to(m, t->node->name) : NULL;
        if (q && !q->stream && strv_add(&q->tasks, t->id) == 0)
            q->accepted |= def->autoscale->requests != 0;
    }
}

static void ask(struct question *q) {
    static const struct bus_stream_ops ops = {.data = on_data, .closed = on_closed};
    struct bus_conn *c = agents_conn(q->m->sched->agents, q->node);
    Orlop__TaskUsageRequest r = ORLOP__TASK_USAGE_REQUEST__INIT;
    r.tasks = q->tasks.v;
    r.n_tasks = q->tasks.n;
    r.accepted = q->accepted;
    if (!c || !r.n_tasks ||
        bus_request_pb(c, ORLOP__METHOD__TASK_USAGE, &r.base, &ops, q, &q->stream) < 0)
        forget(q);
}

void usage_poll_tick(struct measure *m) {
    void *value, *svc;
    m->seconds++;
    for (size_t i = 0; map_next(&m->sched->state.apps, &i, NULL, &value);) {
        const struct app *a = value;
        for (size_t k = 0; a->spec->scales && map_next(&a->services, &k, NULL, &svc);)
            add_service(m, svc);
    }
    for (size_t i = 0; map_next(&m->asked, &i, NULL, &value);) {
        struct question *q = value;
        if (!q->stream)
            ask(q);
        else if (m->seconds - q->second == PATIENCE_S)
            bus_cancel(q->stream);
    }
    samples_expire(&m->figures, sched_now_ms(m->sched));
}

void usage_poll_fini(struct measure *m) {
    ensure(!map_len(&m->asked));
    map_fini(&m->asked);
    samples_fini(&m->figures);
}
