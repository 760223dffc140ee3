// SPDX-License-Identifier: Apache-2.0
/* orlop migrate: cli/node/migrate/README.md. */
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/client/context.h"
#include "cli/core/args.h"
#include "cli/node/migrate/discover.h"
#include "cli/node/migrate/inventory.h"
#include "cli/node/migrate/migrate.h"
#include "cli/output/render.h"
#include "proto/validate/check.h"

enum { WAIT_S = 300 };

static const struct usage usage = {
    .dry_run = true,
    .line = "migrate [OPTIONS] [NAME]",
    .summary = "Migrate a Compose project or Swarm stack from the local Docker, with its images\n"
               "and volumes. Differences in behaviour are listed first. If the app does not\n"
               "become ready, it is restarted in Docker. Without NAME, list the apps that can be\n"
               "migrated.",
    .examples = "orlop migrate --dry-run shop  # only list the differences\n"
                "orlop migrate shop\n"
                "orlop migrate --undo shop     # back to Docker\n"
                "orlop migrate --confirm shop  # remove Docker's containers",
    .max = 1,
};

static void print_apps(json_t *apps, json_t *moves) {
    static const char *const head[] = {"NAME", "KIND", "SERVICES", "RUNNING", "MOVE"};
    auto_strv struct strv names = {0};
    struct table_out t;
    const char *name;
    json_t *each;
    json_object_foreach(apps, name, each) ensure(strv_add(&names, name) == 0);
    json_object_foreach(moves, name, each) {
        if (!json_object_get(apps, name)) ensure(strv_add(&names, name) == 0);
    }
    strv_sort(&names);
    table_begin(&t, head, array_len(head));
    for (size_t i = 0; i < names.n; i++) {
        const json_t *app = json_object_get(apps, names.v[i]);
        const char *phase = schema_text(moves, names.v[i]);
        str_make_printable(str_writable(names.v[i]), "");
        table_cell(&t, "%s", names.v[i]);
        table_cell(&t, "%s", !app ? "gone" : schema_flag(app, "Stack") ? "stack" : "compose");
        table_cell(&t, "%zu", json_array_size(json_object_get(app, "Services")));
        table_cell(&t, "%lld", (long long) schema_integer(app, "Running"));
        table_cell(&t, "%s", *phase ? phase : "not started");
    }
    table_print(&t);
}

static int list_migratable_apps(struct cli *cli, const char *host) {
    struct engine engine;
    json_t *apps = NULL, *moves = journal_list_app_phases(&cli->paths);
    int r = engine_locate_docker(&engine, host, &cli->paths);
    if (!r) r = discover_apps(&engine, &apps);
    if (!r) print_apps(apps, moves);
    json_decref(apps);
    json_decref(moves);
    return r;
}

static int check_local_root(struct cli *cli) {
    char context[CONTEXT_NAME_MAX];
    if (context_current(cli, context) || !str_empty(cli->tenant) ||
        !str_empty(getenv("ORLOP_TENANT")))
        return cli_fail(EXIT_USAGE, "volumes are copied locally: run this on the node that has "
                                    "Docker, without a context or a tenant");
    if (geteuid() != 0) return cli_fail(EXIT_NOT_PERMITTED, "only root can read Docker's volumes");
    return cli_paths(cli);
}

static int migrate_app(struct move *m, const char *host, bool undo, bool confirm) {
    if (!check_is_app_name(m->name))
        return args_error(&usage,
                          "invalid app name '%s': use up to %d characters of [a-z0-9][a-z0-9_-]",
                          m->name, CHECK_NAME_MAX);
    int r = journal_open(&m->journal, &m->cli->paths, m->name);
    if (!r && (undo || confirm) && !m->journal.phase)
        r = cli_fail(EXIT_NOT_FOUND, "no migration of %s to %s", m->name,
                     undo ? "undo" : "confirm");
    if (!r && m->journal.phase && !host) host = schema_text(m->journal.steps, "Host");
    if (!r) r = engine_locate_docker(&m->engine, host, &m->cli->paths);
    if (!r) r = undo ? migrate_undo(m) : confirm ? migrate_confirm(m) : migrate_run(m);
    journal_close(&m->journal);
    return r;
}

int cmd_migrate(struct cli *cli, int argc, char **argv) {
    struct move m = {.cli = cli, .wait_s = WAIT_S};
    bool undo = false, confirm = false;
    const char *host = NULL;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "undo", NULL, OPT_FLAG, &undo, "remove the app from Orlop and restart it in Docker"},
        {0, "confirm", NULL, OPT_FLAG, &confirm,
         "remove the app from Docker, keeping Docker's volumes"},
        {'H', "host", "SOCKET", OPT_TEXT, &host,
         "Docker socket, as unix://PATH (default: DOCKER_HOST or /var/run/docker.sock)"},
        {'o', "output", "FILE", OPT_TEXT, &m.output,
         "path of the generated Compose file (default: NAME/compose.yaml)"},
        {0, "skip-volume", "NAME", OPT_LIST, &m.skipped,
         "do not copy this Docker volume (repeatable)"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &m.wait_s,
         "undo the migration if the app is not ready in time (default: 300)"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) {
        strv_fini(&m.skipped);
        return args_exit(r);
    }
    m.name = args.n ? args.operands[0] : cli->project.name;
    if (undo + confirm + cli->dry_run > 1)
        r = args_error(&usage, "--undo, --confirm and --dry-run are mutually exclusive");
    else if ((undo || confirm) && !m.name)
        r = args_error(&usage, "an app name is required; 'orlop migrate' lists the apps");
    else if (args.n && cli->project.name && !str_eq(m.name, cli->project.name))
        r = args_error(&usage, "-p: cannot rename an app during migration");
    else if (cli->project.profiles.n)
        r = args_error(
            &usage,
            "--profile: all services deployed in Docker are migrated, regardless of profiles");
    else if (!cli->project.files.n && (cli->project.env_files.n || cli->project.directory))
        r = args_error(&usage, "--env-file and --project-directory require -f");
    if (!r) r = check_local_root(cli);
    if (!r) r = m.name ? migrate_app(&m, host, undo, confirm) : list_migratable_apps(cli, host);
    strv_fini(&m.skipped);
    return r;
}
