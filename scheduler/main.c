// SPDX-License-Identifier: Apache-2.0
/* Startup: lock the run directory, load the identity, replay the Raft snapshot and log, open api.sock. Shutdown:
 * transfer leadership, close the sessions and api.sock, close the log, drain the loop. */
#include "main.h"

#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "loop.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/identity/seal.h"
#include "proto/identity/state_reset.h"
#include "scheduler/api/api.h"
#include "scheduler/cluster/cluster.h"
#include "scheduler/cluster/recover.h"
#include "scheduler/cluster/worker_stub.h"
#include "scheduler/core/group.h"
#include "scheduler/listeners/docker_port.h"
#include "scheduler/listeners/http_port.h"
#include "scheduler/periodic.h"

struct program {
    struct sched sched;
    struct periodic periodic;
    uv_loop_t loop;
    uv_signal_t term, interrupt;
    struct docker_port *docker; /* NULL: none is wanted */
    int lock, state_lock;
    bool ending;
};

static int parse(int argc, char **argv, struct paths *ret, struct err *err) {
    static const struct option options[] = {{"run-dir", required_argument, NULL, 'r'},
                                            {"state-dir", required_argument, NULL, 's'},
                                            {NULL, 0, NULL, 0}};
    const char *run = NULL, *state = NULL;
    optind = 1;
    for (int c; (c = getopt_long(argc, argv, "", options, NULL)) != -1;) {
        if (c == 'r')
            run = optarg;
        else if (c == 's')
            state = optarg;
        else
            return err_say(err, -EINVAL, "usage: scheduler [--run-dir DIR] [--state-dir DIR]");
    }
    if (optind < argc) return err_say(err, -EINVAL, "unexpected argument %s", argv[optind]);
    return paths_init(ret, state, run, err);
}

