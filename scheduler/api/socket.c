// SPDX-License-Identifier: Apache-2.0
#include "socket.h"

#include <errno.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "handlers.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/docker_socket.h"
#include "redact.h"
#include "scheduler/state/rules.h"

static const char ended[] = "the calling container has exited, or has no docker.sock";

/* --- authorized tasks ------------------------------------------------------------------------- */

/* Access ends after the stop timeout, even if the node never reports the container's exit. */
static bool is_past_stop_timeout(const struct task *t, int64_t now_ms) {
    const Orlop__Service *d = t->def->def;
    uint64_t grace_ms = t->more->orders.has_timeout ? t->more->orders.timeout_ms
                        : d->has_stop_grace         ? d->stop_grace_ms
                                                    : DEFAULT_STOP_GRACE_MS;
    uint64_t ms = (d->drain_ms ? d->drain_ms : DEFAULT_DRAIN_MS) + grace_ms + SOCKET_LATE_MS;
    return t->want == ORLOP__WANT__WANT_STOP && now_ms > t->drain_ms + (int64_t) ms;
}

static const struct task *authorized_task(const struct state *s, const char *id) {
    const struct task *t = state_task(s, id);
    if (!t || !t->node || rule_final(t) || is_past_stop_timeout(t, s->now_ms)) return NULL;
    return docker_socket_wanted(t->def->def) ? t : NULL;
}

/* Closes open streams, such as logs and exec, when the calling container loses its access. */
struct grant {
    struct sched_waiter waiter;
    const struct state *state;
    struct bus_stream *stream;
    char task[STATE_TASK_ID_MAX];
};

static void revoke_if_ended(struct sched_waiter *w) {
    const struct grant *g = container_of(w, struct grant, waiter);
    if (!authorized_task(g->state, g->task)) bus_fail(g->stream, -EPERM, "%s", ended);
}

static void grant_free(void *ctx) {
    struct grant *g = ctx;
    sched_drop_waiter(&g->waiter);
    mem_free(g);
}

static int revoke_stream_when_task_ends(struct sched *s, struct bus_stream *stream,
                                        const char *task, struct err *why) {
    struct grant *g = mem_zalloc(sizeof *g);
    if (!g) return err_say(why, -ENOMEM, "out of memory");
    *g = (struct grant){.waiter.turn = revoke_if_ended, .state = &s->state, .stream = stream};
    snprintf(g->task, sizeof g->task, "%s", task);
    sched_add_waiter(s, &g->waiter);
    bus_stream_on_free(stream, grant_free, g);
    return 0;
}

/* --- allowed methods -------------------------------------------------------------------------- */

static int check_method(const struct task *t, const struct method *m, struct err *why) {
    Orlop__Service__DockerApi has = t->def->def->docker_api;
    const char *app = t->service->app->name;
    if (m->need != NEED_READ && m->need != NEED_WRITE)
        return err_say(why, -EPERM, "containers cannot call this method");
    if (has == ORLOP__SERVICE__DOCKER_API__APP && !socket__app_allows_method(m->number))
        return err_say(why, -EPERM,
                       "service %s has `docker_api: app`: it may only inspect, start, stop, scale "
                       "and exec into the containers of app %s",
                       t->service->name, tenant_bare(app));
    if (has != ORLOP__SERVICE__DOCKER_API__APP && has != ORLOP__SERVICE__DOCKER_API__ALL &&
        m->need != NEED_READ)
        return err_say(why, -EPERM,
                       "service %s has `docker_api: read`: access is read-only (to allow changes, "
                       "set `x-orlop.docker_api` to `app` or `all`)",
                       t->service->name);
    if (t->service->app->owner.set && m->tenants != TENANTS_MAY)
        return err_say(why, -EPERM, "this operation applies to the whole cluster, not to tenant %s",
                       t->service->app->owner.name);
    return 0;
}

static void respond_empty(struct sched *, struct bus_stream *stream, const ProtobufCMessage *) {
    const Orlop__Empty none = ORLOP__EMPTY__INIT; /* decodes as any empty list */
    bus_respond_pb(stream, &none.base);
}

static void respond_not_found(struct sched *, struct bus_stream *stream, const ProtobufCMessage *) {
    bus_fail(stream, -ENOENT, "no such object");
}

