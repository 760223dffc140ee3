// SPDX-License-Identifier: Apache-2.0
/* Container lifecycle endpoints. As in Docker, they respond when the operation is complete, by the same rules as the
 * CLI (lifecycle.h). */
#include "cli/operations/containers/lifecycle.h"

#include <ctype.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/client/container.h"
#include "cli/core/cli.h"
#include "cli/docker/create.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/model/shared_ns.h"
#include "proto/platform/os_names.h"

enum { REMOVAL_MS = 5000, PAUSE_HOLD_MS = 50 /* a pause does not wake a long poll */ };

struct order {
    const Orlop__TaskInspectAnswer *found, *joined;
    const Orlop__AppLifeAnswer *answer;
    Orlop__LifeVerb verb;
    int signal;
    const Orlop__WriteAnswer *written;
    const Orlop__VolumeListAnswer *left;
    const Orlop__AppSpecAnswer *spec;
    struct strv anonymous; /* the container's anonymous volumes */
    size_t next_anonymous;
    const Orlop__Empty *removed;
    struct err kept;     /* ignored, as in Docker: another container may use the volume */
    int64_t deadline_ms; /* for removing the volumes */
    struct wait wait;
    uint32_t timeout_s;
    bool has_timeout;
    bool force;     /* DELETE: kill a running container */
    bool volumes;   /* also remove its anonymous volumes */
    bool leaves;    /* remove the container afterwards */
    bool by_itself; /* standalone: its app is removed with it */
    uint64_t seen;
    const char *name, *before, *app;
    char *to;      /* RENAME: in the call's arena */
    char *failure; /* the error to report after cleaning up, or NULL */
};

static void fini(struct call *c) {
    struct order *o = c->data;
    mem_free(str_writable(o->name));
    mem_free(str_writable(o->before));
    mem_free(str_writable(o->app));
    mem_free(o->failure);
    strv_fini(&o->anonymous);
    mem_free(o);
}

static struct order *init_operation(struct call *c) {
    struct order *o = c->data = need(mem_zalloc(sizeof *o));
    c->fini = fini;
    return o;
}

Orlop__AppLifeRequest docker_make_lifecycle_request(struct call *c, Orlop__LifeVerb verb,
                                                    const char *app, const char **name) {
    Orlop__AppLifeRequest q = ORLOP__APP_LIFE_REQUEST__INIT;
    q.request = call_next_request_id(c);
    q.app = app;
    q.names = name;
    q.n_names = 1;
    q.verb = verb;
    return q;
}

/* Long-polls until the container's state changes. */
static void poll_container(struct call *c, void (*next)(struct call *c)) {
    struct order *o = c->data;
    uint32_t hold_ms =
        o->verb == ORLOP__LIFE_VERB__LIFE_PAUSE || o->verb == ORLOP__LIFE_VERB__LIFE_UNPAUSE
            ? PAUSE_HOLD_MS
            : wait_long_poll_ms(&o->wait, clock_mono_ms());
    docker_poll_container(c, o->name, o->seen, hold_ms, &o->found);
    call_then(c, next);
}

/* --- removal ----------------------------------------------------------------------------------- */

/* A restart also ends a task, but that task is then no longer the container's current one. */
bool docker_is_due_for_auto_remove(const Orlop__TaskInfo *t) {
    return docker_is_standalone(t->service_labels, t->n_service_labels, "remove") &&
           container_has_ended(t) && t->status->started_unix_ms && (t->current || t->stopped);
}

void docker_remove_app(struct call *c, const char *app, bool volumes,
                       const Orlop__WriteAnswer **ret) {
    Orlop__AppRemoveRequest q = ORLOP__APP_REMOVE_REQUEST__INIT;
    q.request = call_next_request_id(c);
    q.app = app;
    q.volumes = volumes;
    q.leave_networks = true;
    call_request_optional(c, ORLOP__METHOD__APP_REMOVE, &q, ret);
}

