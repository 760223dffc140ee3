// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/operations/up/swap_follow.h"
#include "cli/output/render.h"
#include "snapshot_api.pb-c.h"
#include "subcommand.h"

static const struct usage clone_usage = {
    .line = "clone [OPTIONS] APP NEW-APP",
    .summary = "Run a copy of an app, with copies of its volumes and files. The clone has its\n"
               "own networks and ports, and no routes or schedules.",
    .examples = "orlop clone shop shop-test\n"
                "orlop clone shop monday --snapshot before-upgrade --node m3",
    .min = 2,
    .max = 2};

static int ask_for_clone(struct client *c, struct arena *a, Orlop__AppCloneRequest q) {
    void *answer;
    return client_call_write(c, ORLOP__SNAPSHOT_METHOD__APP_CLONE, &q.base,
                             &orlop__write_answer__descriptor, a, &answer);
}

static int take_snapshot_for(struct client *c, struct arena *a, Orlop__AppCloneRequest *clone) {
    Orlop__SnapCreateRequest q = ORLOP__SNAP_CREATE_REQUEST__INIT;
    void *answer;
    q.app = clone->app;
    int r = client_call_write(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_CREATE, &q.base,
                              &orlop__snap_info__descriptor, a, &answer);
    if (!r) clone->snapshot = ((Orlop__SnapInfo *) answer)->name;
    return r;
}

/* Nodes keep the files for as long as the clone needs them. */
static void drop_snapshot(struct client *c, struct arena *a, char *name) {
    Orlop__SnapRemoveRequest q = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    struct err err = {0};
    void *answer;
    client_request_id(c, &id);
    q.request = &id;
    q.name = name;
    if (client_try(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_REMOVE, &q.base,
                   &orlop__write_answer__descriptor, a, &answer, &err) == 0)
        return;
    render_message("temporary snapshot %s may not have been removed: %s", name, err.text);
}

/* Without a snapshot the first request only looks: nobody stands still for what is refused. */
static int begin_clone(struct client *c, Orlop__AppCloneRequest q) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = ask_for_clone(c, &a, q);
    if (!r && !*q.snapshot && (r = take_snapshot_for(c, &a, &q)) == 0) {
        r = ask_for_clone(c, &a, q);
        drop_snapshot(c, &a, q.snapshot);
    }
    return r;
}

int cmd_clone(struct cli *cli, int argc, char **argv) {
    Orlop__AppCloneRequest q = ORLOP__APP_CLONE_REQUEST__INIT;
    char *snapshot = NULL, *node = NULL;
    uint32_t timeout_s = 0;
    bool detach = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "snapshot", "SNAPSHOT", OPT_TEXT, &snapshot,
         "clone this snapshot instead of the current state"},
        {0, "node", "NODE", OPT_TEXT, &node,
         "run the clone on this node (default: the original's nodes)"},
        {'d', "detach", NULL, OPT_FLAG, &detach, "return once the operation has started"},
        {0, "wait-timeout", "SECONDS", OPT_NUMBER, &timeout_s, "maximum time to wait"},
        {0}};
    int r = args_parse(cli, &clone_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    q.app = args.operands[0];
    q.name = args.operands[1];
    if (!*q.app || !*q.name || (snapshot && !*snapshot) || (node && !*node))
        return args_error(&clone_usage, "a name must not be empty");
    if (snapshot) q.snapshot = snapshot;
    if (node) q.node = node;
    auto_client struct client *c = NULL;
    r = client_open(cli, &c);
    if (r) return r;
    r = begin_clone(c, q);
    if (!r && !detach) r = swap_follow(c, q.name, false, timeout_s);
    return r;
}
