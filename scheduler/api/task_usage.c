// SPDX-License-Identifier: Apache-2.0
/* TASK_USAGE: collects the current resource usage of containers from their nodes. */
#include <errno.h>

#include "handlers.h"
#include "proto/base/str.h"
#include "scheduler/fanout/fanout.h"

static int merge_usage_of_tasks(struct arena *a, struct map *, ProtobufCMessage *into,
                                ProtobufCMessage *one, const char *) {
    Orlop__TaskUsageAnswer *all = (void *) into, *m = (void *) one;
    all->tasks = fanout_grow_array(a, all->tasks, all->n_tasks, m->n_tasks);
    if (!all->tasks) return -ENOMEM;
    for (size_t i = 0; i < m->n_tasks; i++) all->tasks[all->n_tasks++] = m->tasks[i];
    return 0;
}

static void keep_requested_tasks_of_node(const struct sched *s, const ProtobufCMessage *req,
                                         ProtobufCMessage *one, const char *node) {
    const Orlop__TaskUsageRequest *r = (const void *) req;
    Orlop__TaskUsageAnswer *m = (void *) one;
    struct map asked = {0};
    for (size_t i = 0; i < r->n_tasks; i++)
        (void) map_set(&asked, r->tasks[i], m); /* a failure only omits its row */
    size_t n = 0;
    for (size_t i = 0; i < m->n_tasks; i++) {
        const struct task *t = state_task(&s->state, m->tasks[i]->task);
        if (t && t->node && str_eq(t->node->name, node) && (!r->n_tasks || map_get(&asked, t->id)))
            m->tasks[n++] = m->tasks[i];
    }
    map_fini(&asked);
    m->n_tasks = n;
}

/* Another tenant's task is treated like a missing one, so that its existence does not leak. */
static bool all_belong_to_tenant(const struct state *s, const Orlop__TaskUsageRequest *r) {
    char own[TENANT_FULL_MAX];
    tenant_full(r->tenant, "", own);
    for (size_t i = 0; i < r->n_tasks; i++) {
        const struct task *t = state_task(s, r->tasks[i]);
        if (!t || !tenant_same(own, t->service->app->name)) return false;
    }
    return r->n_tasks > 0; /* an empty list would mean all tasks */
}

void api__task_usage(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    static const struct fanout_ops kind = {.answer = &orlop__task_usage_answer__descriptor,
                                           .merge = merge_usage_of_tasks,
                                           .sift = keep_requested_tasks_of_node};
    const Orlop__TaskUsageRequest *r = (const void *) req;
    if (*r->tenant && !all_belong_to_tenant(&s->state, r)) {
        bus_fail(stream, -ENOENT, "one of the requested containers does not exist");
        return;
    }
    /* Clients inspect containers often, so a health log must not cost a request to every node. */
    const struct task *t = r->health && r->n_tasks == 1 ? state_task(&s->state, r->tasks[0]) : NULL;
    if (t && t->node)
        fanout_one(s, stream, t->node->name, ORLOP__METHOD__TASK_USAGE, req, &kind);
    else
        fanout_all(s, stream, ORLOP__METHOD__TASK_USAGE, req, &kind);
}
