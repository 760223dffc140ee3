// SPDX-License-Identifier: Apache-2.0
/* A probe connects to the daemon's socket and sends only EOF. A daemon whose event loop runs then closes the
 * connection. This needs no message, so it also works with a daemon of an older release. */
#include "agent/host/daemon_probes.h"

#include <signal.h>
#include <sys/socket.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/timer.h"
#include "proto/platform/sys.h"
#include "runtime/keeper/client.h"

/* Probes are counted instead of time, so that a pause of the agent or of the machine is not blamed on a daemon. */
enum { PROBE_INTERVAL_MS = 5000, MISSES_TO_REPORT = 2, MISSES_TO_RESTART = 6 };

static const struct daemon_def {
    const char *socket, *lock, *fault;
    bool only_for_ports;
} daemon_defs[] = {
    {"keeper.sock", "keeper.lock",
     "its node's container monitor (orlop-keeper) does not respond, so writing logs can block the "
     "container",
     false},
    {"proxy.sock", "proxy.lock",
     "its node's port proxy (orlop-proxy) does not respond, so loopback and IPv6 connections to "
     "published ports can fail",
     true},
};

struct daemon {
    struct daemon_probes *owner;
    const struct daemon_def *def;
    struct probe *pending;
    unsigned unanswered;
    pid_t responder; /* the process that sent the last response */
    bool failed;
};

struct probe {
    uv_poll_t poll; /* data: the daemon */
    struct keeper_client *client;
};

struct daemon_probes {
    struct core *core;
    void (*changed)(void *ctx, struct task *t);
    void *ctx;
    struct timer timer;
    struct daemon daemons[array_len(daemon_defs)];
};

static bool task_needs_daemon(const struct task *t, const struct daemon *d) {
    return t->st && t->state == TASK_RUNNING &&
           (!d->def->only_for_ports || t->st->spec->spec->n_ports);
}

static void set_failed(struct daemon *d, bool failed) {
    const struct daemon_probes *p = d->owner;
    void *t;
    if (d->failed == failed) return;
    d->failed = failed;
    log_warn("daemon.probe", "socket=%s responds=%s", d->def->socket, failed ? "no" : "again");
    for (size_t i = 0; map_next(&p->core->rec.tasks, &i, NULL, &t);)
        if (task_needs_daemon(t, d)) p->changed(p->ctx, t);
}

static void free_probe(uv_handle_t *handle) {
    struct probe *probe = container_of((uv_poll_t *) handle, struct probe, poll);
    keeper_client_free(probe->client);
    mem_free(probe);
}

static void end_probe(struct daemon *d) {
    struct probe *probe = steal_ptr(&d->pending);
    if (probe) uv_close((uv_handle_t *) &probe->poll, free_probe);
}

static pid_t current_pid(const struct daemon *d) {
    char path[PATHS_FULL_MAX];
    return fd_lock_holder(paths_run(&d->owner->core->paths, d->def->lock, path));
}

/* The supervisor restarts the daemon. One that never responded is spared: it may still be recovering containers. */
static void kill_hung_process(struct daemon *d) {
    const pid_t pid = d->responder;
    d->responder = 0;
    auto_fd int fd = pid > 0 ? sys_pidfd_open(pid, 0) : -1;
    if (fd < 0 || current_pid(d) != pid) return;
    int r = sys_pidfd_send_signal(fd, SIGKILL);
    log_warn("daemon.kill", "socket=%s pid=%d error=%d", d->def->socket, (int) pid, r);
}

/* An error means that the daemon has exited without accepting the connection. */
static void on_response(uv_poll_t *poll, int status, int) {
    struct daemon *d = poll->data;
    end_probe(d);
    if (status < 0) return;
    d->unanswered = 0;
    d->responder = current_pid(d);
    set_failed(d, false);
}

static void start_probe(struct daemon *d) {
    const struct core *core = d->owner->core;
    char path[PATHS_FULL_MAX];
    struct keeper_client *client;
    d->unanswered++;
    if (keeper_client_open(paths_run(&core->paths, d->def->socket, path), &client, NULL) < 0)
        return;
    struct probe *probe = core_require_alloc(mem_zalloc(sizeof *probe));
    const int fd = keeper_client_fd(client);
    probe->client = client;
    if (shutdown(fd, SHUT_WR) < 0 || uv_poll_init(core->loop, &probe->poll, fd) < 0) {
        free_probe((uv_handle_t *) &probe->poll);
        return;
    }
    probe->poll.data = d;
    d->pending = probe;
    uv_poll_start(&probe->poll, UV_READABLE, on_response);
}

static void on_timer(void *ctx) {
    struct daemon_probes *p = ctx;
    for (size_t i = 0; i < array_len(p->daemons); i++) {
        struct daemon *d = &p->daemons[i];
        end_probe(d);
        if (d->unanswered >= MISSES_TO_REPORT) set_failed(d, true);
        if (d->unanswered >= MISSES_TO_RESTART) kill_hung_process(d);
        start_probe(d);
    }
}

void daemon_probes_add_to_status(const struct daemon_probes *p, const struct task *t,
                                 Orlop__TaskStatus *status) {
    for (size_t i = 0; i < array_len(p->daemons); i++) {
        if (!p->daemons[i].failed || !task_needs_daemon(t, &p->daemons[i])) continue;
        if (!*status->reason) status->reason = daemon_defs[i].fault;
        if (!daemon_defs[i].only_for_ports) status->unmonitored = true;
    }
}

struct daemon_probes *daemon_probes_new(struct core *core,
                                        void (*changed)(void *ctx, struct task *t), void *ctx) {
    struct daemon_probes *p = core_require_alloc(mem_zalloc(sizeof *p));
    *p = (struct daemon_probes){.core = core, .changed = changed, .ctx = ctx};
    for (size_t i = 0; i < array_len(p->daemons); i++)
        p->daemons[i] = (struct daemon){.owner = p, .def = &daemon_defs[i]};
    timer_repeat(&p->timer, core->loop, 0, PROBE_INTERVAL_MS, on_timer, p);
    return p;
}

void daemon_probes_close(struct daemon_probes *p) {
    if (!p) return;
    timer_stop(&p->timer);
    for (size_t i = 0; i < array_len(p->daemons); i++) end_probe(&p->daemons[i]);
    mem_free(p);
}
