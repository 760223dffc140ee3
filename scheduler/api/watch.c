// SPDX-License-Identifier: Apache-2.0
/* TASK_INSPECT: responds immediately, or waits until the container's state differs from what the client saw. */
#include <errno.h>
#include <string.h>

#include "blocker.h"
#include "describe.h"
#include "handlers.h"
#include "long_poll.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "redact.h"
#include "scheduler/session/agents.h"
#include "scheduler/state/apps/names.h"

enum { ABSENT = 1 }; /* seen_mark for a container that does not exist */

struct task_watch {
    struct long_poll poll;
    uint64_t seen_mark;
    bool without_values;
    char name[TENANT_FULL_MAX];
};

/* Hashes the task's ID, start attempt, state and reason for waiting. Never 0 or ABSENT. */
static uint64_t task_fingerprint(const struct task *t) {
    const char *why = t->status.state < ORLOP__TASK_STATE__RUNNING ? t->status.reason : "";
    uint64_t parts[] = {
        str_hash(t->id, strlen(t->id)), t->status.boot,         t->status.attempt,
        (uint64_t) t->status.state,     t->status.gone ? 1 : 0, str_hash(why, strlen(why))};
    return str_hash(parts, sizeof parts) | 3;
}

static void send_task_info(struct sched *s, struct bus_stream *stream, const char *app,
                           const char *name, bool without_values) {
    const struct task *t = api__find_task_to_inspect(&s->state, app, name);
    if (!t) {
        bus_fail(stream, -ENOENT, "no such container: %s", name);
        return;
    }
    struct describe d;
    describe_init(&d, s);
    d.without_values = without_values;
    d.last_good = true; /* clients use this request to wait for a start or restart */
    Orlop__TaskInspectAnswer m = ORLOP__TASK_INSPECT_ANSWER__INIT;
    m.info = describe_task(&d, t);
    m.spec = without_values ? redact_service(&d.arena, t->def->def)
                            : (Orlop__Service *) (uintptr_t) t->def->def;
    m.mark = task_fingerprint(t);
    struct blockers blockers = {.d = &d};
    if (m.info) m.info->blocker = blocker_of_task(&blockers, t);
    blockers_fini(&blockers);
    if (m.info && m.spec)
        bus_respond_pb(stream, &m.base);
    else
        bus_fail(stream, -ENOMEM, "out of memory");
    arena_fini(&d.arena);
}

static bool task_changed(const struct long_poll *p) {
    const struct task_watch *w = (const void *) p;
    const struct task *t = api__find_task_to_inspect(&p->sched->state, p->app, w->name);
    return (t ? task_fingerprint(t) : ABSENT) != w->seen_mark;
}

static void respond_to_watch(const struct long_poll *p) {
    const struct task_watch *w = (const void *) p;
    send_task_info(p->sched, p->stream, p->app, w->name, w->without_values);
}

static void start_watch(struct sched *s, struct bus_stream *stream,
                        const Orlop__TaskInspectRequest *r) {
    static const struct long_poll_ops ops = {sizeof(struct task_watch), task_changed,
                                             respond_to_watch};
    struct task_watch *w = long_poll_new(s, stream, r->app, &ops);
    if (!w) return;
    w->seen_mark = r->seen_mark;
    w->without_values = r->without_values;
    snprintf(w->name, sizeof w->name, "%s", r->task);
    long_poll_start(&w->poll, r->hold_ms);
}

void api__task_inspect(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__TaskInspectRequest *r = (const void *) req;
    const struct task *t = r->any_beginning && !names_find_task(&s->state, r->app, r->task)
                               ? names_find_by_container_id(&s->state, r->app, r->task)
                               : NULL;
    if (t)
        send_task_info(s, stream, r->app, t->id, r->without_values);
    else if (r->hold_ms && r->seen_mark &&
             strlen(r->task) < TENANT_FULL_MAX) /* no name is longer */
        start_watch(s, stream, r);
    else
        send_task_info(s, stream, r->app, r->task, r->without_values);
}
