// SPDX-License-Identifier: Apache-2.0
#include "agent_restart.h"

#include "anchor.h"
#include "proto/base/clock.h"
#include "proto/identity/identity.h"

enum { TIMEOUT_MS = 120000, POLL_INTERVAL_MS = 20 };

static bool has_cluster_identity(const struct cli *cli) {
    char dir[PATHS_FULL_MAX];
    struct identity *id;
    if (identity_load(paths_state(&cli->paths, "cluster", dir), &id, NULL) < 0) return false;
    identity_free(id);
    return true;
}

pid_t agent_restart_get_old_pid(struct cli *cli) {
    return cli_paths(cli) || has_cluster_identity(cli) ? 0 : anchor_holder(&cli->paths, "agent");
}

static bool any_node_is_connected(struct client *c) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__Empty request = ORLOP__EMPTY__INIT;
    struct err err = {0};
    const Orlop__NodeListAnswer *list;
    if (client_try(c, ORLOP__METHOD__NODE_LIST, &request, &a, &list, &err) < 0) return false;
    for (size_t i = 0; i < list->n_nodes; i++)
        if (list->nodes[i]->connected) return true;
    return false;
}

int agent_restart_wait(struct cli *cli, struct client *c, pid_t old) {
    if (old <= 0 || !has_cluster_identity(cli)) return 0;
    for (const int64_t deadline = clock_mono_ms() + TIMEOUT_MS; clock_mono_ms() < deadline;) {
        const pid_t pid = anchor_holder(&cli->paths, "agent");
        if (pid > 0 && pid != old && any_node_is_connected(c)) return 0;
        if (client_wait(c, POLL_INTERVAL_MS) < 0) return EXIT_INTERRUPTED;
    }
    return cli_fail(EXIT_FAILED,
                    "the cluster is initialized, but this node's agent has not reconnected; see "
                    "%s/logs/agent.log",
                    cli->paths.run);
}
