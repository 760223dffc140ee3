// SPDX-License-Identifier: Apache-2.0
/* `app-clone`. Without a snapshot the scheduler only validates the request, so this takes a temporary snapshot, as
 * `orlop clone` does. */
#include <errno.h>

#include "cli/core/cli.h"
#include "handlers.h"
#include "proto/model/snapshot_names.h"
#include "reply.h"
#include "snapshot_api.pb-c.h"

enum { CLONE_REQUEST_MAX = 64 << 10 }; /* the request stays in memory until the call ends */

struct clone_call {
    Orlop__AppCloneRequest *request;
    char name[SNAP_TEMPORARY_NAME_MAX];
    const Orlop__SnapInfo *snapshot;
    const Orlop__WriteAnswer *answer, *removed;
    struct err error, remove_error;
};

static void request_clone(struct call *c, void (*next)(struct call *c)) {
    struct clone_call *x = c->data;
    Orlop__AppCloneRequest q = *x->request;
    if (!q.request) q.request = call_next_request_id(c);
    if (x->snapshot) q.snapshot = x->snapshot->name;
    call_try(c, ORLOP__SNAPSHOT_METHOD__APP_CLONE, &q, &x->answer, &x->error);
    call_then(c, next);
}

static void reply_cloned(struct call *c) {
    const struct clone_call *x = c->data;
    if (x->answer)
        reply_message(c, &x->answer->base);
    else
        call_fail(c, &x->error);
}

/* A running clone keeps the snapshot files that it needs, so the snapshot can be removed now. */
static void remove_clone_snapshot(struct call *c) {
    struct clone_call *x = c->data;
    Orlop__SnapRemoveRequest q = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    q.request = call_next_request_id(c);
    q.name = x->snapshot->name;
    call_try(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_REMOVE, &q, &x->removed, &x->remove_error);
    call_then(c, reply_cloned);
}

static void clone_from_snapshot(struct call *c) {
    request_clone(c, remove_clone_snapshot);
}

static void take_clone_snapshot(struct call *c) {
    struct clone_call *x = c->data;
    Orlop__SnapCreateRequest q = ORLOP__SNAP_CREATE_REQUEST__INIT;
    if (!x->answer || x->answer->version) { /* rejected, or a retry of a completed request */
        reply_cloned(c);
        return;
    }
    q.request = call_next_request_id(c);
    q.name = snap_temporary_name(x->name);
    q.app = x->request->app;
    q.binds = x->request->binds;
    call_request(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_CREATE, &q, &x->snapshot);
    call_then(c, clone_from_snapshot);
}

void clone_begin(struct call *c, const struct api_call *what, ProtobufCMessage *request) {
    if (*((const Orlop__AppCloneRequest *) (void *) request)->snapshot) {
        api_forward_unary(c, what, request);
        return;
    }
    if (protobuf_c_message_get_packed_size(request) > CLONE_REQUEST_MAX) {
        reply_error_with_status(c, 413, -E2BIG, "the request is larger than %d bytes",
                                CLONE_REQUEST_MAX);
        return;
    }
    struct clone_call *x = c->data = need(arena_alloc(&c->arena, sizeof *x));
    x->request = need(arena_copy(&c->arena, request));
    request_clone(c, take_clone_snapshot);
}
