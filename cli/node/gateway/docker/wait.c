// SPDX-License-Identifier: Apache-2.0
/* Waits for a container's exit code. Clients call this first, and start the container once they have the response
 * headers. */
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/client/container.h"
#include "cli/core/cli.h"
#include "cli/docker/inspect.h"
#include "docker.h"
#include "proto/base/mem.h"

enum { HOLD_MS = 30000 };

struct waiting {
    const Orlop__TaskInspectAnswer *found;
    const Orlop__WriteAnswer *written;
    bool next, removed;  /* the conditions "next-exit" and "removed" */
    char *name, *before; /* container ID (survives a rename); its task when the wait began */
    char *lived;         /* the task that was alive at the last poll, or NULL */
    const Orlop__TaskListAnswer *replaced;
    uint32_t attempt;      /* of BEFORE */
    bool ran, ended, told; /* since the wait began; TOLD: removal was requested */
    int code;
    uint64_t seen;
};

static void fini(struct call *c) {
    struct waiting *w = c->data;
    mem_free(w->name);
    mem_free(w->before);
    mem_free(w->lived);
    mem_free(w);
}

static void respond_exit_code(struct call *c) {
    const struct waiting *w = c->data;
    json_t *j = w->ended ? json_pack("{s:i}", "StatusCode", w->code)
                         : json_pack("{s:i, s:{s:s}}", "StatusCode", 0, "Error", "Message",
                                     "the container was removed; its exit code is unknown");
    call_write_json(c, j, "\n");
    http_end(c->http);
}

static void check_container(struct call *c);

static void poll_container(struct call *c) {
    struct waiting *w = c->data;
    docker_poll_container(c, w->name, w->seen, HOLD_MS, &w->found);
    call_then(c, check_container);
}

static void check_replaced_task(struct call *c) {
    struct waiting *w = c->data;
    const Orlop__TaskInfo *t = w->replaced && w->replaced->n_tasks ? w->replaced->tasks[0] : NULL;
    w->ended = t && container_has_ended(t);
    if (w->ended) {
        w->code = docker_exit_code(t);
        respond_exit_code(c);
    } else {
        check_container(c);
    }
}

/* A whole restart can happen between two polls, and then the previous task has the exit code.
 * Returns true if that task has been requested. */
static bool query_missed_exit(struct call *c, const Orlop__TaskInfo *t) {
    struct waiting *w = c->data;
    Orlop__TaskListRequest q = ORLOP__TASK_LIST_REQUEST__INIT;
    auto_free char *lived = steal_ptr(&w->lived);
    if (!container_has_ended(t)) w->lived = need(mem_strdup(t->task));
    if (!lived || str_eq(lived, t->task)) return false;
    q.app = t->app;
    q.services = (const char *[]){lived};
    q.n_services = 1;
    q.all = true;
    call_request_optional(c, ORLOP__METHOD__TASK_LIST, &q, &w->replaced);
    call_then(c, check_replaced_task);
    return true;
}

static void check_container(struct call *c) {
    struct waiting *w = c->data;
    const Orlop__TaskInfo *t = w->found ? w->found->info : NULL;
    if (t && !w->removed && query_missed_exit(c, t)) return;
    bool exited = t && container_has_ended(t);
    if (t && (!exited || !str_eq(t->task, w->before) || t->status->attempt != w->attempt))
        w->ran = true;
    if (t && !exited && w->removed) w->ended = false; /* only the final exit counts */
    if (exited && (w->ran || !w->next)) {
        w->ended = true;
        w->code = docker_exit_code(t);
    } else if (t && !w->removed && t->status->attempt != w->attempt && t->status->last_exit_known) {
        w->ended = true; /* the container exited and was restarted between polls */
        w->code = t->status->last_exit_code;
    }
    if (!t || (w->ended && !w->removed)) {
        respond_exit_code(c);
        return;
    }
    w->seen = w->found->mark;
    if (w->ended && !w->told && docker_is_due_for_auto_remove(t)) {
        w->told = true;
        docker_remove_app(c, t->app, true, &w->written);
        call_then(c, poll_container);
        return;
    }
    poll_container(c);
}

static void start_waiting(struct call *c) {
    struct waiting *w = c->data;
    const Orlop__TaskInfo *t = w->found->info;
    w->name = need(mem_strdup(str_empty(t->container) ? t->name : t->container));
    w->before = need(mem_strdup(t->task));
    w->attempt = t->status ? t->status->attempt : 0;
    call_begin_streamed_response(c, "application/json");
    check_container(c);
}

void docker_poll_container(struct call *c, const char *name, uint64_t seen, uint32_t hold_ms,
                           const Orlop__TaskInspectAnswer **ret) {
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    call_reset_arena(c);
    q.task = name;
    q.hold_ms = hold_ms;
    q.seen_mark = seen;
    call_request_optional(c, ORLOP__METHOD__TASK_INSPECT, &q, ret);
}

void docker_wait(struct call *c) {
    struct waiting *w = c->data = need(mem_zalloc(sizeof *w));
    const char *until = http_query(c->http, "condition");
    c->fini = fini;
    w->next = until && str_eq(until, "next-exit");
    w->removed = until && str_eq(until, "removed");
    if (!str_empty(until) && !w->next && !w->removed && !str_eq(until, "not-running")) {
        call_refuse(c, 400, "invalid condition: \"%s\"", until);
        return;
    }
    docker_find_container(c, &w->found);
    call_then(c, start_waiting);
}
