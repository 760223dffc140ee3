// SPDX-License-Identifier: Apache-2.0
/* Other limits, another restart policy or other networks for a container by itself: its app is read, changed and written
 * again "in place", so that it keeps its id and its files. Orlop does that while it does not run. */
#include <errno.h>
#include <stdio.h>

#include "bus.pb-c.h"
#include "cli/cli.h"
#include "cli/docker/amend.h"
#include "cli/docker/create.h"
#include "cli/link/container.h"
#include "docker.h"
#include "runtime/base/mem.h"

enum { HOLD_MS = 30000 };

struct amending {
    const Orlop__TaskInspectAnswer *found;
    const Orlop__AppSpecAnswer *spec;
    const Orlop__AppApplyAnswer *applied;
    char *network; /* NULL: an update */
    bool connects;
};

static void answer(struct call *c) {
    if (((struct amending *) c->data)->network)
        call_answer_text(c, 200, "text/plain", "");
    else
        call_answer(c, 200, json_pack("{s:[]}", "Warnings"));
}

static void write_app(struct call *c) {
    struct amending *x = c->data;
    Orlop__AppApplyRequest q = ORLOP__APP_APPLY_REQUEST__INIT;
    Orlop__RequestId id;
    struct err err = {0};
    Orlop__App *app = x->spec->app;
    int r = !x->network ? docker_amend_limits(app, c->body, &c->arena, &err)
            : x->connects
                ? docker_amend_connect(app, x->network, json_object_get(c->body, "EndpointConfig"),
                                       &c->arena, &err)
                : docker_amend_disconnect(app, x->network, &c->arena, &err);
    if (r < 0) {
        call_fail(c, &err);
        return;
    }
    call_request_id(c, &id);
    q.request = &id;
    q.app = app;
    q.create = q.in_place = q.has_revision = true;
    q.revision = x->spec->revision;
    call_ask(c, ORLOP__METHOD__APP_APPLY, &q.base, &orlop__app_apply_answer__descriptor,
             &x->applied);
    call_then(c, answer);
}

/* One that has just ended still holds its addresses for a moment. */
static void look(struct call *c) {
    struct amending *x = c->data;
    const Orlop__TaskInfo *t = x->found->info;
    Orlop__TaskInspectRequest again = ORLOP__TASK_INSPECT_REQUEST__INIT;
    Orlop__AppSpecRequest q = ORLOP__APP_SPEC_REQUEST__INIT;
    if (!docker_made(t->service_labels, t->n_service_labels, NULL)) {
        call_refuse(c, 409,
                    "%s is of a service, whose Compose file or specification says what it has",
                    t->name);
    } else if (!container_has_ended(t)) {
        call_refuse(c, 409,
                    "container %s is running: Orlop changes its %s only while it is stopped",
                    t->name, x->network ? "networks" : "limits and restart policy");
    } else if (t->n_addresses && !*t->unknown) {
        again.task = t->name;
        again.hold_ms = HOLD_MS;
        again.seen_mark = x->found->mark;
        call_ask(c, ORLOP__METHOD__TASK_INSPECT, &again.base,
                 &orlop__task_inspect_answer__descriptor, &x->found);
        call_then(c, look);
    } else {
        c->kind = NULL;
        q.app = t->app;
        call_ask(c, ORLOP__METHOD__APP_SPEC, &q.base, &orlop__app_spec_answer__descriptor,
                 &x->spec);
        call_then(c, write_app);
    }
}

void docker_update_container(struct call *c) {
    struct amending *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    if (!call_body(c, docker_update_shape)) return;
    docker_find_container(c, &x->found);
    call_then(c, look);
}

static void change_network(struct call *c, bool connects) {
    struct amending *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    if (!call_body(c, connects ? docker_connect_shape : docker_disconnect_shape)) return;
    x->network = call_text(c, c->name);
    x->connects = connects;
    snprintf(c->name, sizeof c->name, "%s", shape_text(c->body, "Container"));
    docker_find_container(c, &x->found);
    call_then(c, look);
}

void docker_connect(struct call *c) {
    change_network(c, true);
}

void docker_disconnect(struct call *c) {
    change_network(c, false);
}
