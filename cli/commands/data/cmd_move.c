// SPDX-License-Identifier: Apache-2.0
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/operations/up/swap_follow.h"
#include "proto/base/mem.h"
#include "snapshot_api.pb-c.h"

static const struct usage move_usage = {
    .line = "move [OPTIONS] SERVICE NODE",
    .summary = "Move a service to another node, with its volumes and container files. Data is\n"
               "copied while the service runs; it stops only for the final sync. Services that\n"
               "share a volume with it move too.",
    .examples = "orlop move db m2",
    .may_harm = true,
    .min = 2,
    .max = 2};

int cmd_move(struct cli *cli, int argc, char **argv) {
    Orlop__ServiceMoveRequest q = ORLOP__SERVICE_MOVE_REQUEST__INIT;
    uint32_t timeout_s = 0;
    bool binds = false, detach = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "binds", NULL, OPT_FLAG, &binds, "copy its bind mounts to the same paths on NODE"},
        {'d', "detach", NULL, OPT_FLAG, &detach, "return once the operation has started"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &timeout_s, "maximum time to wait"},
        {0}};
    int r = args_parse(cli, &move_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    q.service = args.operands[0];
    q.node = args.operands[1];
    if (!*q.service || !*q.node) return args_error(&move_usage, "a name must not be empty");
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    r = project_app(cli, false, &app);
    if (!r) r = client_open(cli, &c);
    if (r) return r;
    q.app = app;
    q.binds = binds;
    r = client_write(c, ORLOP__SNAPSHOT_METHOD__SERVICE_MOVE, &q);
    if (!r && !detach) r = swap_follow(c, app, timeout_s);
    return r;
}