static void send_response(struct call *c) {
    const struct order *o = c->data;
    if (o->failure)
        call_refuse(c, 500, "%s", o->failure);
    else
        call_respond_text(c, 204, "text/plain", "");
}

static bool wait_has_expired(struct order *o, bool blocked) {
    return wait_check(&o->wait, blocked, clock_mono_ms()) != WAIT_CONTINUE;
}

/* The operation is not complete for T. Polls again, or responds with what blocks it. */
static void poll_again_or_report_blocker(struct call *c, const Orlop__TaskInfo *t,
                                         void (*next)(struct call *c)) {
    struct order *o = c->data;
    const char *blocker = lifecycle_blocker(o->verb, NULL, t, o->before);
    if (wait_has_expired(o, *blocker != '\0'))
        call_refuse(c, 503, "container %s is blocked: %s", o->name, blocker);
    else
        poll_container(c, next);
}

static void check_removed(struct call *c) {
    struct order *o = c->data;
    if (!o->found || !str_eq(o->found->info->task, o->before)) {
        send_response(c);
        return;
    }
    o->seen = o->found->mark;
    poll_again_or_report_blocker(c, o->found->info, check_removed);
}

static void wait_for_removal(struct call *c) {
    ((struct order *) c->data)->seen = 0;
    poll_container(c, check_removed);
}

static bool volume_has_no_app(const Orlop__VolumeListAnswer *all, const char *name) {
    for (size_t i = 0; i < all->n_volumes; i++)
        if (str_eq(all->volumes[i]->name, name)) return !*all->volumes[i]->app;
    return false;
}

/* If `--volumes-from` created an anonymous volume before this container first started, it belongs to no app. */
static void remove_ownerless_volumes(struct call *c) {
    struct order *o = c->data;
    Orlop__VolumeRef q = ORLOP__VOLUME_REF__INIT;
    q.unless_named = true;
    while (o->next_anonymous < o->anonymous.n) {
        q.name = o->anonymous.v[o->next_anonymous++];
        if (!volume_has_no_app(o->left, q.name)) continue;
        call_try(c, ORLOP__METHOD__VOLUME_REMOVE, &q, &o->removed, &o->kept);
        call_then(c, remove_ownerless_volumes);
        return;
    }
    wait_for_removal(c);
}

static void request_volumes(struct call *c);

/* The node deletes the volumes asynchronously, after the app's removal. */
static void check_volumes_removed(struct call *c) {
    struct order *o = c->data;
    size_t i = 0;
    while (i < o->left->n_volumes && !str_eq(o->left->volumes[i]->app, o->app)) i++;
    if (i == o->left->n_volumes || clock_mono_ms() >= o->deadline_ms) {
        remove_ownerless_volumes(c);
        return;
    }
    docker_poll_container(c, o->before, CONTAINER_ABSENT, PAUSE_HOLD_MS, &o->found);
    call_then(c, request_volumes);
}

static void request_volumes(struct call *c) {
    Orlop__VolumeListRequest q = ORLOP__VOLUME_LIST_REQUEST__INIT;
    call_request(c, ORLOP__METHOD__VOLUME_LIST, &q, &((struct order *) c->data)->left);
    call_then(c, check_volumes_removed);
}

static void on_app_removed(struct call *c) {
    struct order *o = c->data;
    o->deadline_ms = clock_mono_ms() + REMOVAL_MS;
    if (o->volumes && call_removal_complete(c))
        request_volumes(c);
    else
        wait_for_removal(c);
}

static void remove_standalone(struct call *c) {
    struct order *o = c->data;
    const Orlop__App *app = o->spec ? o->spec->app : NULL;
    for (size_t i = 0; app && i < app->n_volumes; i++)
        if (docker_volume_is_anonymous(app->volumes[i]))
            ensure(strv_add(&o->anonymous, app->volumes[i]->name) == 0);
    docker_remove_app(c, o->app, o->volumes, &o->written);
    /* Wait, because the client may remove its networks and volumes next. */
    call_await_app_removal(c, o->app, REMOVAL_MS, on_app_removed);
}

