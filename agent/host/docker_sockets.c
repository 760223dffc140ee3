// SPDX-License-Identifier: Apache-2.0
#include "agent/host/docker_sockets.h"

#include <errno.h>
#include <stdio.h>

#include "agent/prepare/cgroup_name.h"
#include "agent/prepare/dirs.h"
#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/base/mem.h"
#include "proto/bus/http_worker.h"
#include "proto/model/docker_socket.h"
#include "proto/model/tenant.h"

struct docker_socket {
    struct docker_sockets *all;
    char task[TASK_ID_MAX];
    struct tenant_id owner;
    struct http_worker *worker; /* NULL once closed; the last stream then frees this struct */
    size_t streams;
};

static void free_if_unused(struct docker_socket *d) {
    if (!d->streams && !d->worker) mem_free(d);
}

static void on_stream_freed(void *ctx) {
    struct docker_socket *d = ctx;
    d->all->streams[d->owner.set]--;
    d->streams--;
    free_if_unused(d);
}

static void on_request(void *ctx, struct bus_conn *, struct bus_stream *s, uint32_t method,
                       const uint8_t *body, size_t len) {
    static const struct bus_stream_ops no_callbacks = {0};
    struct docker_socket *d = ctx;
    struct bus_conn *leader = d->all->leader(d->all->ctx);
    struct bus_stream *out;
    Orlop__ForTask m = ORLOP__FOR_TASK__INIT;
    m.task = d->task;
    m.method = method;
    m.body = (ProtobufCBinaryData){len, (uint8_t *) (uintptr_t) body};
    if (d->streams >= (d->owner.set ? DOCKER_TENANT_STREAMS_MAX : DOCKER_STREAMS_MAX) ||
        d->all->streams[d->owner.set] >= DOCKER_NODE_STREAMS_MAX) {
        bus_fail(s, -EAGAIN, "too many concurrent requests on docker.sock; retry");
        return;
    }
    if (!leader ||
        bus_request_pb(leader, ORLOP__METHOD__FOR_TASK, &m.base, &no_callbacks, NULL, &out) < 0) {
        bus_fail(s, -EAGAIN, "this node cannot reach the cluster's leader; retry");
        return;
    }
    d->streams++;
    d->all->streams[d->owner.set]++;
    bus_stream_on_free(out, on_stream_freed, d);
    bus_stream_accept(s, &no_callbacks, NULL);
    bus_stream_count_for(s, d->owner.name);
    bus_relay(s, out);
}

/* A tenant's worker runs in the container's cgroup, and counts against its limits. */
int docker_socket_open(struct docker_sockets *all, struct task *t, struct err *err) {
    static const struct bus_conn_ops ops = {.request = on_request};
    char sandbox[TASK_SANDBOX_MAX], cgroup[CGROUP_NAME_MAX], dir[PREPARE_PATH_MAX];
    if (t->parts.docker || !docker_socket_wanted(t->st->spec->spec)) return 0;
    auto_free struct docker_socket *d = core_require_alloc(mem_zalloc(sizeof *d));
    *d = (struct docker_socket){.all = all, .owner = t->st->owner};
    snprintf(d->task, sizeof d->task, "%s", t->id);
    task_sandbox_name(t->id, t->boot, t->attempt, sandbox);
    const struct desk_config c = {
        .loop = all->core->loop,
        .bus = all->bus,
        .dir = prepare_private_dir(&all->core->paths, sandbox, dir),
        .socket = PREPARE_SOCKET_DIR "/" PREPARE_SOCKET,
        .cgroup_parent = all->core->paths.cgroup,
        .cgroup = d->owner.set ? cgroup_name_of_task(&all->core->paths, t, cgroup) : NULL,
        .ops = &ops,
        .ctx = d};
    int r = http_worker_open(&c, &d->worker, err);
    if (r == 0) t->parts.docker = steal_ptr(&d);
    return r;
}

/* An exiting agent does not wait for the worker, which may be frozen with its container. */
void docker_socket_close(struct task *t) {
    struct docker_socket *d = steal_ptr(&t->parts.docker);
    if (!d) return;
    http_worker_close(steal_ptr(&d->worker), d->all->core->stop == CORE_EXITS);
    free_if_unused(d);
}
