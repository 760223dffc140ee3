// SPDX-License-Identifier: Apache-2.0
/* `orlop backup`: configures, takes and lists the backups of a cluster. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "backup_commands.h"
#include "backup_plan.h"
#include "backup_request.h"
#include "cli/client/node_programs.h"
#include "cli/client/open.h"
#include "cli/output/render.h"
#include "cli/output/rows.h"
#include "proto/base/mem.h"
#include "proto/model/backup.h"
#include "proto/model/tenant.h"
#include "proto/model/zone.h"
#include "snapshot_verify.h"

static const struct usage setup_usage = {
    .line = "backup setup [OPTIONS] [REPOSITORY]",
    .summary = "Schedule backups of the whole cluster to a restic repository, which is created\n"
               "if needed and tested at once. REPOSITORY is s3:URL, b2:BUCKET, sftp:HOST:PATH,\n"
               "rest:URL or an absolute path. Omitted settings keep their values. A running\n"
               "backup is cancelled. See 'orlop help backup'.",
    .examples = "orlop backup setup --credentials-file s3.env s3:https://s3.example.com/backups\n"
                "orlop backup setup --schedule @hourly --keep-last 24",
    .max = 1};
static const struct usage run_usage = {
    .line = "backup run [OPTIONS]",
    .summary = "Show the sizes of the data, back up the cluster now, then delete expired backups.\n"
               "Ctrl-C cancels the backup."};
static const struct usage status_usage = {
    .line = "backup status [OPTIONS]",
    .summary = "Show the backup settings, the last result, and the data that is not covered."};
static const struct usage ls_usage = {
    .line = "backup ls [OPTIONS] [APP|REPOSITORY]",
    .summary = "List the backups in REPOSITORY or in the cluster's repository, the oldest first.\n"
               "With APP, list only those that have its data.",
    .max = 1};
static const struct usage fetch_usage = {
    .line = "backup fetch [OPTIONS] APP",
    .summary = "Download an app's data from a backup into a snapshot, and print its name. The\n"
               "app is unchanged until you restore that snapshot.",
    .examples = "orlop backup fetch --from 41 shop",
    .min = 1,
    .max = 1};
static const struct usage passphrase_usage = {
    .line = "backup passphrase [OPTIONS]",
    .summary = "Change the repository's passphrase. The new one also opens the existing backups.\n"
               "After an interruption, run the same command again."};
static const struct usage prune_usage = {
    .line = "backup prune [OPTIONS] [REPOSITORY]",
    .summary = "Delete expired backups now. For an append-only repository, give an address or\n"
               "credentials that may delete; the cluster does not store them.",
    .examples = "orlop backup prune --credentials-file admin.env s3:https://example.com/backups",
    .max = 1};
static const struct usage disable_usage = {
    .line = "backup disable",
    .summary = "Stop making backups, and forget the passphrase and the credentials. The\n"
               "repository is unchanged."};

static const Orlop__Empty no_request = ORLOP__EMPTY__INIT;

/* --- status ---------------------------------------------------------------------------------- */

static int get_status(struct client *c, struct arena *a, const Orlop__BackupStatus **ret) {
    Orlop__BackupStatus *answer = NULL;
    int r = client_call(c, ORLOP__BACKUP_METHOD__BACKUP_STATUS, &no_request, a, &answer);
    *ret = answer;
    return r;
}

static void print_lines(const char *heading, const char *const *lines, size_t n) {
    if (n) printf("\n%s:\n", heading);
    for (size_t i = 0; i < n; i++) printf("  %s\n", render_printable(lines[i]));
}

static void print_apps(const Orlop__BackupStatus *m) {
    static const char *const head[] = {"APP", "BACKED UP", "SIZE", "ERROR"};
    char age[RENDER_AGE_MAX], size[RENDER_BYTES_MAX];
    struct table_out t;
    table_begin(&t, head, array_len(head));
    for (size_t i = 0; i < m->n_apps; i++) {
        const Orlop__BackupAppStatus *app = m->apps[i];
        table_cell(&t, "%s", app->app);
        table_cell(&t, "%s", app->time_unix_ms ? render_age(app->time_unix_ms, age) : "never");
        table_cell(&t, "%s", render_bytes(app->bytes, size));
        table_cell(&t, "%s", app->error);
    }
    putchar('\n');
    table_print(&t);
}