static void remove_stopped(struct call *c) {
    struct order *o = c->data;
    o->verb = ORLOP__LIFE_VERB__LIFE_REMOVE;
    if (o->by_itself) {
        Orlop__AppSpecRequest spec = ORLOP__APP_SPEC_REQUEST__INIT;
        spec.app = o->app;
        if (o->volumes) call_request_optional(c, ORLOP__METHOD__APP_SPEC, &spec, &o->spec);
        call_then(c, remove_standalone);
        return;
    }
    Orlop__AppLifeRequest q = docker_make_lifecycle_request(c, o->verb, o->app, &o->name);
    q.volumes = o->volumes;
    call_request_optional(c, ORLOP__METHOD__APP_LIFE, &q, &o->answer);
    call_then(c, wait_for_removal);
}

/* --- start, stop, ... -------------------------------------------------------------------------- */

static void finish_operation(struct call *c) {
    const struct order *o = c->data;
    if (o->leaves)
        remove_stopped(c);
    else
        send_response(c);
}

/* `docker run` chooses its exit code by matching Go's lower-case error texts. */
static void lowercase_errors(char *text) {
    static const char *const words[] = {"Permission denied", "No such file or directory"};
    for (size_t i = 0; i < array_len(words); i++) {
        char *at = strstr(text, words[i]);
        if (at) *at = (char) tolower((unsigned char) *at);
    }
}

static void start_polling(struct call *c);

static void send_operation(struct call *c, Orlop__Client client) {
    struct order *o = c->data;
    Orlop__AppLifeRequest q = docker_make_lifecycle_request(c, o->verb, o->app, &o->name);
    q.signal = o->signal;
    q.client = client;
    q.has_timeout = o->has_timeout;
    q.timeout_ms = (uint64_t) o->timeout_s * 1000;
    call_request(c, ORLOP__METHOD__APP_LIFE, &q, &o->answer);
    call_then(c, start_polling);
}

/* Replaces a kill, because a task without a node cannot receive a signal. */
static void switch_to_immediate_stop(struct order *o) {
    o->verb = ORLOP__LIFE_VERB__LIFE_STOP;
    o->has_timeout = true;
    o->timeout_s = 0;
}

static bool is_start_or_restart(const struct order *o) {
    return o->verb == ORLOP__LIFE_VERB__LIFE_START || o->verb == ORLOP__LIFE_VERB__LIFE_RESTART;
}

/* The scheduler would wait for a free address or capacity, but Docker's start fails instead. */
static bool start_awaits_placement(const struct order *o, const Orlop__TaskInfo *t) {
    return t && o->by_itself && is_start_or_restart(o) && *t->waiting;
}

static void abort_start(struct call *c, const Orlop__TaskInfo *t) {
    struct order *o = c->data;
    o->failure = need(mem_printf("container %s cannot start: %s", o->name,
                                 *t->blocker ? t->blocker : t->waiting));
    o->wait = (struct wait){0};
    o->leaves = docker_is_standalone(t->service_labels, t->n_service_labels, "remove");
    mem_free(str_writable(o->before));
    o->before = need(mem_strdup(t->task));
    o->seen = 0;
    switch_to_immediate_stop(o);
    send_operation(c, ORLOP__CLIENT__CLIENT_NONE);
}

