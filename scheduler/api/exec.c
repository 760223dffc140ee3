// SPDX-License-Identifier: Apache-2.0
/* `orlop exec`, `attach` and `port-forward`: resolves the container and forwards to its node. */
#include <errno.h>

#include "handlers.h"
#include "metrics.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/tenant.h"
#include "scheduler/core/task_report.h"
#include "scheduler/fanout/fanout.h"
#include "scheduler/state/apps/job_state.h"
#include "scheduler/state/apps/names.h"
#include "scheduler/state/data/data_inventory.h"
#include "scheduler/state/rules.h"

const struct task *api__find_container_task(const struct state *s, const char *app,
                                            const char *name) {
    const struct task *t = names_find_task(s, app, name);
    if (t && names_matches_task_id(t, name)) return t;
    const struct task *runs = t ? task_report_find_running_task(t->service, t->slot) : NULL;
    return runs ? runs : t;
}

const struct task *api__find_task_to_inspect(const struct state *s, const char *app,
                                             const char *name) {
    const struct task *t = names_find_task(s, app, name);
    if (t && data_outlives_task(t)) return NULL;
    return t && rule_final(t) ? api__find_container_task(s, app, name) : t;
}

static int resolve_running_task(const struct state *s, const Orlop__ExecRequest *r,
                                const struct task **ret, struct err *err) {
    const char *name = *r->task ? r->task : r->service;
    const struct service *svc = *r->task ? NULL : state_service(s, r->app, name);
    *ret = svc ? task_report_find_running_task(svc, r->slot)
               : api__find_container_task(s, r->app, name);
    if (!*ret && !svc) return names_not_found_error(s, r->app, name, err);
    if (*ret && r->slot && (*ret)->slot != r->slot)
        return err_say(err, -ENOENT, "%s is a single container and has no replica %u", name,
                       r->slot);
    if (*ret && (*ret)->status.state == ORLOP__TASK_STATE__RUNNING) return 0;
    struct schedule schedule;
    if (svc && jobs_schedule(svc, &schedule))
        return err_say(err, -ENOENT, "%s is a job; specify one of its runs from `orlop ps`", name);
    if (svc && r->slot)
        return err_say(err, -ENOENT, "%s-%s-%u is not running", tenant_bare(r->app), name, r->slot);
    return err_say(err, -ENOENT,
                   svc ? "no container of service %s is running" : "%s is not running", name);
}

void api__exec(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    const Orlop__ExecRequest *r = (const void *) req;
    struct err err = {0};
    const struct task *t;
    if (r->privileged && tenant_of(r->app).set) {
        bus_fail(stream, -EPERM,
                 "tenants cannot use privileged exec, because it gives access to the node");
        return;
    }
    if (resolve_running_task(&s->state, r, &t, &err) < 0) {
        bus_fail(stream, err.code, "%s", err.text);
        return;
    }
    if (rule_paused(t)) {
        bus_fail(stream, -EBUSY, "service %s is paused; resume it with `orlop unpause %s`",
                 t->service->name, t->service->name);
        return;
    }
    Orlop__ExecRequest out = *r;
    out.task = t->id;
    forward_to_node(s, stream, t->node->name, ORLOP__METHOD__EXEC, &out.base);
}

/* A container that was run or started in attached mode does not start until its client attaches. */
static bool awaits_client_attach(const struct task *t) {
    if (!t || !t->node || t->status.state != ORLOP__TASK_STATE__STARTING) return false;
    const Orlop__OneOff *of = t->def->def->oneoff;
    return of ? of->attached : t->more->orders.client != ORLOP__CLIENT__CLIENT_NONE;
}

void api__attach(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    Orlop__AttachRequest out = *(const Orlop__AttachRequest *) (const void *) req;
    Orlop__ExecRequest which = ORLOP__EXEC_REQUEST__INIT;
    which.app = out.app;
    which.service = out.service;
    which.slot = out.slot;
    which.task = out.task;
    struct err err = {0};
    const struct task *t =
        *out.task ? api__find_container_task(&s->state, out.app, out.task) : NULL;
    if (!awaits_client_attach(t) && resolve_running_task(&s->state, &which, &t, &err) < 0) {
        bus_fail(stream, err.code, "%s", err.text);
        return;
    }
    out.task = t->id;
    forward_to_node(s, stream, t->node->name, ORLOP__METHOD__ATTACH, &out.base);
}

/* During an update, prefers the older task of a slot, which is known to listen. Returns NULL if
 * none is ready. */
static const struct task *first_ready(const struct service *svc, uint32_t slot) {
    const struct task *best = NULL;
    list_each (it, &svc->tasks) { /* oldest first */
        const struct task *t = list_entry(it, struct task, service_link);
        if (t->status.state != ORLOP__TASK_STATE__RUNNING || (slot && t->slot != slot)) continue;
        if (rule_lives(t) && rule_ready(t) && (!best || t->slot < best->slot)) best = t;
    }
    return best;
}

void api__port_forward(struct sched *s, struct bus_stream *stream, const ProtobufCMessage *req) {
    Orlop__PortForwardRequest out = *(const Orlop__PortForwardRequest *) (const void *) req;
    Orlop__ExecRequest which = ORLOP__EXEC_REQUEST__INIT;
    which.app = out.app;
    which.service = out.service;
    which.slot = out.slot;
    which.task = out.task;
    struct err err = {0};
    const struct service *svc = *out.task ? NULL : state_service(&s->state, out.app, out.service);
    const struct task *t = svc ? first_ready(svc, out.slot) : NULL;
    if (!t && resolve_running_task(&s->state, &which, &t, &err) < 0) {
        bus_fail(stream, err.code, "%s", err.text);
        return;
    }
    out.task = t->id;
    forward_to_node(s, stream, t->node->name, ORLOP__METHOD__PORT_FORWARD, &out.base);
}
