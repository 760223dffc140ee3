// SPDX-License-Identifier: Apache-2.0
#include "app_history.h"
#include "app_rm.h"
#include "cli/client/client.h"
#include "cli/commands/data/app_revisions.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"

static const struct usage ls_usage = {.line = "app ls [OPTIONS]", .summary = "List the apps."};

static json_t *tasks(json_t *value, const struct field_of *of) {
    json_int_t wanted = json_integer_value(json_object_get(of->row, "tasks_wanted"));
    return need(
        json_sprintf("%lld/%lld", (long long) json_integer_value(value), (long long) wanted));
}

static json_t *show_serving_commit(json_t *id, const struct field_of *) {
    return json_string_length(id) ? json_sprintf("%.7s", json_string_value(id)) : json_string("-");
}

static bool has_commits(const void *response) {
    const Orlop__AppListAnswer *list = response;
    for (size_t i = 0; i < list->n_apps; i++)
        if (list->apps[i]->commit) return true;
    return false;
}

static const struct field fields[] = {
    {"Name", "name", NULL, COLUMN, NULL},
    {"State", "state", NULL, COLUMN, NULL},
    {"Services", "services", NULL, COLUMN, NULL},
    {"Tasks", "tasks_running", tasks, COLUMN, NULL},
    {"Revision", "revision", NULL, COLUMN, NULL},
    {"Commit", "commit.id", show_serving_commit, COLUMN_OF_SEVERAL, NULL},
    {"ConfigFiles", "files", NULL, COLUMN_NONE, NULL},
    {"UpdatedAt", "updated_unix_ms", rows_time, COLUMN_NONE, NULL},
    {"UpdatedSince", "updated_unix_ms", rows_age, COLUMN, "UPDATED"},
    {0}};

static int app_ls(struct cli *cli, int argc, char **argv) {
    Orlop__AppListRequest q = ORLOP__APP_LIST_REQUEST__INIT;
    const struct list_command verb = {
        .usage = &ls_usage,
        .method = ORLOP__METHOD__APP_LIST,
        .of_tenants = true,
        .sorted = true,
        .request = &q.base,
        .fields = fields,
        .several = has_commits,
    };
    return list_run(cli, &verb, argc, argv);
}

static const struct cli_command verbs[] = {
    {"ls", "list the apps", app_ls},
    {"history", "list an app's revisions", app_history},
    {"diff", "show the difference between two revisions", app_diff},
    {"rollback", "roll back to an older revision", app_rollback},
    {"rm", "remove an app with all that belongs to it", app_rm},
    {0}};

int cmd_app(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
