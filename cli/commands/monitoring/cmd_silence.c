// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/output/render.h"
#include "team.pb-c.h"

static const struct usage add_usage = {
    .line = "silence add [OPTIONS] [CODE]",
    .summary = "Keep matching problems out of webhooks for a time, and print the silence's ID.\n"
               "'orlop status' still reports them. Those that outlast it are sent at its end.",
    .examples = "orlop silence add --node m2 --for 2h\n"
                "orlop silence add 'backup.*' --for 1d --comment 'moving the bucket'",
    .max = 1};
static const struct usage ls_usage = {.line = "silence ls [OPTIONS]",
                                      .summary = "List the silences that are in force."};
static const struct usage rm_usage = {
    .line = "silence rm ID...", .summary = "End silences now.", .min = 1, .max = -1};

static int silence_add(struct cli *cli, int argc, char **argv) {
    Orlop__SilenceAddRequest q = ORLOP__SILENCE_ADD_REQUEST__INIT;
    Orlop__Silence m = ORLOP__SILENCE__INIT;
    uint32_t seconds = 3600;
    const struct opt opts[] = {
        {0, "for", "TIME", OPT_SECONDS, &seconds, "its duration (default 1h; at most 30d)"},
        {0, "app", "APP", OPT_TEXT, &m.app, "only problems of this app; TENANT@APP for a tenant's"},
        {0, "node", "NODE", OPT_TEXT, &m.node, "only problems of this node"},
        {0, "comment", "TEXT", OPT_TEXT, &m.comment, "the reason"},
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__Silence *response;
    int r = args_parse(cli, &add_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (args.n) m.code = args.operands[0];
    q.silence = &m;
    q.duration_ms = (int64_t) seconds * 1000;
    r = client_open(cli, &c);
    if (!r) r = client_call_write(c, ORLOP__TEAM_METHOD__SILENCE_ADD, &q, &a, &response);
    if (!r) puts(render_printable(response->id));
    return r;
}

static const struct field fields[] = {{"ID", "id", NULL, COLUMN, NULL},
                                      {"Code", "code", NULL, COLUMN, NULL},
                                      {"App", "app", NULL, COLUMN, NULL},
                                      {"Node", "node", NULL, COLUMN, NULL},
                                      {"Until", "until_unix_ms", rows_time, COLUMN, NULL},
                                      {"User", "user", NULL, COLUMN, NULL},
                                      {"Comment", "comment", NULL, COLUMN, NULL},
                                      {0}};

static int silence_ls(struct cli *cli, int argc, char **argv) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const struct list_command verb = {.usage = &ls_usage,
                                      .method = ORLOP__TEAM_METHOD__SILENCE_LIST,
                                      .request = &q.base,
                                      .fields = fields,
                                      .key = "ID"};
    return list_run(cli, &verb, argc, argv);
}

static int silence_rm(struct cli *cli, int argc, char **argv) {
    Orlop__SilenceRemoveRequest q = ORLOP__SILENCE_REMOVE_REQUEST__INIT;
    struct remove_command rm = {ORLOP__TEAM_METHOD__SILENCE_REMOVE, &q.base, &q.id};
    return remove_run(cli, &rm_usage, &rm, argc, argv);
}

static const struct cli_command verbs[] = {{"add", "silence problems for a time", silence_add},
                                           {"ls", "list silences", silence_ls},
                                           {"rm", "end silences", silence_rm},
                                           {0}};

int cmd_silence(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
