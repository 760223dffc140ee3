// SPDX-License-Identifier: Apache-2.0
/* orlop dev: runs Orlop without systemd. The supervisor runs in its own session and starts the other processes. In
 * the foreground this command only monitors it, and Ctrl-C acts like --stop. */
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "cli/client/dashboard.h"
#include "cli/client/pools.h"
#include "cli/core/args.h"
#include "cli/node/dev/command.h"
#include "cli/node/linux/anchor.h"
#include "cli/node/linux/signals.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"

enum {
    READY_MS = 30000,
    ALONE_MS = 5000, /* others that are there have been found by then */
    RETRY_MS = 100,
    STOP_S = 120,
};

static const struct usage usage = {
    .line = "dev [OPTIONS]",
    .summary = "Run Orlop on this machine without systemd or configuration. Unless --detach is\n"
               "given, it stays in the foreground, and Ctrl-C stops it and all containers.",
    .examples = "orlop dev --detach\n"
                "orlop dev --nodes 3 --detach  # a cluster to try out\n"
                "orlop dev --stop",
};

struct dev {
    bool detach, stop, keep, shutdown, emulation, docker;
    uint32_t timeout_s;
    struct pools_options pools;
    struct dev_cluster cluster;
};

/* --- readiness ------------------------------------------------------------------------------ */

/* On a machine that is only a node of a cluster nobody here knows: its agent is there. */
static bool node_is_connected(const struct cli *cli, struct client *c) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct err err = {0};
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__NodeListAnswer *list;
    bool connected = false;
    if (client_try(c, ORLOP__METHOD__NODE_LIST, &q, &a, &list, &err) == 0) {
        for (size_t i = 0; i < list->n_nodes; i++) connected |= list->nodes[i]->connected;
    } else if (err.code == -ENOTCONN && bus_conn_is_up(client_conn(c))) {
        connected = anchor_holder(&cli->paths, "agent") > 0;
    }
    return connected;
}

/* The first of several schedulers that get their power back has nobody to lead with, and is ready all the
 * same: the others are started next. */
static bool waits_for_others(const struct cli *cli, struct client *c) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    unsigned votes = 0, heard = 0, leaders = 0, reachable = 0;
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__MemberListAnswer *list;
    if (client_try(c, ORLOP__METHOD__MEMBER_LIST, &q, &a, &list, NULL) == 0) {
        for (size_t i = 0; i < list->n_members; i++) {
            votes += list->members[i]->voter ? 1 : 0;
            heard += list->members[i]->voter && list->members[i]->heard;
            reachable += list->members[i]->heard ? 1 : 0;
            leaders += list->members[i]->leads ? 1 : 0;
        }
        const bool leaderless =
            !leaders && list->n_members > 1 && anchor_holder(&cli->paths, "agent") > 0;
        if (leaderless && votes == 1 && heard == 1 && reachable < list->n_members)
            fputs("orlop: waiting for the other scheduler, which may have taken over\n", stderr);
        else if (leaderless && votes && heard <= votes / 2)
            fprintf(
                stderr,
                "orlop: waiting for a quorum: %u of %u schedulers are reachable, changes need %u\n",
                heard, votes, votes / 2 + 1);
        else
            votes = 0;
    }
    return votes > 0;
}

/* Readable: what may end the waiting. -1 is never. */
struct ends {
    int anchor;  /* pidfd */
    int signals; /* signalfd */
};

static bool is_over(const struct ends *e) {
    return signals_readable(e->anchor) || signals_readable(e->signals);
}

/* A scheduler and an agent that outlived their anchor answer before the new one is there. */
static bool is_anchored(const struct cli *cli) {
    return anchor_holder(&cli->paths, "anchor") > 0 && anchor_holder(&cli->paths, "keeper") > 0;
}

/* -1: try again on a new connection. */
static int watch_start(const struct cli *cli, struct client *c, const struct ends *e,
                       int64_t deadline) {
    int64_t alone = deadline - READY_MS + ALONE_MS;
    client_set_retry_ms(c, 0);
    while (clock_mono_ms() < deadline) {
        if (node_is_connected(cli, c) && is_anchored(cli)) return EXIT_OK;
        if (clock_mono_ms() > alone && is_anchored(cli) && waits_for_others(cli, c)) return EXIT_OK;
        if (is_over(e)) return EXIT_FAILED;
        (void) client_wait(c, RETRY_MS); /* nobody catches ^C in there */
        if (!bus_conn_is_up(client_conn(c))) return -1;
    }
    return EXIT_FAILED;
}

/* Until anchor and keeper are there, the scheduler answers and a node is connected: "up" may be of
 * before. */
static int wait_ready(struct cli *cli, const struct ends *e) {
    int64_t deadline = clock_mono_ms() + READY_MS;
    int r = -1;
    while (r < 0 && clock_mono_ms() < deadline && !is_over(e)) {
        struct client *c = NULL;
        if (client_try_open(cli, RETRY_MS, &c, NULL) == 0) r = watch_start(cli, c, e, deadline);
        client_close(c);
    }
    return r == EXIT_OK ? EXIT_OK : EXIT_FAILED;
}