static void print_status(const Orlop__BackupStatus *m) {
    const Orlop__BackupRetention *keep = m->retention;
    char age[RENDER_AGE_MAX], time[ZONE_TEXT_MAX];
    if (!keep) {
        puts("Backups are not configured. See 'orlop help backup'.");
        return;
    }
    printf("Repository:   %s\n", render_printable(m->repository));
    printf("Schedule:     %s (UTC)\n", render_printable(m->schedule));
    printf("Retention:    last %u, daily %u, weekly %u, monthly %u\n", keep->last, keep->daily,
           keep->weekly, keep->monthly);
    if (m->append_only)
        puts("              not applied: the repository refuses deletions; see 'orlop backup "
             "prune'");
    if (m->foreign_backups)
        printf("              not applied to backups of other clusters (%u); see 'orlop backup "
               "setup --adopt-backups'\n",
               m->foreign_backups);
    if (*m->cluster_id) printf("Cluster ID:   %s\n", render_printable(m->cluster_id));
    if (m->last_backup)
        printf("Last success: backup %" PRIu64 ", %s\n", m->last_backup,
               render_age(m->last_success_unix_ms, age));
    else
        puts("Last success: none; 'orlop backup run' starts a backup now");
    printf("Next backup:  %s\n",
           m->paused ? "paused since the restore; 'orlop backup setup' resumes"
                     : zone_format(&(struct zone){0}, m->next_unix_ms / 1000, time));
    if (*m->running) printf("Running:      %s\n", render_printable(m->running));
    if (*m->error) printf("Error:        %s\n", render_printable(m->error));
    if (m->n_apps) print_apps(m);
    print_lines("Waiting for their data", m->restoring, m->n_restoring);
    print_lines("Not covered", m->not_covered, m->n_not_covered);
}

