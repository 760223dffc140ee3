// SPDX-License-Identifier: Apache-2.0
/* Updates the limits, restart policy or networks of a standalone container. Its app is rewritten in place, so it
 * keeps its ID and files. For a running container, the response waits for the node. Limits that the node rejects are
 * reverted, since they would block the next start. */
#include <errno.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/client/container.h"
#include "cli/core/cli.h"
#include "cli/docker/create.h"
#include "cli/docker/network.h"
#include "cli/docker/update.h"
#include "docker.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

enum { HOLD_MS = 30000, POLL_INTERVAL_MS = 10 };

struct amending {
    const Orlop__TaskInspectAnswer *found;
    const Orlop__AppSpecAnswer *spec;
    const Orlop__AppApplyAnswer *applied;
    const Orlop__NetworkListAnswer *networks;
    const Orlop__TaskUsageAnswer *usage;
    Orlop__App *before;  /* the app before an update, for reverting */
    const char *refused; /* the node's error, set while reverting */
    const Orlop__WriteAnswer *bridge;
    struct err no_bridge;
    int64_t deadline_ms;
    const Orlop__NodeListAnswer *nodes;
    struct err no_nodes;
    enum { UPDATE, CONNECT, DISCONNECT, UNLINK } what;
    char *word; /* a network, or the alias of a link */
};

static void send_response(struct call *c) {
    const struct amending *x = c->data;
    if (x->refused)
        call_refuse(c, 500, "%s; the container keeps its previous limits", x->refused);
    else if (x->what != UPDATE)
        call_respond_text(c, x->what == UNLINK ? 204 : 200, "text/plain", "");
    else
        call_respond(c, 200, json_pack("{s:O}", "Warnings", c->warnings));
}

static void poll_container(struct call *c, uint32_t hold_ms, void (*next)(struct call *c)) {
    struct amending *x = c->data;
    Orlop__TaskInspectRequest q = ORLOP__TASK_INSPECT_REQUEST__INIT;
    q.task = x->found->info->name;
    q.hold_ms = hold_ms;
    q.seen_mark = x->found->mark;
    call_request(c, ORLOP__METHOD__TASK_INSPECT, &q, &x->found);
    call_then(c, next);
}

static void request_node_result(struct call *c);
static void apply_app_at_revision(struct call *c, Orlop__App *app, uint64_t revision);

static void check_node_result(struct call *c) {
    struct amending *x = c->data;
    const Orlop__TaskUsage *u = x->usage->n_tasks ? x->usage->tasks[0] : NULL;
    bool done = u && u->revision >= x->applied->revision;
    if (done && *u->trouble && x->before && !x->refused) {
        x->refused = call_strdup(c, u->trouble);
        apply_app_at_revision(c, x->before, x->applied->revision);
    } else if (done && *u->trouble)
        call_refuse(c, 500, "%s; the change is retried at the next start", u->trouble);
    else if (done)
        send_response(c);
    else if (clock_mono_ms() >= x->deadline_ms)
        call_refuse(c, 503, "the change is saved, but the node of %s has not applied it yet",
                    c->name);
    else
        poll_container(c, POLL_INTERVAL_MS, request_node_result);
}

static void request_node_result(struct call *c) {
    struct amending *x = c->data;
    Orlop__TaskUsageRequest q = ORLOP__TASK_USAGE_REQUEST__INIT;
    const Orlop__TaskInfo *t = x->found->info;
    if (!x->applied->changed || t->status->state != ORLOP__TASK_STATE__RUNNING) {
        send_response(c);
        return;
    }
    q.tasks = &x->found->info->task;
    q.n_tasks = 1;
    call_request(c, ORLOP__METHOD__TASK_USAGE, &q, &x->usage);
    call_then(c, check_node_result);
}

/* The write succeeds only if the app is still at REVISION. */
static void apply_app_at_revision(struct call *c, Orlop__App *app, uint64_t revision) {
    struct amending *x = c->data;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    q.request = call_next_request_id(c);
    q.app = app;
    q.create = q.in_place = q.has_revision = true;
    q.revision = revision;
    x->deadline_ms = clock_mono_ms() + HOLD_MS;
    call_request(c, ORLOP__METHOD__APP_APPLY, &q, &x->applied);
    call_then(c, request_node_result);
}

