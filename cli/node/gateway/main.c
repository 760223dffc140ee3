// SPDX-License-Identifier: Apache-2.0
/* orlop-http is started on demand in one of these modes:
 * --own API: worker for the node's docker.sock (activator.c). Descriptor 3 is the listener, 4 the control socket.
 * --for SOCKET [PARENT CGROUP]: worker for a container or client certificate, charged to CGROUP. It reaches only
 * SOCKET, which identifies the caller (proto/bus/http_worker.h), and authorizes nothing itself.
 * --for-tenant SOCKET: the same at the lowest CPU priority, for a tenant with no cgroup here.
 * --api SOCKET: worker for Orlop's API and dashboard (api/README.md); it has no identity at SOCKET.
 * --proxied-api SOCKET, --webhooks SOCKET, --guests SOCKET: the same behind a route's proxy; the second serves only Git
 * webhooks, and the third only the ports of sandboxes.
 * --builder ORLOP: see docker/builder.h. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#include "cli/node/gateway/api/serve.h"
#include "cli/node/gateway/docker/builder.h"
#include "cli/node/gateway/docker/docker.h"
#include "cli/node/gateway/server/worker.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "runtime/confine/confine.h"
#include "runtime/confine/join.h"

enum { LISTENER = 3, CONTROL = 4, NICEST = 19 };

static int die_with_parent(struct err *err) {
    return prctl(PR_SET_PDEATHSIG, SIGKILL) < 0
               ? err_set(err, -errno, "cannot set the parent-death signal")
               : 0;
}

/* CGROUP holds the parent and the name of the cgroup to join, or is NULL. */
static int run_docker_worker(const char *api, int control, char *const *cgroup, struct err *err) {
    static const struct http_ops ops = {
        .request = docker_serve, .streams = docker_has_streamed_body, .headers = docker_headers};
    int r = die_with_parent(err);
    if (r == 0 && cgroup) r = confine_join_cgroup(cgroup[0], cgroup[1], err);
    if (r == 0) r = worker_confine(api, err);
    return r < 0 ? r : worker_run(LISTENER, control, &ops, "ipc:///" CONFINE_SOCKET, err);
}

static int run_api_worker(const char *socket, const struct http_ops *ops, struct err *err) {
    int r = worker_limit_memory(WORKER_MIB, err);
    if (r == 0) r = die_with_parent(err);
    if (r < 0) return r;
    if (ops != &serve_webhook_ops) serve_init_and_preload(LISTENER, ops);
    r = worker_confine(socket, err);
    return r < 0 ? r : worker_run(LISTENER, -1, ops, "ipc:///" CONFINE_SOCKET, err);
}

static int run_builder(char *orlop, struct err *err) {
    struct paths paths;
    int r = paths_init(&paths, NULL, NULL, err);
    if (r == 0) builder_run(&paths, orlop);
    return r;
}

int main(int argc, char *argv[]) {
    struct err err = {0};
    int r;
    log_init("http");
    mem_tune_daemon();
    (void) signal(SIGPIPE, SIG_IGN);
    if (argc == 3 && str_eq(argv[1], "--own")) {
        static struct paths paths;
        r = paths_init(&paths, NULL, NULL, &err);
        docker_set_root_dir(paths.state);
        if (r == 0) r = run_docker_worker(argv[2], CONTROL, NULL, &err);
    } else if ((argc == 3 || argc == 5) && str_eq(argv[1], "--for")) {
        r = worker_limit_memory(WORKER_MIB, &err);
        if (r == 0) r = run_docker_worker(argv[2], -1, argc == 5 ? argv + 3 : NULL, &err);
    } else if (argc == 3 && str_eq(argv[1], "--for-tenant")) {
        r = setpriority(PRIO_PROCESS, 0, NICEST) < 0 ? -errno
                                                     : worker_limit_memory(WORKER_TENANT_MIB, &err);
        if (r == 0) r = run_docker_worker(argv[2], -1, NULL, &err);
    } else if (argc == 3 && str_eq(argv[1], "--api")) {
        r = run_api_worker(argv[2], &serve_ops, &err);
    } else if (argc == 3 && str_eq(argv[1], "--proxied-api")) {
        r = run_api_worker(argv[2], &serve_proxied_ops, &err);
    } else if (argc == 3 && str_eq(argv[1], "--webhooks")) {
        r = run_api_worker(argv[2], &serve_webhook_ops, &err);
    } else if (argc == 3 && str_eq(argv[1], "--guests")) {
        r = run_api_worker(argv[2], &serve_guest_ops, &err);
    } else if (argc == 3 && str_eq(argv[1], "--builder")) {
        r = run_builder(argv[2], &err);
    } else {
        (void) fputs("orlop-http is started by Orlop on demand, to serve HTTP requests\n", stderr);
        return 2;
    }
    if (r < 0) log_error("http.worker", "err=\"%s\"", err.text[0] ? err.text : err_text(r));
    _exit(r < 0 ? EXIT_FAILURE : EXIT_SUCCESS); /* ends the other threads too */
}
