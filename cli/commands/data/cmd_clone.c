// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/egress_option.h"
#include "cli/operations/up/swap_follow.h"
#include "cli/output/render.h"
#include "proto/model/snapshot_names.h"
#include "restore.h"
#include "snapshot_api.pb-c.h"

static const struct usage clone_usage = {
    .line = "clone [OPTIONS] APP NEW-APP [SERVICE...]",
    .summary = "Run a copy of an app, with copies of its volumes and files. The clone has its\n"
               "own networks and ports, and no routes or schedules. With SERVICEs, it has only\n"
               "those. It has the original's secrets, so it reaches nothing outside itself.",
    .examples = "orlop clone shop shop-test\n"
                "orlop clone shop monday --snapshot before-upgrade --node m3\n"
                "orlop clone shop yesterday db --backup latest",
    .min = 2,
    .max = -1};

static int send_clone_request(struct client *c, struct arena *a, Orlop__AppCloneRequest q) {
    Orlop__WriteAnswer *answer;
    return client_call_write(c, ORLOP__SNAPSHOT_METHOD__APP_CLONE, &q, a, &answer);
}

static int create_snapshot_for_clone(struct client *c, struct arena *a,
                                     Orlop__AppCloneRequest *clone) {
    Orlop__SnapCreateRequest q = ORLOP__SNAP_CREATE_REQUEST__INIT;
    Orlop__SnapInfo *answer;
    char name[SNAP_TEMPORARY_NAME_MAX];
    q.name = snap_temporary_name(name);
    q.app = clone->app;
    q.binds = clone->binds;
    int r = client_call_write(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_CREATE, &q, a, &answer);
    if (!r) clone->snapshot = answer->name;
    return r;
}

static int begin_clone(struct client *c, Orlop__AppCloneRequest q, char *backup) {
    const struct restore_app source = {
        .backup = backup, .services = q.services, .n_services = q.n_services};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    if (*q.snapshot) return send_clone_request(c, &a, q);
    /* Without a snapshot the request only validates, so that the app is not paused in vain. */
    int r = backup ? restore_fetch_backup_snapshot(c, q.app, &source, &a, &q.snapshot)
                   : send_clone_request(c, &a, q);
    if (!r && !backup) r = create_snapshot_for_clone(c, &a, &q);
    if (r) return r;
    r = send_clone_request(c, &a, q);
    restore_remove_temp_snapshot(c, q.snapshot);
    return r;
}

int cmd_clone(struct cli *cli, int argc, char **argv) {
    Orlop__AppCloneRequest q = ORLOP__APP_CLONE_REQUEST__INIT;
    char *snapshot = NULL, *backup = NULL, *node = NULL;
    uint32_t timeout_s = 0;
    bool binds = false, detach = false;
    auto_strv struct strv rules = {0};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "snapshot", "SNAPSHOT", OPT_TEXT, &snapshot,
         "clone this snapshot instead of the current state"},
        {0, "backup", "NUMBER", OPT_TEXT, &backup,
         "clone the app in this cluster backup, or in the 'latest'"},
        {0, "from", "NUMBER", OPT_TEXT, &backup, NULL},
        {0, "binds", NULL, OPT_FLAG, &binds,
         "also copy the project's bind mounts that have backup: false"},
        {0, "node", "NODE", OPT_TEXT, &node,
         "run the clone on this node (default: the original's nodes)"},
        {0, "egress", "RULE", OPT_LIST, &rules, EGRESS_OPTION_HELP},
        {'d', "detach", NULL, OPT_FLAG, &detach, "return once the operation has started"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &timeout_s, "maximum time to wait"},
        {0}};
    int r = args_parse(cli, &clone_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    q.app = args.operands[0];
    q.name = args.operands[1];
    if (!*q.app || !*q.name || (snapshot && !*snapshot) || (node && !*node))
        return args_error(&clone_usage, "a name must not be empty");
    if (snapshot && backup)
        return args_error(&clone_usage, "--snapshot and --backup are mutually exclusive");
    struct egress_option egress = {.rules = rules};
    r = egress_option_join(&clone_usage, &egress);
    if (r) return r;

    if (rules.n) q.egress = *egress.policy ? egress.policy : EGRESS_ANY;
    q.services = args.operands + 2;
    q.n_services = (size_t) args.n - 2;
    q.binds = binds;
    if (snapshot) q.snapshot = snapshot;
    if (node) q.node = node;
    auto_client struct client *c = NULL;
    r = client_open(cli, &c);
    if (r) return r;
    r = begin_clone(c, q, backup);
    if (!r && !rules.n)
        render_message("The clone has the original's secrets, so it reaches nothing outside "
                       "itself; --egress changes that.");
    if (!r && !detach) r = swap_follow(c, q.name, timeout_s);
    return r;
}