static int take_lock(struct program *p, const struct paths *paths, struct err *err) {
    char path[PATHS_FULL_MAX];
    int r = fd_mkdirs(AT_FDCWD, paths->run, 0700);
    if (!r) r = fd_mkdirs(AT_FDCWD, paths->state, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s and %s", paths->run, paths->state);
    r = fd_lock_file(paths_run(paths, "scheduler.lock", path), &p->lock, err);
    if (r < 0) return r;
    return fd_lock_file(paths_state(paths, "scheduler.lock", path), &p->state_lock, err);
}

static int open_log(struct program *p, struct err *err) {
    char path[PATHS_FULL_MAX];
    paths_state(&p->sched.paths, "raft", path);
    int r = fd_mkdirs(AT_FDCWD, path, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", path);
    r = store_open(&p->loop, path, &sched_store_ops, &p->sched, &p->sched.store, err);
    if (r == 0) store_require_learner_response(p->sched.store, recover_peer_could_fail_over);
    return r;
}

static void on_joined(void *ctx) {
    struct program *p = ctx;
    struct err err = {0};
    if (open_log(p, &err) == 0) return;
    log_error("scheduler.failed", "error=\"%s\"", err.text);
    exit(1);
}

/* A machine that has joined as scheduler asks the others for its place first. */
static int open_or_join(struct program *p, struct err *err) {
    char path[PATHS_FULL_MAX];
    paths_state(&p->sched.paths, "raft", path);
    int r = bus_new(&p->loop, &p->sched.bus);
    if (r < 0) return err_set(err, r, "cannot start the RPC transport");
    r = cluster_new(&p->sched, &api_conn_ops, &p->sched.cluster, err);
    if (r < 0 || cluster_start_join_if_needed(p->sched.cluster, path, on_joined, p)) return r;
    return open_log(p, err);
}

static int listen_api(struct program *p, struct err *err) {
    char path[PATHS_FULL_MAX], url[PATHS_FULL_MAX + 8];
    snprintf(url, sizeof url, "ipc://%s", paths_run(&p->sched.paths, "api.sock", path));
    int r = bus_listen(p->sched.bus, url, &api_conn_ops, &p->sched, &p->sched.listener, err);
    if (r == 0) group_grant_api_socket_access(&p->sched.paths);
    return r;
}

/* --- end ------------------------------------------------------------------------------------- */

static void log_closed(void *ctx) {
    struct program *p = ctx;
    p->sched.store = NULL;
}

static void bus_closed(void *ctx) {
    struct program *p = ctx;
    p->sched.bus = NULL;
    if (p->sched.store) store_close(p->sched.store, log_closed, p);
}

static void handed_over(void *ctx) {
    struct program *p = ctx;
    log_info("scheduler.end", "idx=%lu", (unsigned long) p->sched.state.applied_idx);
    uv_close((uv_handle_t *) &p->term, NULL);
    uv_close((uv_handle_t *) &p->interrupt, NULL);
    docker_port_close(steal_ptr(&p->docker));
    http_port_close(steal_ptr(&p->sched.http));
    cluster_close(p->sched.cluster);
    periodic_close(&p->periodic);
    sched_close(&p->sched);
    if (p->sched.bus)
        bus_close(p->sched.bus, bus_closed, p);
    else
        bus_closed(p);
}

static void end(struct program *p) {
    if (p->ending) return;
    p->ending = true;
    cluster_transfer_leadership(p->sched.cluster, handed_over, p);
}

static void on_signal(uv_signal_t *h, int signum) {
    (void) signum;
    end(h->data);
}

static int watch_signals(struct program *p) {
    int r = uv_signal_init(&p->loop, &p->term);
    if (!r) r = uv_signal_init(&p->loop, &p->interrupt);
    p->term.data = p->interrupt.data = p;
    if (!r) r = uv_signal_start(&p->term, on_signal, SIGTERM);
    if (!r) r = uv_signal_start(&p->interrupt, on_signal, SIGINT);
    return r;
}

static int open_seal(struct program *p, struct err *err) {
    char path[PATHS_FULL_MAX];
    return seal_new(paths_state(&p->sched.paths, "cluster", path), &p->sched.seal, err);
}

static int run(struct program *p, const struct paths *paths, struct err *err) {
    int r = uv_loop_init(&p->loop);
    if (r < 0) return err_set(err, r, "cannot start the event loop");
    r = take_lock(p, paths, err);
    if (!r) r = state_reset_apply(paths, "scheduler", err);
    if (!r && worker_stub_needed(paths)) return worker_stub_run(&p->loop, paths, err);
    if (!r) r = sched_init(&p->sched, &p->loop, paths, err);
    if (!r) periodic_start(&p->periodic, &p->sched);
    if (!r) r = open_seal(p, err);
    if (!r) r = watch_signals(p);
    if (!r) r = open_or_join(p, err);
    if (!r) r = listen_api(p, err);
    if (r < 0) return r; /* the process ends: nothing is undone by hand */
    p->docker = docker_port_open(&p->sched, getenv("ORLOP_DOCKER_TLS"));
    p->sched.http = http_port_new(&p->sched);
    log_info("scheduler.start", "run=\"%s\" state=\"%s\" idx=%lu", paths->run, paths->state,
             (unsigned long) p->sched.state.applied_idx);
    uv_run(&p->loop, UV_RUN_DEFAULT);
    cluster_free(p->sched.cluster);
    periodic_fini(&p->periodic);
    sched_fini(&p->sched);
    seal_free(p->sched.seal);
    uv_loop_close(&p->loop);
    fd_close(&p->state_lock);
    fd_close(&p->lock);
    return 0;
}

int scheduler_main(int argc, char **argv) {
    static struct program p = {.lock = -1, .state_lock = -1}; /* large; one for a process */
    struct paths paths;
    struct err err = {0};
    mem_tune_daemon();
    log_init("scheduler");
    struct sigaction ignore = {.sa_handler = SIG_IGN};
    sigaction(SIGPIPE, &ignore, NULL);
    int r = parse(argc, argv, &paths, &err);
    if (r < 0) {
        log_error("scheduler.arguments", "error=\"%s\"", err.text);
        return 2;
    }
    r = run(&p, &paths, &err);
    if (r == 0) return 0;
    log_error("scheduler.failed", "error=\"%s\"", err.text);
    return 1;
}