static void apply_edited_app(struct call *c) {
    const struct amending *x = c->data;
    apply_app_at_revision(c, x->spec->app, x->spec->revision);
}

static int edit_app(struct call *c, Orlop__App *app, struct err *err) {
    struct amending *x = c->data;
    const char *network = x->networks ? docker_resolve_network_name(x->networks, x->word) : NULL;
    switch (x->what) {
    case CONNECT:
        return docker_update_connect(app, network, json_object_get(c->body, "EndpointConfig"),
                                     &c->arena, err);
    case DISCONNECT:
        return docker_update_disconnect(app, network, &c->arena, err);
    case UNLINK:
        return docker_update_unlink(app, x->word, err);
    case UPDATE:
        break;
    }
    x->before = need(arena_copy(&c->arena, &app->base));
    return docker_update_limits(app, c->body, &c->arena, err);
}

static void validate_and_edit_app(struct call *c) {
    struct amending *x = c->data;
    struct err err = {0};
    Orlop__App *app = x->spec->app;
    if (!docker_check_cpu_limit(c, c->body, x->nodes, x->found->info->node)) return;
    int r = edit_app(c, app, &err);
    if (r == -EEXIST && x->what == CONNECT) err.code = -EPERM; /* clients expect 403 */
    if (r < 0) {
        call_fail(c, &err);
        return;
    }
    if (x->what == CONNECT) /* If this fails, writing the app reports the error. */
        docker_ensure_bridge_network(c, app, &x->bridge, &x->no_bridge);
    call_then(c, apply_edited_app);
}

/* Waits until a container that has just exited has released its addresses. */
static void request_spec_when_settled(struct call *c) {
    struct amending *x = c->data;
    const Orlop__TaskInfo *t = x->found->info;
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    if (!docker_is_standalone(t->service_labels, t->n_service_labels, NULL)) {
        call_refuse(c, 409,
                    "%s belongs to a service: change its Compose file or specification instead",
                    t->name);
    } else if (container_has_ended(t) && t->n_addresses && !*t->unknown) {
        poll_container(c, HOLD_MS, request_spec_when_settled);
    } else {
        c->kind = NULL;
        q.app = t->app;
        call_request(c, ORLOP__METHOD__APP_SPEC, &q, &x->spec);
        call_then(c, validate_and_edit_app);
    }
}

void docker_update_container(struct call *c) {
    struct amending *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    if (!call_parse_json_body(c, docker_update_schema)) return;
    docker_fetch_nodes_for_cpu_check(c, c->body, &x->nodes, &x->no_nodes);
    docker_find_container(c, &x->found);
    call_then(c, request_spec_when_settled);
}

static void change_network(struct call *c, bool connects) {
    struct amending *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    if (!call_parse_json_body(c, connects ? docker_connect_schema : docker_disconnect_schema))
        return;
    x->word = call_strdup(c, c->name);
    x->what = connects ? CONNECT : DISCONNECT;
    docker_fetch_networks(c, &x->networks);
    snprintf(c->name, sizeof c->name, "%s", schema_text(c->body, "Container"));
    docker_find_container(c, &x->found);
    call_then(c, request_spec_when_settled);
}

void docker_connect_network(struct call *c) {
    change_network(c, true);
}

void docker_disconnect_network(struct call *c) {
    change_network(c, false);
}

/* The path names "CONTAINER/ALIAS". */
void docker_remove_link(struct call *c) {
    struct amending *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    char *slash = strrchr(c->name, '/');
    if (!slash || slash == c->name) {
        call_refuse(c, 400, "link: the name must be CONTAINER/ALIAS");
        return;
    }
    x->what = UNLINK;
    x->word = call_strdup(c, slash + 1);
    *slash = '\0';
    docker_find_container(c, &x->found);
    call_then(c, request_spec_when_settled);
}
