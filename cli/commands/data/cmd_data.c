// SPDX-License-Identifier: Apache-2.0
#include <limits.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/output/render.h"
#include "data.pb-c.h"
#include "proto/base/mem.h"

static const struct usage ls_usage = {
    .line = "data ls [OPTIONS] [APP]",
    .summary = "List all volumes, writable bind mounts and micro-VM disks, also of apps that are\n"
               "down, with their node, size, copies and newest backup.",
    .examples = "orlop data ls shop",
    .max = 1};
static const struct usage rm_usage = {
    .line = "data rm [OPTIONS] NAME...",
    .summary = "Delete a container's diverged or unsaved data, or stop tracking a host path that\n"
               "no app uses; its files stay. Also accepts the loss that 'data.lost' reports,\n"
               "or that backups no longer save some data. A container that waits for its\n"
               "anonymous volumes on a node that is down starts on another node without them.\n"
               "To delete a volume, use 'volume rm'.",
    .examples = "orlop data rm --node node2 shop-db-1",
    .min = 1,
    .max = -1};

static json_t *show_size(json_t *value, const struct field_of *of) {
    return json_is_true(json_object_get(of->row, "size_known")) ? rows_bytes(value, of)
                                                                : need(json_string("unknown"));
}

static json_t *show_copies(json_t *value, const struct field_of *of) {
    return json_array_size(value) ? rows_format_first_item(value, of) : need(json_string("none"));
}

static json_t *show_backup(json_t *value, const struct field_of *of) {
    if (!json_integer_value(value)) {
        bool known = json_is_true(json_object_get(of->row, "backup_known"));
        bool excluded = json_string_length(json_object_get(of->row, "excluded"));
        return need(json_string(excluded ? "excluded" : known ? "none" : "unknown"));
    }
    json_auto_t *age = rows_age(json_object_get(of->row, "backup_unix_ms"), of);
    return need(
        json_sprintf("%lld (%s)", (long long) json_integer_value(value), json_string_value(age)));
}

static const struct field fields[] = {{"Name", "name", NULL, COLUMN, NULL},
                                      {"Kind", "kind", NULL, COLUMN, NULL},
                                      {"App", "app", NULL, COLUMN, NULL},
                                      {"Node", "node", NULL, COLUMN, NULL},
                                      {"State", "state", NULL, COLUMN, NULL},
                                      {"Size", "size_bytes", show_size, COLUMN, NULL},
                                      {"Snapshots", "snapshots", NULL, COLUMN, NULL},
                                      {"Copies", "copies", show_copies, COLUMN, NULL},
                                      {"Backup", "backup", show_backup, COLUMN, NULL},
                                      {"Excluded", "excluded", NULL, COLUMN_NONE, NULL},
                                      {"Restore", "restore", NULL, COLUMN_NONE, NULL},
                                      {0}};

static int data_ls(struct cli *cli, int argc, char **argv) {
    Orlop__DataListRequest q = ORLOP__DATA_LIST_REQUEST__INIT;
    struct rows rows = {.usage = &ls_usage, .fields = fields};
    const char *node = "";
    bool quiet = false;
    const struct opt opts[] = {
        {0, "node", "NODE", OPT_TEXT, &node, "list only the data on this node"},
        APP_OPTION(cli),
        ROWS_FORMAT(&rows.format),
        {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only the names"},
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    const Orlop__DataList *list;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = args_parse(cli, &ls_usage, opts, false, argc, argv, &args);
    if (!r) r = rows_check_format(&ls_usage, rows.format);
    if (!r) r = client_open(cli, &c);
    if (r) return args_exit(r);
    const char *app = args.n ? args.operands[0] : cli->project.name;
    if (app) q.app = need(arena_strdup(&a, app));
    q.node = need(arena_strdup(&a, node));
    q.sizes = true;
    r = client_call(c, ORLOP__DATA_METHOD__DATA_LIST, &q, &a, &list);
    if (r) return r;
    if (app && !list->n_entries) render_message("found no data of app %s", q.app);
    rows.only = quiet ? "Name" : NULL;
    r = rows_print(&rows,
                   render_json_list(list->n_entries, (ProtobufCMessage *const *) list->entries));
    if (r || !list->omitted) return r;
    return cli_fail(EXIT_FAILED, "%u more entries are not shown; select an app or a node",
                    list->omitted);
}

/* The inventory has host paths as a Compose file resolves them: absolute, and without a trailing slash. */
static char *normalize_data_entry_name(const char *name) {
    char cwd[PATH_MAX];
    const bool is_relative = *name != '/' && strchr(name, '/') && getcwd(cwd, sizeof cwd);
    char *full = need(is_relative ? mem_printf("%s/%s", cwd[1] ? cwd : "",
                                               str_starts(name, "./") ? name + 2 : name)
                                  : mem_strdup(name));
    for (size_t len = strlen(full); len > 1 && full[len - 1] == '/';) full[--len] = 0;
    return full;
}

static int remove_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    Orlop__DataRemoveRequest q = ORLOP__DATA_REMOVE_REQUEST__INIT;
    auto_free char *full = normalize_data_entry_name(name);
    q.name = full;
    q.node = need(arena_strdup(a, *(const char **) ctx));
    int r = client_write(c, ORLOP__DATA_METHOD__DATA_REMOVE, &q);
    if (!r) puts(name);
    return r;
}

static int data_rm(struct cli *cli, int argc, char **argv) {
    const char *node = "";
    const struct opt opts[] = {
        {0, "node", "NODE", OPT_TEXT, &node, "remove only from this node (default: all nodes)"},
        {0}};
    return each_run(cli, &rm_usage, opts, remove_one, &node, argc, argv);
}

int cmd_data(struct cli *cli, int argc, char **argv) {
    static const struct cli_command verbs[] = {
        {"ls", "list all data, with its copies and backups", data_ls},
        {"rm", "give up a diverged copy, lost data or an unused host path", data_rm},
        {0}};
    return cli_group(cli, argc, argv, verbs);
}