static int backup_status(struct cli *cli, int argc, char **argv) {
    const char *format = NULL;
    const struct opt opts[] = {{0, "format", "table|json", OPT_TEXT, &format, "output format"},
                               {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    const Orlop__BackupStatus *status;
    bool json = false;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = args_parse(cli, &status_usage, opts, false, argc, argv, &args);
    if (!r) r = args_format(&status_usage, format, &json);
    if (!r) r = client_open(cli, &c);
    if (!r) r = get_status(c, &a, &status);
    if (r) return args_exit(r);
    if (json) return render_json(render_json_of(&status->base));
    print_status(status);
    return 0;
}

/* --- setup ----------------------------------------------------------------------------------- */

constexpr uint32_t KEEP_UNSET = UINT32_MAX;

static void default_unset_retention_fields(Orlop__BackupRetention *m,
                                           const Orlop__BackupRetention *current) {
    const Orlop__BackupRetention old = current ? *current : backup_retention_default();
    if (m->last == KEEP_UNSET) m->last = old.last;
    if (m->daily == KEEP_UNSET) m->daily = old.daily;
    if (m->weekly == KEEP_UNSET) m->weekly = old.weekly;
    if (m->monthly == KEEP_UNSET) m->monthly = old.monthly;
}

static int send_setup(struct cli *cli, Orlop__BackupSettings *settings, bool force, bool adopt,
                      struct arena *a) {
    Orlop__BackupSetupRequest q = ORLOP__BACKUP_SETUP_REQUEST__INIT;
    auto_client struct client *c = NULL;
    const Orlop__BackupStatus *status;
    q.settings = settings;
    q.force = force;
    q.adopt_backups = adopt;
    int r = client_open(cli, &c);
    if (!r) r = get_status(c, a, &status);
    if (r) return r;
    default_unset_retention_fields(settings->retention, status->retention);
    node_programs_warn_backups(c);
    if (settings->repository) r = backup_plan_print(c, true);
    if (!r) r = backup_request(c, ORLOP__BACKUP_METHOD__BACKUP_SETUP, &q.base, NULL);
    if (!r) r = get_status(c, a, &status);
    if (r) return r;
    print_status(status);
    if (settings->repository)
        puts("\nKeep the address, the credentials and the passphrase outside this cluster.\n"
             "Each node with data can read and delete all backups; append-only storage prevents "
             "the deletion.");
    return 0;
}

static int backup_setup(struct cli *cli, int argc, char **argv) {
    Orlop__BackupSettings settings = ORLOP__BACKUP_SETTINGS__INIT;
    Orlop__BackupRetention keep = ORLOP__BACKUP_RETENTION__INIT;
    struct repository_options repository = {.is_new = true};
    const char *schedule = "";
    bool force = false, adopt = false;
    keep.last = keep.daily = keep.weekly = keep.monthly = KEEP_UNSET;
    const struct opt opts[] = {
        REPOSITORY_OPTIONS(&repository),
        {0, "schedule", "CRON", OPT_TEXT, &schedule,
         "when to back up, in UTC (default: 0 3 * * *)"},
        {0, "keep-last", "N", OPT_NUMBER, &keep.last, "keep the last N backups (default: 3)"},
        {0, "keep-daily", "N", OPT_NUMBER, &keep.daily, "keep N daily backups (default: 7)"},
        {0, "keep-weekly", "N", OPT_NUMBER, &keep.weekly, "keep N weekly backups (default: 4)"},
        {0, "keep-monthly", "N", OPT_NUMBER, &keep.monthly, "keep N monthly backups (default: 6)"},
        {0, "force", NULL, OPT_FLAG, &force, "take the repository over from another cluster"},
        {0, "adopt-backups", NULL, OPT_FLAG, &adopt,
         "let retention delete the existing backups of other clusters"},
        {0}};
    auto_args struct args args = {0};
    int r = args_parse(cli, &setup_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    settings.schedule = need(arena_strdup(&a, schedule));
    settings.retention = &keep;
    r = backup_read_repository_options(&setup_usage, &repository, args.operands[0], &a,
                                       &settings.repository);
    return r ? r : send_setup(cli, &settings, force, adopt, &a);
}

/* --- the other subcommands ------------------------------------------------------------------- */

static int backup_run(struct cli *cli, int argc, char **argv) {
    bool dry_run = false;
    const struct opt opts[] = {{0, "dry-run", NULL, OPT_FLAG, &dry_run, "only show the sizes"},
                               {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    int r = args_parse(cli, &run_usage, opts, false, argc, argv, &args);
    if (!r) r = client_open(cli, &c);
    if (!r) r = backup_plan_print(c, dry_run);
    if (r || dry_run) return args_exit(r);
    return backup_request(c, ORLOP__BACKUP_METHOD__BACKUP_RUN, &no_request.base, NULL);
}

static int backup_disable(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    int r = args_parse(cli, &disable_usage, NULL, false, argc, argv, &args);
    if (!r) r = client_open(cli, &c);
    if (r) return args_exit(r);
    return backup_request(c, ORLOP__BACKUP_METHOD__BACKUP_DISABLE, &no_request.base, NULL);
}

static int backup_passphrase(struct cli *cli, int argc, char **argv) {
    Orlop__BackupPassphraseRequest q = ORLOP__BACKUP_PASSPHRASE_REQUEST__INIT;
    const char *file = NULL;
    const struct opt opts[] = {
        {0, "passphrase-file", "FILE", OPT_TEXT, &file,
         "read the new passphrase from FILE (- for stdin) instead of prompting"},
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = args_parse(cli, &passphrase_usage, opts, false, argc, argv, &args);
    if (!r) r = backup_read_passphrase(file, true, &a, &q.passphrase);
    if (!r) r = client_open(cli, &c);
    return r ? args_exit(r)
             : backup_request(c, ORLOP__BACKUP_METHOD__BACKUP_PASSPHRASE, &q.base, NULL);
}

static int backup_prune(struct cli *cli, int argc, char **argv) {
    Orlop__BackupListRequest q = ORLOP__BACKUP_LIST_REQUEST__INIT;
    struct repository_options repository = {0};
    const struct opt opts[] = {REPOSITORY_OPTIONS(&repository), {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = args_parse(cli, &prune_usage, opts, false, argc, argv, &args);
    if (!r)
        r = backup_read_repository_options(&prune_usage, &repository, args.operands[0], &a,
                                           &q.repository);
    if (!r) r = client_open(cli, &c);
    return r ? args_exit(r) : backup_request(c, ORLOP__BACKUP_METHOD__BACKUP_PRUNE, &q.base, NULL);
}

static void filter_backups_by_app(const struct cli *cli, const char *name,
                                  Orlop__BackupList *list) {
    char full[TENANT_FULL_MAX];
    const char *tenant = cli->tenant ? cli->tenant : getenv("ORLOP_TENANT");
    const char *app = str_empty(tenant) ? name : tenant_full(tenant, name, full);
    size_t n = 0, unknown = 0;
    for (size_t i = 0; i < list->n_backups; i++) {
        Orlop__BackupInfo *m = list->backups[i];
        if (strv_has(&(struct strv){.v = m->apps, .n = m->n_apps}, app)) list->backups[n++] = m;
        unknown += m->bytes && !m->n_apps;
    }
    list->n_backups = n;
    if (unknown)
        render_message(
            "backups that do not list their apps are not shown (%zu); omit the app to see them",
            unknown);
    else if (!n)
        render_message("no backup has data of app %s", app);
}

static int backup_ls(struct cli *cli, int argc, char **argv) {
    static const struct field fields[] = {
        {"Number", "number", NULL, COLUMN, NULL},
        {"CreatedAt", "time_unix_ms", rows_time, COLUMN, NULL},
        {"Size", "bytes", rows_bytes, COLUMN, NULL},
        {"Complete", "complete", rows_format_yes_no, COLUMN, NULL},
        {"Owner", "owner", NULL, COLUMN, NULL},
        {0}};
    Orlop__BackupListRequest q = ORLOP__BACKUP_LIST_REQUEST__INIT;
    struct repository_options repository = {0};
    struct rows rows = {.usage = &ls_usage, .fields = fields};
    bool quiet = false;
    const struct opt opts[] = {REPOSITORY_OPTIONS(&repository),
                               ROWS_FORMAT(&rows.format),
                               {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only the numbers"},
                               {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    Orlop__BackupList *answer;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = args_parse(cli, &ls_usage, opts, false, argc, argv, &args);
    if (!r) r = rows_check_format(&ls_usage, rows.format);
    const char *url = r ? NULL : args.operands[0];
    const char *app = url && !strpbrk(url, ":/") ? steal_ptr(&url) : NULL;
    if (!r) r = backup_read_repository_options(&ls_usage, &repository, url, &a, &q.repository);
    if (!r) r = client_open(cli, &c);
    if (!r && app) client_act_for(c, ""); /* the list is of the whole cluster */
    if (!r) r = client_call(c, ORLOP__BACKUP_METHOD__BACKUP_LIST, &q, &a, &answer);
    if (r) return args_exit(r);
    if (app) filter_backups_by_app(cli, app, answer);
    const Orlop__BackupList *list = answer;
    rows.only = quiet ? "Number" : NULL;
    return rows_print(&rows,
                      render_json_list(list->n_backups, (ProtobufCMessage *const *) list->backups));
}

static int backup_fetch_command(struct cli *cli, int argc, char **argv) {
    Orlop__BackupFetchRequest q = ORLOP__BACKUP_FETCH_REQUEST__INIT;
    const char *name = "", *node = "";
    uint32_t number = 0;
    const struct opt opts[] = {
        {0, "from", "NUMBER", OPT_NUMBER, &number, "the backup to read (default: the newest)"},
        {0, "backup", "NUMBER", OPT_NUMBER, &number, NULL},
        {0, "name", "NAME", OPT_TEXT, &name, "snapshot name (default: APP-backup-NUMBER)"},
        {0, "node", "NODE", OPT_TEXT, &node, "store it on NODE (default: where the data was)"},
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    auto_free char *snapshot = NULL;
    int r = args_parse(cli, &fetch_usage, opts, false, argc, argv, &args);
    if (!r) r = client_open(cli, &c);
    if (r) return args_exit(r);
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    q.app = args.operands[0];
    q.backup = number;
    q.name = need(arena_strdup(&a, name));
    q.node = need(arena_strdup(&a, node));
    r = backup_request(c, ORLOP__BACKUP_METHOD__BACKUP_FETCH, &q.base, &snapshot);
    if (!r && snapshot) puts(render_printable(snapshot));
    return r;
}

static const struct cli_command backup_verbs[] = {
    {"setup", "schedule backups to a repository", backup_setup},
    {"run", "back up the cluster now", backup_run},
    {"status", "show the last result and what is not covered", backup_status},
    {"ls", "list the backups", backup_ls},
    {"verify", "test that an app restores from the newest backup", backup_verify},
    {"passphrase", "change the passphrase", backup_passphrase},
    {"prune", "delete expired backups now", backup_prune},
    {"disable", "stop making backups", backup_disable},
    {"state", "save only the cluster state to a file", backup_state},
    {"fetch", "download one app's data into a snapshot", backup_fetch_command},
    {0}};

int cmd_backup(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, backup_verbs);
}