const struct method *socket_stub_for_denied_method(uint32_t method) {
    static const struct method none = {.effect = METHOD_READS_LOCAL,
                                       .by = BY_THIS,
                                       .request = &orlop__empty__descriptor,
                                       .stub = respond_empty},
                               absent = {.effect = METHOD_READS_LOCAL,
                                         .by = BY_THIS,
                                         .request = &orlop__empty__descriptor,
                                         .stub = respond_not_found};
    switch (method) {
    case ORLOP__METHOD__NODE_LIST:
    case ORLOP__METHOD__IMAGE_LIST:
    case ORLOP__METHOD__IMAGE_USAGE:
    case ORLOP__METHOD__CONTENT_LIST:
        return &none;
    case ORLOP__METHOD__NODE_INSPECT:
    case ORLOP__METHOD__IMAGE_INSPECT:
        return &absent;
    default:
        return NULL;
    }
}

static int find_and_authorize_method(const struct task *t, struct scope *q, struct arena *a,
                                     const struct method **ret, struct err *why) {
    bool sees_values = t->def->def->docker_api == ORLOP__SERVICE__DOCKER_API__ALL;
    if (!sees_values && q->method == ORLOP__METHOD__APP_SPEC)
        q->method = ORLOP__METHOD__APP_OUTLINE;
    const struct method *m = method_lookup(q->method);
    if (!m) return err_say(why, -ENOSYS, "the scheduler does not support method %u", q->method);
    int r = check_method(t, m, why);
    if (r < 0 && (*ret = socket_stub_for_denied_method(q->method))) {
        *why = (struct err){0};
        return 0;
    }
    if (r == 0 && !sees_values && (r = redact_encoded_request_set_flag(a, m->request, q)) < 0)
        return err_say(why, r, "malformed request");
    *ret = m;
    return r;
}

int socket_authorize(struct sched *s, struct bus_stream *stream, const struct bus_peer *peer,
                     struct scope *q, struct arena *a, const struct method **ret, struct err *why) {
    int r = roles_check(s, peer, NEED_NODE, why);
    if (r < 0) return r;
    if (!s->ready) return err_say(why, -EAGAIN, "the leader has changed; retry");
    const Orlop__ForTask *m = arena_unpack(a, &orlop__for_task__descriptor, q->body, q->len);
    if (!m) return err_say(why, -EBADMSG, "malformed request");
    const struct task *t = authorized_task(&s->state, m->task);
    if (!t || !roles_may_act_as_node(peer, t->node->name)) return err_say(why, -EPERM, "%s", ended);
    /* The node was demoted, or an older release placed the task there. */
    if (t->def->for_managers && roles_check(s, peer, NEED_WRITE, NULL) < 0)
        return err_say(why, -EPERM,
                       "service %s has `docker_api: all`, but %s is a worker node; add the "
                       "constraint `node.id == %s` to allow that",
                       t->service->name, t->node->name, t->node->name);
    const struct tenant_id *owner = &t->service->app->owner;
    *q = (struct scope){
        .own = owner->set, .method = m->method, .body = m->body.data, .len = m->body.len};
    memcpy(q->tenant, owner->name, sizeof q->tenant - 1);
    snprintf(q->task, sizeof q->task, "%s", t->id);
    r = find_and_authorize_method(t, q, a, ret, why);
    return r < 0 ? r : revoke_stream_when_task_ends(s, stream, t->id, why);
}

/* --- allowed objects -------------------------------------------------------------------------- */

/* A container may see its own definition unredacted. Long polls stay redacted, because the name may
 * later resolve to another container. */
static void unredact_own_task(const struct state *s, const struct task *own,
                              Orlop__TaskInspectRequest *r) {
    const struct task *t = r->hold_ms ? NULL : api__find_task_to_inspect(s, r->app, r->task);
    if (!t || t->def != own->def) return;
    r->task = t->id;
    r->without_values = false;
}

int socket_restrict_request(const struct sched *s, const struct scope *q, ProtobufCMessage *req,
                            struct arena *a, struct err *why) {
    const struct task *own = authorized_task(&s->state, q->task);
    if (!own) return err_say(why, -EPERM, "%s", ended);
    if (req->descriptor == &orlop__empty__descriptor) return 0; /* the request names no object */
    if (own->def->def->docker_api == ORLOP__SERVICE__DOCKER_API__APP)
        return socket__app_restrict_request(&s->state, own->service->app->name, own, q->method, req,
                                            a, why);
    if (q->method == ORLOP__METHOD__TASK_INSPECT) unredact_own_task(&s->state, own, (void *) req);
    return 0;
}
