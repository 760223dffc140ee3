// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "app_revisions.h"
#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/output/inspect_print.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "snapshot_api.pb-c.h"
#include "snapshot_files.h"
#include "snapshot_prune.h"
#include "snapshot_verify.h"

static const struct usage create_usage = {
    .line = "snapshot create [OPTIONS] [APP|SERVICE|CONTAINER]",
    .summary = "Take a snapshot of an app's volumes, container files and revision, and print its\n"
               "name. The default is the current app. 'orlop restore --from NAME' restores it.",
    .examples = "orlop snapshot create --name before-upgrade\n"
                "orlop snapshot create db",
    .max = 1};
static const struct usage ls_usage = {.line = "snapshot ls [OPTIONS]",
                                      .summary =
                                          "List the snapshots of all apps, the oldest first."};
static const struct usage inspect_usage = {
    .line = "snapshot inspect [OPTIONS] SNAPSHOT...",
    .summary = "Show what snapshots include and exclude, and which nodes store them.",
    .min = 1,
    .max = -1};
static const struct usage rm_usage = {
    .line = "snapshot rm SNAPSHOT...",
    .summary = "Remove snapshots. Data that no other snapshot uses is freed within seconds.",
    .min = 1,
    .max = -1};

static void print_created(const Orlop__SnapInfo *m) {
    char all[RENDER_BYTES_MAX], added[RENDER_BYTES_MAX];
    render_printable(m->name);
    render_printable(m->app);
    fprintf(stderr, "%s: %s saved%s, %s of it new; paused for %u ms\n", m->app,
            render_bytes(m->bytes, all), m->memory ? " with memory" : "",
            render_bytes(m->new_bytes, added), (m->still_us + 999) / 1000);
    for (size_t i = 0; i < m->n_left_out; i++) render_message("not included: %s", m->left_out[i]);
    puts(m->name);
}

static int snapshot_create(struct cli *cli, int argc, char **argv) {
    Orlop__SnapCreateRequest q = ORLOP__SNAP_CREATE_REQUEST__INIT;
    const char *name = NULL;
    bool memory = false, binds = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "name", "NAME", OPT_TEXT, &name, "snapshot name (default: the app name and the time)"},
        {0, "binds", NULL, OPT_FLAG, &binds,
         "include the project's bind mounts that have backup: false"},
        {0, "memory", NULL, OPT_FLAG, &memory,
         "include memory, so that processes resume after a restore"},
        {0}};
    int r = args_parse(cli, &create_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (args.n) q.subject = args.operands[0];
    if ((args.n && !*q.subject) || (name && !*name))
        return args_error(&create_usage, "a name must not be empty");
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    r = project_app(cli, args.n > 0, &app);
    if (!r) r = client_open(cli, &c);
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    bool names_app = false;
    if (!r && cli->project.name) r = app_is_first_operand(cli, c, &args, &a, &names_app);
    if (r) return r;

    Orlop__SnapInfo *answer;
    q.memory = memory;
    q.binds = binds;
    if (app) q.app = app;
    if (name) q.name = need(arena_strdup(&a, name));
    r = client_call_write(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_CREATE, &q, &a, &answer);
    if (!r) print_created(answer);
    return r;
}

static json_t *show_services(json_t *list, const struct field_of *of) {
    if (json_array_size(list)) return rows_format_first_item(list, of);

    const bool is_data_only = json_is_true(json_object_get(of->row, "data_only"));
    return json_string(is_data_only ? "none (data only)" : "all");
}

static json_t *show_memory(json_t *has, const struct field_of *) {
    return json_string(json_is_true(has) ? "yes" : "no");
}