static int say_not_ready(const struct cli *cli, bool ended, int64_t since_unix_ms) {
    anchor_print_logs(&cli->paths, since_unix_ms);
    if (ended)
        return cli_fail(EXIT_FAILED,
                        "orlop exited during startup; its log output, if any, is above");
    return cli_fail(EXIT_FAILED,
                    "orlop is not ready after %d s; its last log lines are above (%s/logs)",
                    READY_MS / 1000, cli->paths.run);
}

static void say_ready(const struct cli *cli, const char *how) {
    printf("orlop %s: sockets in %s, state in %s\n", how, cli->paths.run, cli->paths.state);
    fflush(stdout);
}

/* --- start ---------------------------------------------------------------------------------- */

/* E->signals is given, E->anchor filled in. */
static int start(struct cli *cli, struct ends *e) {
    pid_t pid;
    int64_t now = clock_unix_ms();
    struct err err = {0};
    int r = anchor_make_dirs(&cli->paths);
    if (!r && paths_check_state(&cli->paths, &err) < 0) r = cli_fail(EXIT_FAILED, "%s", err.text);
    if (!r) r = anchor_start(&cli->paths, &pid);
    if (r) return r;
    e->anchor = sys_pidfd_open(pid, 0);
    if (e->anchor < 0)
        return cli_fail(EXIT_FAILED, "cannot monitor the supervisor: %s", err_text(e->anchor));
    r = wait_ready(cli, e);
    if (!r) return 0;
    if (signals_readable(e->signals)) {
        fprintf(stderr, "\norlop: interrupted; stopping what was started\n");
        r = EXIT_INTERRUPTED;
    } else {
        r = say_not_ready(cli, signals_readable(e->anchor), now);
    }
    int stopped = anchor_stop(&cli->paths, false, STOP_S); /* nothing half-made stays */
    return stopped ? stopped : r;
}

static int stay(struct cli *cli, const struct ends *e, uint32_t timeout_s) {
    struct pollfd f[] = {{.fd = e->anchor, .events = POLLIN}, {.fd = e->signals, .events = POLLIN}};
    while (poll(f, array_len(f), -1) < 0 && errno == EINTR) {
    }
    if (f[0].revents) {
        siginfo_t info = {0};
        (void) waitid(P_PIDFD, (id_t) e->anchor, &info,
                      WEXITED); /* it is our child; its state is not needed */
        fprintf(stderr, "orlop: the supervisor was stopped\n");
        return EXIT_OK;
    }
    fprintf(stderr, "\norlop: stopping\n");
    int r = anchor_stop(&cli->paths, false, timeout_s);
    return r ? r : EXIT_OK;
}

static int run_new(struct cli *cli, const struct dev *d, struct ends *e) {
    int r = signals_open_signalfd(&e->signals); /* ^C while starting leaves nothing half-made */
    if (!r) r = start(cli, e);
    if (r) return r;
    r = pools_connect_and_set(cli, &d->pools);
    if (r) {
        int stopped = anchor_stop(&cli->paths, false, d->timeout_s);
        return stopped ? stopped : r;
    }
    say_ready(cli, d->detach ? "is running" : "is running; Ctrl-C stops it");
    dashboard_print_link(cli);
    return d->detach ? EXIT_OK : stay(cli, e, d->timeout_s);
}

/* The scheduler that works on this state; 0: there is none. */
static pid_t state_holder(const struct cli *cli) {
    char lock[PATHS_FULL_MAX];
    return fd_lock_holder(paths_state(&cli->paths, "scheduler.lock", lock));
}

static int run(struct cli *cli, const struct dev *d) {
    struct ends e = {.anchor = -1, .signals = -1};
    pid_t holder = anchor_holder(&cli->paths, "anchor");
    if (holder > 0 && d->detach) {
        if (wait_ready(cli, &e)) return say_not_ready(cli, false, 0);
        if (state_holder(cli) != anchor_holder(&cli->paths, "scheduler"))
            return cli_fail(EXIT_FAILED,
                            "orlop is running already (pid %d, %s), with another state directory",
                            (int) holder, cli->paths.run);
        if (d->docker && anchor_holder(&cli->paths, "http") <= 0)
            return cli_fail(EXIT_FAILED,
                            "orlop is running already (pid %d), without Docker's API; run 'orlop "
                            "dev --stop --keep', then retry",
                            (int) holder);
        say_ready(cli, "is running already");
        return pools_connect_and_set(cli, &d->pools);
    }
    if (holder > 0)
        return cli_fail(EXIT_FAILED,
                        "orlop is running already (pid %d, %s); 'orlop dev --stop' stops it",
                        (int) holder, cli->paths.run);
    pid_t other = state_holder(cli);
    if (other > 0 && other != anchor_holder(&cli->paths, "scheduler"))
        return cli_fail(EXIT_FAILED,
                        "%s is in use by an instance with another run directory (pid %d); choose "
                        "another --state-dir as well",
                        cli->paths.state, (int) other);
    int r = run_new(cli, d, &e);
    fd_close(&e.anchor);
    fd_close(&e.signals);
    return r;
}

