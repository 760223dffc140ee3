// SPDX-License-Identifier: Apache-2.0
#include "snapshot_prune.h"

#include <stdio.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/output/render.h"
#include "snapshot_api.pb-c.h"

static const struct usage snapshot_prune_usage = {
    .line = "snapshot prune [OPTIONS] [APP]",
    .summary =
        "Remove the snapshots that have the data of removed containers. The default is all apps.",
    .max = 1};

static int remove_automatic_snapshots(struct client *c, const char *app) {
    Orlop__SnapListRequest q = ORLOP__SNAP_LIST_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__SnapListAnswer *list;
    q.app = app;
    int r = client_call(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, &q, &a, &list);

    for (size_t i = 0; !r && i < list->n_snapshots; i++) {
        if (!list->snapshots[i]->automatic) continue;
        Orlop__SnapRemoveRequest remove = ORLOP__SNAP_REMOVE_REQUEST__INIT;
        remove.name = list->snapshots[i]->name;
        r = client_write(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_REMOVE, &remove);
        if (!r) puts(render_printable(remove.name));
    }
    return r;
}

int snapshot_prune(struct cli *cli, int argc, char **argv) {
    bool force = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'f', "force", NULL, OPT_FLAG, &force, "do not prompt for confirmation"}, {0}};
    int r = args_parse(cli, &snapshot_prune_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);

    const char *app = args.n ? args.operands[0] : cli->project.name;
    if (app && !*app) return args_error(&snapshot_prune_usage, "a name must not be empty");
    if (!force && !subcommand_confirm(app ? "that app's snapshots of removed containers"
                                          : "all snapshots of removed containers"))
        return 0;

    auto_client struct client *c = NULL;
    r = client_open(cli, &c);
    return r ? r : remove_automatic_snapshots(c, app ? app : "");
}
