// SPDX-License-Identifier: Apache-2.0
#include "command.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>

#include "cli/client/dashboard.h"
#include "cli/node/linux/anchor.h"
#include "cli/node/linux/signals.h"
#include "cluster.h"
#include "lan.h"
#include "proto/base/fd.h"

int dev_cluster_check_options(const struct dev_cluster *d, const struct usage *u, bool stop) {
    bool nodes = d->nodes != DEV_ONE_MACHINE;
    if (nodes && (d->nodes < 1 || d->nodes > MACHINES_MAX))
        return args_error(u, "--nodes: expected 1 to %d", MACHINES_MAX);
    if (stop + nodes + !!d->kill + !!d->revive > 1)
        return args_error(u, "--nodes, --kill, --revive and --stop are mutually exclusive");
    return 0;
}

bool dev_cluster_selected(const struct cli *cli, const struct dev_cluster *d) {
    return d->nodes != DEV_ONE_MACHINE || d->kill || d->revive || d->as ||
           dev_cluster_exists(&cli->paths);
}

static int start(struct cli *cli, const struct dev_cluster *d, bool detach) {
    uint32_t nodes = d->nodes;
    auto_fd int signals = -1;
    int r = signals_open_signalfd(&signals);
    if (!r) r = cluster_start(cli, nodes, &d->pools, signals);
    if (r) return r;
    printf("%u %s: 'orlop node ls' lists them, 'orlop dev --kill node%u' powers one off;\n%s "
           "removes them and all their data\n",
           nodes, nodes == 1 ? "node is running" : "nodes are running", nodes,
           detach ? "'orlop dev --stop'" : "^C");
    fflush(stdout);
    dashboard_print_link(cli);
    if (detach) return EXIT_OK;
    struct pollfd f = {.fd = signals, .events = POLLIN};
    while (poll(&f, 1, -1) < 0 && errno == EINTR) {
    }
    fprintf(stderr, "\norlop: stopping\n");
    return cluster_stop_and_remove(&cli->paths);
}

static int stop_all(const struct paths *p) {
    int r = cluster_stop_and_remove(p);
    if (!r) printf("the cluster is stopped and removed\n");
    return r;
}

int dev_cluster_run(struct cli *cli, const struct dev_cluster *d, bool detach, bool stop) {
    const struct paths *p = &cli->paths;
    if (d->as) return str_eq(d->as, "machine") ? machine_main(p) : lan_main(p);
    if (stop) return stop_all(p);
    if (d->kill) return cluster_power_off_node(p, d->kill);
    if (d->revive) return cluster_restart_node(p, d->revive);
    if (anchor_holder(p, "anchor") > 0)
        return cli_fail(EXIT_FAILED, "orlop is already running (%s); 'orlop dev --stop' stops it",
                        p->run);
    if (d->nodes == DEV_ONE_MACHINE || anchor_holder(p, "lan") > 0)
        return cli_fail(EXIT_FAILED,
                        "a development cluster already exists in %s; 'orlop dev --stop' removes it",
                        p->run);
    return start(cli, d, detach);
}
