// SPDX-License-Identifier: Apache-2.0
#include "worker_stub.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "api.pb-c.h"
#include "bus.pb-c.h"
#include "proto/base/buf.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/bus/bus.h"
#include "proto/identity/identity.h"
#include "proto/identity/members.h"
#include "scheduler/core/group.h"

struct worker_stub {
    char dir[PATHS_FULL_MAX]; /* STATE/cluster */
    struct bus *bus;
    uv_signal_t signals[2];
};

bool worker_stub_needed(const struct paths *paths) {
    char dir[PATHS_FULL_MAX];
    struct identity *id;
    if (identity_load(paths_state(paths, "cluster", dir), &id, NULL) < 0) return false;
    bool node = identity_info(id)->role != ROLE_SCHEDULER;
    identity_free(id);
    return node;
}

/* Formats the agent's saved list, such as "alpha (10.0.0.1:7670), beta (10.0.0.2:7670)". */
static void list_schedulers(const char *dir, struct buf *out) {
    struct arena a;
    const Orlop__Members *m;
    arena_init(&a, 1 << 20);
    if (members_load(dir, &a, &m, NULL) < 0) m = NULL;
    for (size_t i = 0; m && i < m->n_members; i++)
        buf_printf(out, "%s%s (%s)", i ? ", " : "", m->members[i]->node, m->members[i]->address);
    if (out->len == 0) buf_puts(out, "none known");
    arena_fini(&a);
}

static void on_request(void *ctx, struct bus_conn *, struct bus_stream *stream, uint32_t,
                       const uint8_t *, size_t) {
    const struct worker_stub *b = ctx;
    struct buf names;
    buf_init(&names, ERR_TEXT_MAX);
    list_schedulers(b->dir, &names);
    bus_fail(stream, -ENOTCONN,
             "this is a worker node; run the command on a scheduler, or connect to one with 'orlop "
             "context': %s",
             buf_str(&names));
    buf_fini(&names);
}

static void on_signal(uv_signal_t *s, int) {
    struct worker_stub *b = s->data;
    for (size_t i = 0; i < array_len(b->signals); i++)
        uv_close((uv_handle_t *) &b->signals[i], NULL);
    bus_close(b->bus, NULL, NULL);
}

static int watch_signals(uv_loop_t *loop, struct worker_stub *b) {
    static const int signals[] = {SIGTERM, SIGINT};
    int r = 0;
    for (size_t i = 0; i < array_len(signals) && !r; i++) {
        r = uv_signal_init(loop, &b->signals[i]);
        b->signals[i].data = b;
        if (!r) r = uv_signal_start(&b->signals[i], on_signal, signals[i]);
    }
    return r;
}

int worker_stub_run(uv_loop_t *loop, const struct paths *paths, struct err *err) {
    static const struct bus_conn_ops ops = {.request = on_request};
    char path[PATHS_FULL_MAX], url[PATHS_FULL_MAX + 8];
    struct worker_stub b = {0};
    paths_state(paths, "cluster", b.dir);
    snprintf(url, sizeof url, "ipc://%s", paths_run(paths, "api.sock", path));
    int r = watch_signals(loop, &b);
    if (!r) r = bus_new(loop, &b.bus);
    if (r < 0) return err_set(err, r, "cannot start the RPC transport");
    r = bus_listen(b.bus, url, &ops, &b, NULL, err);
    if (r < 0) return r; /* fatal, so nothing is cleaned up */
    group_grant_api_socket_access(paths);
    log_info("scheduler.bystander", "state=\"%s\"", paths->state);
    return uv_run(loop, UV_RUN_DEFAULT);
}