static json_t *show_copies(json_t *stores, const struct field_of *of) {
    json_t *const missing = json_object_get(of->row, "missing_copies");
    json_t *const lists[] = {json_object_get(of->row, "node_copies"), stores, missing};
    struct buf text;
    buf_init(&text, 4096);
    for (size_t i = 0; i < array_len(lists); i++)
        for (size_t k = 0; k < json_array_size(lists[i]); k++)
            buf_printf(&text, "%s%s%s", text.len ? ", " : "",
                       json_string_value(json_array_get(lists[i], k)),
                       lists[i] == missing ? " (missing)" : "");
    json_t *shown = json_string(text.len ? buf_str(&text) : "none");
    buf_fini(&text);
    return shown;
}

static const struct field snapshot_fields[] = {
    {"Name", "name", NULL, COLUMN, NULL},
    {"App", "app", NULL, COLUMN, NULL},
    {"Services", "services", show_services, COLUMN, NULL},
    {"Revision", "revision", NULL, COLUMN, NULL},
    {"CreatedAt", "moment_unix_ms", rows_time, COLUMN_NONE, NULL},
    {"CreatedSince", "moment_unix_ms", rows_age, COLUMN, "CREATED"},
    {"Size", "bytes", rows_bytes, COLUMN, NULL},
    {"New", "new_bytes", rows_bytes, COLUMN, NULL},
    {"Memory", "memory", show_memory, COLUMN, NULL},
    {"Schedule", "schedule", NULL, COLUMN_NONE, NULL},
    {"State", "state", NULL, COLUMN, NULL},
    {"Copies", "copies", show_copies, COLUMN, NULL},
    {0}};

static int snapshot_ls(struct cli *cli, int argc, char **argv) {
    Orlop__SnapListRequest q = ORLOP__SNAP_LIST_REQUEST__INIT;
    const struct list_command verb = {.usage = &ls_usage,
                                      .method = ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST,
                                      .of_tenants = true,
                                      .request = &q.base,
                                      .app = &q.app,
                                      .fields = snapshot_fields};
    return list_run(cli, &verb, argc, argv);
}

static int inspect_snapshot(void *ctx, struct client *c, const char *name, struct arena *a) {
    const char *const *format = ctx;
    Orlop__SnapListRequest q = ORLOP__SNAP_LIST_REQUEST__INIT;
    Orlop__SnapListAnswer *answer;
    if (!*name) return args_error(&inspect_usage, "a name must not be empty");
    q.name = name;
    int r = client_call(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, &q, a, &answer);
    const Orlop__SnapListAnswer *m = r ? NULL : answer;
    for (size_t i = 0; !r && i < m->n_snapshots; i++) {
        json_t *own = render_json_of(&m->snapshots[i]->base);
        r = inspect_print(&inspect_usage, *format, own,
                          rows_format_fields(&(struct rows){.fields = snapshot_fields}, own));
    }
    return r;
}

static int snapshot_inspect(struct cli *cli, int argc, char **argv) {
    return inspect_run(cli, &inspect_usage, inspect_snapshot, argc, argv);
}

static int snapshot_rm(struct cli *cli, int argc, char **argv) {
    Orlop__SnapRemoveRequest q = ORLOP__SNAP_REMOVE_REQUEST__INIT;
    struct remove_command rm = {ORLOP__SNAPSHOT_METHOD__SNAPSHOT_REMOVE, &q.base, &q.name};
    return remove_run(cli, &rm_usage, &rm, argc, argv);
}

static const struct cli_command verbs[] = {
    {"create", "take a snapshot of an app", snapshot_create},
    {"ls", "list the snapshots", snapshot_ls},
    {"inspect", "show snapshot details", snapshot_inspect},
    {"rm", "remove snapshots", snapshot_rm},
    {"prune", "remove the snapshots of removed containers", snapshot_prune},
    {"export", "export a snapshot to a file", snapshot_export},
    {"import", "import a snapshot from a file", snapshot_import},
    {"copy", "copy a snapshot to another node or to S3", snapshot_copy},
    {"verify", "test that a snapshot restores", snapshot_verify},
    {0}};

int cmd_snapshot(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