static void check_progress(struct call *c) {
    struct order *o = c->data;
    const Orlop__TaskInfo *t = o->found ? o->found->info : NULL;
    /* A signal other than SIGKILL may not end the container, so do not wait for an exit. */
    bool sent = o->verb == ORLOP__LIFE_VERB__LIFE_KILL && o->signal;
    switch (sent ? PROGRESS_DONE : lifecycle_progress(o->verb, LIFECYCLE_STARTED, t, o->before)) {
    case PROGRESS_DONE:
        if (t && sent)
            docker_emit_container_event(
                c, t, "kill", json_pack("{s:o}", "signal", json_sprintf("%d", o->signal)));
        if (t && o->verb == ORLOP__LIFE_VERB__LIFE_RESTART)
            docker_emit_container_event(c, t, "restart", NULL);
        finish_operation(c);
        break;
    case PROGRESS_FAILED:
        o->failure =
            need(mem_printf("container %s failed: %s", o->name,
                            t && t->status && !str_empty(t->status->reason) ? t->status->reason
                                                                            : "unknown reason"));
        if (!strstr(o->failure, "bind mount of")) lowercase_errors(o->failure);
        o->leaves = t && docker_is_standalone(t->service_labels, t->n_service_labels, "remove");
        if (t) {
            mem_free(str_writable(o->before));
            o->before = need(mem_strdup(t->task));
        }
        finish_operation(c);
        break;
    case PROGRESS_BUSY:
        o->seen = o->found ? o->found->mark : 0;
        if (!start_awaits_placement(o, t))
            poll_again_or_report_blocker(c, t, check_progress);
        else if (wait_has_expired(o, true))
            abort_start(c, t);
        else
            poll_container(c, check_progress);
    }
}

static void start_polling(struct call *c) {
    poll_container(c, check_progress);
}

static void record_container(struct order *o, const Orlop__TaskInfo *t) {
    bool ends = o->verb == ORLOP__LIFE_VERB__LIFE_STOP ||
                (o->verb == ORLOP__LIFE_VERB__LIFE_KILL && !o->signal);
    o->name = need(mem_strdup(t->name));
    o->before = need(mem_strdup(t->task));
    o->app = need(mem_strdup(t->app));
    o->by_itself = docker_is_standalone(t->service_labels, t->n_service_labels, NULL);
    o->volumes |= docker_is_standalone(t->service_labels, t->n_service_labels, "remove");
    o->leaves |= ends && docker_is_standalone(t->service_labels, t->n_service_labels, "remove");
}

static void validate_and_send(struct call *c) {
    struct order *o = c->data;
    const Orlop__TaskInfo *t = o->found->info;
    const char *why = lifecycle_refusal_reason(o->verb, t, true);
    record_container(o, t);
    bool idle =
        (o->verb == ORLOP__LIFE_VERB__LIFE_START && !lifecycle_command_applies(o->verb, t)) ||
        (o->verb == ORLOP__LIFE_VERB__LIFE_STOP && container_has_ended(t));
    if (idle && o->verb == ORLOP__LIFE_VERB__LIFE_START && t->paused) {
        why = "is paused: unpause it instead";
    } else if (idle) {
        call_respond_text(c, 304, "text/plain", ""); /* already in that state */
        return;
    }
    if (!why && is_start_or_restart(o) && docker_is_due_for_auto_remove(t))
        why = "is marked for removal and cannot be started";
    if (why) {
        call_refuse(c, 409, "container %s %s", t->name, why);
        return;
    }
    if (o->verb == ORLOP__LIFE_VERB__LIFE_KILL && !o->signal && !*t->node)
        switch_to_immediate_stop(o);
    send_operation(c, o->verb == ORLOP__LIFE_VERB__LIFE_START
                          ? docker_claim_waiting_attach(c->orlop, t, o->found->spec)
                          : ORLOP__CLIENT__CLIENT_NONE);
}

/* t=-1 means no timeout, which is approximated by one day. */
static bool parse_timeout(struct call *c, struct order *o) {
    const char *text = http_query(c->http, "t");
    o->has_timeout = !str_empty(text);
    if (!o->has_timeout || str_to_u32(text, 86400, &o->timeout_s) == 0) return true;
    o->timeout_s = 86400;
    if (str_eq(text, "-1")) return true;
    call_refuse(c, 400, "t: invalid number of seconds '%s'", text);
    return false;
}

static void check_namespace_owner(struct call *c) {
    const struct order *o = c->data;
    if (o->joined && !container_has_ended(o->joined->info))
        validate_and_send(c);
    else
        call_refuse(c, 409, "cannot join the namespace of container %s: it is not running",
                    shared_ns_any_container(o->found->spec));
}

/* A start must fail if the container whose namespace is shared is not running. The scheduler would
 * wait for it instead. */
