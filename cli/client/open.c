// SPDX-License-Identifier: Apache-2.0
#include "open.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "cli/core/local_node.h"
#include "context.h"
#include "hint.h"
#include "proto/base/fd.h"

enum { REVIVED_MS = 1000 }; /* time for `dev --nodes` to switch its socket to another node */

/* A local daemon holds its lock file while it runs. */
static bool daemon_holds_lock(const struct cli *cli, const char *file) {
    char path[PATHS_FULL_MAX];
    return fd_lock_holder(paths_run(&cli->paths, file, path)) > 0;
}

static void select_tenant(struct client *c, const struct cli *cli) {
    const char *tenant = cli->tenant ? cli->tenant : getenv("ORLOP_TENANT");
    hint_set_target(cli);
    client_act_for(c, tenant ? tenant : "");
}

static int connect_context_or_local(struct cli *cli, struct client **ret) {
    char context[CONTEXT_NAME_MAX];
    struct err err = {0};
    int r = cli_paths(cli);
    if (r) return r;
    if (context_current(cli, context)) {
        r = context_open(context, ret, &err);
        return r < 0 ? cli_fail(EXIT_NOT_RUNNING, "context %s: %s", context, err.text) : 0;
    }
    r = client_try_open(cli, 0, ret, &err);
    if ((r == -ENOENT || r == -ECONNREFUSED) && daemon_holds_lock(cli, "anchor.lock"))
        r = client_try_open(cli, CLIENT_RESTART_MS, ret, &err); /* the scheduler is restarting */
    bool dev_cluster = r < 0 && daemon_holds_lock(cli, "lan.lock"); /* held by `dev --nodes` */
    if (dev_cluster) r = client_try_open(cli, REVIVED_MS, ret, &err);
    if (r == 0) return 0;
    char path[PATHS_FULL_MAX];
    paths_run(&cli->paths, "api.sock", path);
    if (r == -EACCES || r == -EPERM)
        return cli_fail(EXIT_NOT_PERMITTED,
                        "%s belongs to root: run orlop as root, or as a member of the group orlop, "
                        "which is equivalent to root",
                        path);
    if (dev_cluster && (r == -ENOENT || r == -ECONNREFUSED)) {
        fprintf(stderr, "all nodes are powered off: run 'orlop dev --revive node1'\n");
        return EXIT_NOT_RUNNING;
    }
    if (r == -ENOENT || r == -ECONNREFUSED) {
        fprintf(stderr, "orlop is not running (cannot connect to %s): %s\n", path,
                local_node_missing_hint);
        return EXIT_NOT_RUNNING;
    }
    return cli_fail(EXIT_NOT_RUNNING, "%s does not respond: %s", path, err_text(r));
}

int client_open(struct cli *cli, struct client **ret) {
    int r = connect_context_or_local(cli, ret);
    if (!r) select_tenant(*ret, cli);
    return r;
}

static int reconnect_context_or_local(struct cli *cli, struct client **ret) {
    char context[CONTEXT_NAME_MAX];
    struct err err = {0};
    if (context_current(cli, context)) return context_open(context, ret, &err);
    int r = client_try_open(cli, 0, ret, &err);
    bool not_listening = r == -ENOENT || r == -ECONNREFUSED;
    return not_listening && !daemon_holds_lock(cli, "anchor.lock") ? -ESHUTDOWN : r;
}

int client_reopen(struct cli *cli, struct client **ret) {
    int r = reconnect_context_or_local(cli, ret);
    if (!r) select_tenant(*ret, cli);
    return r;
}
