// SPDX-License-Identifier: Apache-2.0
#include "usage_poll.h"

#include "bus.pb-c.h"
#include "node_call.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "scheduler/state/release/scale.h"
#include "scheduler/state/rules.h"

enum { USAGE_POLL_TIMEOUT_MS = 15000 };

struct usage_query {
    struct measure *m;
    struct node_call *call; /* NULL: not sent yet */
    struct strv tasks;
    bool accepted;
    char node[];
};

static void query_free(struct usage_query *q) {
    map_del(&q->m->asked, q->node);
    strv_fini(&q->tasks);
    mem_free(q);
}

static void on_usage(void *ctx, struct node_call *call, const void *message) {
    const Orlop__TaskUsageAnswer *m = message;
    struct usage_query *q = ctx;
    struct sched *s = q->m->sched;
    if (call->responses > 1) { /* a protocol violation */
        bus_cancel(call->stream);
        return;
    }
    int64_t now_ms = sched_now_ms(s);
    for (size_t i = 0; m && s->ready && i < m->n_tasks && i < q->tasks.n; i++)
        if (samples_record(&q->m->figures, &s->state, q->node, m->tasks[i], now_ms) < 0) break;
}

static void on_closed(void *ctx, const struct node_call *, const struct err *err) {
    (void) err;
    query_free(ctx);
}

static struct usage_query *find_or_add_node_query(struct measure *m, const char *node) {
    size_t len = strlen(node) + 1;
    struct usage_query *q = map_get(&m->asked, node);
    if (q || !(q = mem_zalloc(sizeof *q + len))) return q;
    q->m = m;
    memcpy(q->node, node, len);
    if (map_set(&m->asked, node, q) == 0) return q;
    mem_free(q);
    return NULL;
}

static void queue_autoscaled_tasks_if_due(struct measure *m, const struct service *svc) {
    const Orlop__Service *def = scale_def_if_autoscaled(svc);
    if (!def || m->seconds % (uint64_t) (samples_period_ms(def->autoscale) / 1000)) return;
    list_each_entry (const struct task, t, &svc->tasks, service_link) {
        struct usage_query *q = rule_serving(t) ? find_or_add_node_query(m, t->node->name) : NULL;
        if (q && !q->call && strv_add(&q->tasks, t->id) == 0)
            q->accepted |= def->autoscale->requests != 0;
    }
}

static void send_query(struct usage_query *q) {
    static const struct node_call_ops ops = {.type = &orlop__task_usage_answer__descriptor,
                                             .decode_bytes = USAGE_POLL_BYTES,
                                             .streaming = true,
                                             .response = on_usage,
                                             .done = on_closed};
    Orlop__TaskUsageRequest r = ORLOP__TASK_USAGE_REQUEST__INIT;
    r.tasks = q->tasks.v;
    r.n_tasks = q->tasks.n;
    r.accepted = q->accepted;
    if (r.n_tasks && node_call_start(q->m->sched, q->node, ORLOP__METHOD__TASK_USAGE, &r.base, &ops,
                                     q, &q->call) == 0)
        node_call_set_timeout(q->m->sched, q->call, USAGE_POLL_TIMEOUT_MS);
    else
        query_free(q);
}

void usage_poll_tick(struct measure *m) {
    void *value, *svc;
    m->seconds++;
    for (size_t i = 0; map_next(&m->sched->state.apps, &i, NULL, &value);) {
        const struct app *a = value;
        for (size_t k = 0; a->spec->scales && map_next(&a->services, &k, NULL, &svc);)
            queue_autoscaled_tasks_if_due(m, svc);
    }
    for (size_t i = 0; map_next(&m->asked, &i, NULL, &value);) {
        struct usage_query *q = value;
        if (!q->call) send_query(q);
    }
    samples_expire(&m->figures, sched_now_ms(m->sched));
}

void usage_poll_fini(struct measure *m) {
    ensure(!map_len(&m->asked));
    map_fini(&m->asked);
    samples_fini(&m->figures);
}