static void request_namespace_owner(struct call *c) {
    struct order *o = c->data;
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    const char *id = o->found->spec ? shared_ns_any_container(o->found->spec) : NULL;
    if (!id || !is_start_or_restart(o)) {
        validate_and_send(c);
        return;
    }
    q.task = call_strdup(c, id);
    call_request_optional(c, ORLOP__METHOD__TASK_INSPECT, &q, &o->joined);
    call_then(c, check_namespace_owner);
}

static void start_operation(struct call *c, Orlop__LifeVerb verb) {
    struct order *o = init_operation(c);
    const char *signal = http_query(c->http, "signal");
    o->verb = verb;
    if (!parse_timeout(c, o)) return;
    struct err err = {0};
    if (!str_empty(signal) && (o->signal = os_signal(signal, &err)) < 0) {
        call_fail(c, &err);
        return;
    }
    if (verb == ORLOP__LIFE_VERB__LIFE_KILL && o->signal == 9)
        o->signal = 0; /* a plain kill also prevents a restart */
    docker_find_container(c, &o->found);
    call_then(c, request_namespace_owner);
}

void docker_start(struct call *c) {
    start_operation(c, ORLOP__LIFE_VERB__LIFE_START);
}
void docker_stop(struct call *c) {
    start_operation(c, ORLOP__LIFE_VERB__LIFE_STOP);
}
void docker_restart(struct call *c) {
    start_operation(c, ORLOP__LIFE_VERB__LIFE_RESTART);
}
void docker_kill(struct call *c) {
    start_operation(c, ORLOP__LIFE_VERB__LIFE_KILL);
}
void docker_pause(struct call *c) {
    start_operation(c, ORLOP__LIFE_VERB__LIFE_PAUSE);
}
void docker_unpause(struct call *c) {
    start_operation(c, ORLOP__LIFE_VERB__LIFE_UNPAUSE);
}

/* --- rename ------------------------------------------------------------------------------------ */

static void rename_container(struct call *c) {
    struct order *o = c->data;
    const Orlop__TaskInfo *t = o->found->info;
    record_container(o, t);
    if (!o->by_itself) {
        call_refuse(c, 409, "%s is defined by a Compose file: set 'container_name' there", t->name);
        return;
    }
    Orlop__AppLifeRequest q =
        docker_make_lifecycle_request(c, ORLOP__LIFE_VERB__LIFE_RENAME, o->app, &o->name);
    q.to = o->to;
    call_request(c, ORLOP__METHOD__APP_LIFE, &q, &o->answer);
    call_then(c, send_response);
}

void docker_rename(struct call *c) {
    struct order *o = init_operation(c);
    const char *to = http_query(c->http, "name");
    if (to && *to == '/') to++;
    if (!docker_check_container_name(c, to ? to : "")) return;
    o->to = need(arena_strdup(&c->arena, to));
    docker_find_container(c, &o->found);
    call_then(c, rename_container);
}

/* --- DELETE ------------------------------------------------------------------------------------ */

static void begin_removal(struct call *c) {
    struct order *o = c->data;
    const Orlop__TaskInfo *t = o->found->info;
    o->leaves = true;
    if (container_has_ended(t)) {
        record_container(o, t);
        remove_stopped(c);
    } else if (o->force) {
        o->verb = ORLOP__LIFE_VERB__LIFE_KILL;
        validate_and_send(c);
    } else {
        call_refuse(c, 409,
                    "cannot remove container \"/%s\": container is %s: stop the container before "
                    "removing or force remove",
                    t->name, t->paused ? "paused" : "running");
    }
}

void docker_remove_container(struct call *c) {
    if (endpoint_parse_bool(http_query(c->http, "link"), false)) {
        docker_remove_link(c);
        return;
    }
    struct order *o = init_operation(c);
    o->force = endpoint_parse_bool(http_query(c->http, "force"), false);
    o->volumes = endpoint_parse_bool(http_query(c->http, "v"), false);
    docker_find_container(c, &o->found);
    call_then(c, begin_removal);
}
