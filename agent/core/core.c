// SPDX-License-Identifier: Apache-2.0
/* Events are copied into a queue and passed to the reconciler one at a time. Events raised by its actions join the
 * end of the queue, so rec_step is never re-entered. */
#include "agent/core/core.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

struct event {
    struct list node;
    struct rec_event ev;
    char task[TASK_ID_MAX], phase[64], text[ERR_TEXT_MAX];
    struct rec_entry *list;
    char (*names)[TASK_ID_MAX];
};

[[noreturn]] void core_fatal(const char *what, int code) {
    log_error("agent.fatal", "what=\"%s\" err=\"%s\" next=\"restart the agent\"", what,
              err_text(code));
    _Exit(EXIT_FAILURE);
}

void *core_require_alloc(void *p) {
    if (!p) core_fatal("cannot allocate a job", -ENOMEM);
    return p;
}

/* ---- the queue ---- */

static void event_free(struct event *e) {
    mem_free(e->list);
    mem_free(e->names);
    mem_free(e);
}

static struct event *event_copy(const struct rec_event *ev) {
    struct event *e = mem_zalloc(sizeof *e);
    if (!e) return NULL;
    e->ev = *ev;
    if (ev->task) {
        snprintf(e->task, sizeof e->task, "%s", ev->task);
        e->ev.task = e->task;
    }
    snprintf(e->phase, sizeof e->phase, "%s", ev->phase ? ev->phase : "");
    snprintf(e->text, sizeof e->text, "%s", ev->text ? ev->text : "");
    e->ev.phase = e->phase;
    e->ev.text = e->text;
    if (!ev->n_list) return e;
    e->list = mem_dup(ev->list, ev->n_list * sizeof *e->list);
    e->names = mem_array(ev->n_list, sizeof *e->names);
    if (!e->list || !e->names) {
        event_free(e);
        return NULL;
    }
    for (size_t i = 0; i < ev->n_list; i++) {
        snprintf(e->names[i], sizeof e->names[i], "%s", ev->list[i].task);
        e->list[i].task = e->names[i];
    }
    e->ev.list = e->list;
    return e;
}

static void on_tick(void *ctx) {
    core_event(ctx, &(struct rec_event){.kind = REC_EV_TICK});
}

static void arm_reconciler_timer(struct core *c) {
    int64_t next = rec_next_ms(&c->rec), now = clock_mono_ms();
    if (next == INT64_MAX) {
        timer_stop(&c->tick);
        return;
    }
    uv_update_time(c->loop);
    timer_start(&c->tick, c->loop, next > now ? next - now : 1, on_tick, c);
}

static void dispatch_event(struct core *c, struct event *e) {
    e->ev.now_ms = clock_mono_ms();
    e->ev.more = !list_empty(&c->events);
    int r = rec_step(&c->rec, &e->ev, &c->actions);
    if (r < 0) core_fatal("cannot run the reconciler", r);
    for (size_t i = 0; i < c->actions.n; i++) c->ops->perform(c->ctx, &c->actions.v[i]);
}

void core_event(struct core *c, const struct rec_event *ev) {
    if (c->closed) return;
    struct event *e = event_copy(ev);
    if (!e) core_fatal("cannot queue an event", -ENOMEM);
    list_add_tail(&c->events, &e->node);
    if (c->stepping) return;
    c->stepping = true;
    while (!list_empty(&c->events)) {
        e = list_entry(c->events.next, struct event, node);
        list_del(&e->node);
        dispatch_event(c, e);
        event_free(e);
    }
    c->stepping = false;
    arm_reconciler_timer(c);
    c->ops->settled(c->ctx);
}

void core_task_event(struct core *c, enum rec_event_kind kind, const char *task) {
    core_event(c, &(struct rec_event){.kind = kind, .task = task});
}

void core_entry_event(struct core *c, enum rec_event_kind kind, const struct rec_entry *e) {
    core_event(c,
               &(struct rec_event){
                   .kind = kind, .task = e->task, .attempt = e->attempt, .list = e, .n_list = 1});
}

const char *core_app_of_task(const struct core *c, const char *id) {
    const struct task *t = rec_task(&c->rec, id);
    return t && t->st ? t->st->spec->app : "";
}

struct queued {
    struct workq_job job;
    struct core *core;
    workq_fn *run, *after;
    void *ctx;
};

static void queued_run(void *ctx) {
    struct queued *q = ctx;
    q->run(q->ctx);
}

static void queued_after(void *ctx) {
    auto_free struct queued *q = ctx;
    q->core->jobs--;
    if (q->after) q->after(q->ctx);
}

void core_queue_job(struct core *c, enum core_work kind, const char *of, workq_fn *run,
                    workq_fn *after, void *ctx) {
    struct queued *q = core_require_alloc(mem_alloc(sizeof *q));
    *q = (struct queued){.core = c, .run = run, .after = after, .ctx = ctx};
    c->jobs++;
    workq_queue(&c->threads[kind], &q->job, of, queued_run, queued_after, q);
}

void core_init_work_queues(struct core *c) {
    static const size_t places[] = {
        [CORE_TASKS] = WORKQ_TASKS,         [CORE_REMOVALS] = WORKQ_REMOVALS,
        [CORE_QUERIES] = WORKQ_QUERIES,     [CORE_WALKS] = WORKQ_WALKS,
        [CORE_SNAPSHOTS] = WORKQ_SNAPSHOTS, [CORE_FROZEN] = WORKQ_FROZEN};
    for (size_t i = 0; i < CORE_WORKS; i++) workq_init(&c->threads[i], c->loop, places[i]);
}

/* ---- */

static void log_transition(void *, const struct task *t, const char *from, const char *to,
                           const char *why) {
    char name[SPEC_NAME_MAX] = "";
    if (t->st) spec_task_name(t->st->spec, name);
    log_info("task.state",
             "task=%s name=%s boot=%llu attempt=%u from=%s to=%s why=\"%s\" reason=\"%s\"", t->id,
             name, (unsigned long long) t->boot, t->attempt, from, to, why, t->reason);
}

void core_init(struct core *c, const struct core_ops *ops, void *ctx) {
    c->ops = ops;
    c->ctx = ctx;
    if (!*c->node) snprintf(c->node, sizeof c->node, "%s", astore_info(c->store)->node);
    list_init(&c->events);
    core_init_work_queues(c);
    struct rec_input in = {.tasks = astore_tasks(c->store),
                           .services = astore_services(c->store),
                           .facts = astore_facts(c->store),
                           .volumes_gone = astore_volumes_gone(c->store),
                           .boot = astore_info(c->store)->boot,
                           .journal = astore_task_journal(c->store)};
    rec_init(&c->rec, &in, log_transition, c);
}

void core_close(struct core *c) {
    c->closed = true;
    timer_stop(&c->tick);
}

void core_fini(struct core *c) {
    rec_fini(&c->rec);
    rec_actions_fini(&c->actions);
}