/* --- stop ----------------------------------------------------------------------------------- */

/* Sandboxes that --keep left, or of an anchor and a keeper that were killed at once: only an agent
 * can take them down properly, so there must be one first. */
static int stop_kept(struct cli *cli, uint32_t timeout_s) {
    struct ends e = {.anchor = -1, .signals = -1};
    fprintf(stderr, "orlop: containers may still be running; starting orlop to stop them\n");
    int r = start(cli, &e);
    fd_close(&e.anchor);
    return r ? r : anchor_stop(&cli->paths, false, timeout_s);
}

static int stop(struct cli *cli, const struct dev *d) {
    pid_t holder = anchor_holder(&cli->paths, "anchor");
    bool anchor = holder > 0;
    bool keeper = anchor_holder(&cli->paths, "keeper") > 0 || anchor_was_killed(&cli->paths);
    if (!anchor && (!keeper || d->keep)) {
        printf("orlop is not running%s\n", keeper ? "; its containers are" : "");
        return EXIT_OK;
    }
    if (anchor && !d->shutdown && anchor_is_unit(holder))
        return cli_fail(EXIT_FAILED,
                        "systemd runs orlop (pid %d, orlop.service) and would start it again; run: "
                        "systemctl stop orlop, and then 'orlop dev --stop' to end its containers",
                        (int) holder);
    int r = anchor ? anchor_stop(&cli->paths, d->keep, d->timeout_s) : stop_kept(cli, d->timeout_s);
    if (r) return r;
    printf(d->keep ? "orlop is stopped; its containers keep running\n" : "orlop is stopped\n");
    return EXIT_OK;
}

int cmd_dev(struct cli *cli, int argc, char **argv) {
    struct dev d = {.timeout_s = STOP_S, .cluster.nodes = DEV_ONE_MACHINE};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'d', "detach", NULL, OPT_FLAG, &d.detach, "run in the background; return when ready"},
        {0, "stop", NULL, OPT_FLAG, &d.stop, "stop Orlop and all containers"},
        {0, "keep", NULL, OPT_FLAG, &d.keep, "with --stop: leave containers running"},
        {0, "shutdown", NULL, OPT_FLAG, &d.shutdown,
         "with --stop: for system shutdown; also stop an instance managed by systemd"},
        {'t', "timeout", "TIME", OPT_SECONDS, &d.timeout_s,
         "maximum time to wait for the stop (default 120)"},
        {0, "nodes", "N", OPT_NUMBER, &d.cluster.nodes,
         "start a local test cluster of N nodes; --stop deletes it"},
        {0, "kill", "NODE", OPT_TEXT, &d.cluster.kill, "simulate a power failure of a test node"},
        {0, "revive", "NODE", OPT_TEXT, &d.cluster.revive, "restart a killed test node"},
        POOLS_OPTIONS(d.pools),
        {0, "microvm-emulation", NULL, OPT_FLAG, &d.emulation,
         "run micro-VMs without KVM (insecure; for testing only)"},
        {0, "docker-api", NULL, OPT_FLAG, &d.docker,
         "serve Docker's API at /run/orlop/docker.sock (see --run-dir)"},
        {0, "as", "ROLE", OPT_TEXT, &d.cluster.as, NULL},
        {0},
    };
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (d.keep && !d.stop) return args_error(&usage, "--keep requires --stop");
    if (d.docker && d.stop) return args_error(&usage, "--docker-api conflicts with --stop");
    if (d.shutdown && (!d.stop || d.keep))
        return args_error(&usage, "--shutdown requires --stop, without --keep");
    if (d.stop && d.detach) return args_error(&usage, "--stop conflicts with --detach");
    r = pools_check_options(&d.pools, &usage);
    d.cluster.pools = d.pools;
    if (!r) r = dev_cluster_check_options(&d.cluster, &usage, d.stop);
    if (r) return r;
    r = cli_paths(cli);
    if (r) return r;
    if (d.emulation && setenv("ORLOP_MICROVM_EMULATION", "1", 1) < 0)
        return cli_fail(EXIT_FAILED, "out of memory");
    if (d.docker && setenv("ORLOP_DOCKER_API", "1", 1) < 0)
        return cli_fail(EXIT_FAILED, "out of memory");
    if (geteuid() != 0)
        return cli_fail(EXIT_NOT_PERMITTED,
                        "orlop dev needs root to create namespaces, mounts and network devices");
    if (dev_cluster_selected(cli, &d.cluster))
        return dev_cluster_run(cli, &d.cluster, d.detach, d.stop);
    return d.stop ? stop(cli, &d) : run(cli, &d);
}
