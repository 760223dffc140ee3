// SPDX-License-Identifier: Apache-2.0
/* `orlop restore`: decides from the options what to restore, and from which source. */
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "proto/base/mem.h"
#include "restore.h"
#include "snapshot_api.pb-c.h"

static const struct usage restore_usage = {
    .line = "restore [OPTIONS] [APP|FILE] [SERVICE...|VOLUME...]",
    .may_harm = true,
    .summary = "Restore an app, some of its services or volumes, or one path from SOURCE: the\n"
               "name of a snapshot, the number of a backup, 'latest' for the newest backup, or an\n"
               "exported file. The command shows its plan, and asks for confirmation on a\n"
               "terminal. Where there is room, the replaced data is kept as a snapshot.\n"
               "If a service has the name of a volume, write the volume as volume:NAME.\n"
               "\n"
               "'orlop restore --cluster [REPOSITORY]' restores a whole cluster from a backup.\n"
               "'orlop restore FILE' restores only the cluster state, from 'orlop backup state':\n"
               "apps return to their saved state, and newer apps are removed.",
    .examples = "orlop restore shop --from before-upgrade\n"
                "orlop restore shop db --from latest\n"
                "orlop restore shop web --from 41 --path /uploads/logo.png\n"
                "orlop restore --from ./shop.snapshot\n"
                "orlop restore --cluster --node db1=new2 /mnt/backups\n"
                "orlop restore --force state.backup",
    .max = -1,
    .dry_run = true};

struct restore_options {
    char *from;
    char *backup; /* like FROM, but never a snapshot or a file */
    bool whole_cluster, yes;
    struct restore_app app;
    struct restore_cluster cluster;
};

enum restore_form {
    FORM_SNAPSHOT = 1,
    FORM_BACKUP = 2,
    FORM_EXPORT = 4,
    FORM_END = 8, /* --undo or --accept */
    FORM_CLUSTER = 16,
    FORM_STATE = 32,
    FORMS_APP = FORM_SNAPSHOT | FORM_BACKUP | FORM_EXPORT,
    FORMS_CLUSTER = FORM_CLUSTER | FORM_STATE,
};

/* An ignored option could make a restore replace more than the user intends. */
static int check_options(const struct cli *cli, const struct restore_options *o,
                         enum restore_form form, const char *what) {
    const struct {
        const char *name;
        bool given;
        unsigned forms;
    } options[] = {
        {o->backup ? "backup" : "from", o->from != NULL, FORMS_APP | FORMS_CLUSTER},
        {"dry-run", cli->dry_run, FORMS_APP | FORMS_CLUSTER},
        {"cluster", o->whole_cluster, FORMS_CLUSTER},
        {"project-name", o->whole_cluster && cli->project.name, FORMS_APP},
        {"path", o->app.path != NULL, FORMS_APP},
        {"no-binds", !o->app.binds, FORMS_APP},
        {"no-snapshot", !o->app.keep, FORMS_APP},
        {"detach", o->app.detach, FORMS_APP | FORM_END},
        {"wait-timeout", o->app.timeout_s != 0, FORMS_APP | FORM_END},
        {"foreign", o->app.import.foreign, FORM_EXPORT},
        {"keys", o->app.import.keys != NULL, FORM_EXPORT},
        {"node", o->cluster.nodes.n != 0, FORM_BACKUP | FORM_CLUSTER},
        {"again", o->cluster.again, FORM_CLUSTER},
        {"force", o->cluster.force, FORMS_CLUSTER},
        {"passphrase-file", o->cluster.repository.passphrase_file != NULL, FORMS_CLUSTER},
        {"credentials-file", o->cluster.repository.credentials_file != NULL, FORM_CLUSTER},
        {"identity", o->cluster.identity != NULL, FORM_STATE},
    };
    for (size_t i = 0; i < array_len(options); i++)
        if (options[i].given && !(options[i].forms & form))
            return args_error(&restore_usage, "--%s does not apply to %s", options[i].name, what);
    return 0;
}

static bool is_backup_number_or_latest(const char *source) {
    return str_eq(source, "latest") || !source[strspn(source, "0123456789")];
}

static int find_snapshot(struct client *c, char *name, bool *ret_exists) {
    Orlop__SnapListRequest q = ORLOP__SNAP_LIST_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct err err = {0};
    Orlop__SnapListAnswer *answer;
    q.name = name;
    int r = client_try(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_LIST, &q, &a, &answer, &err);
    *ret_exists = r == 0;
    return r == 0 || r == -ENOENT ? 0 : cli_fail(cli_exit_of(r), "%s", err.text);
}

static int resolve_bare_source_name(struct client *c, char *name, struct restore_app *how) {
    const bool is_backup = is_backup_number_or_latest(name), is_file = access(name, F_OK) == 0;
    bool is_snapshot;
    int r = find_snapshot(c, name, &is_snapshot);
    if (r) return r;
    if (is_snapshot && is_backup)
        return cli_fail(EXIT_USAGE,
                        "'%s' can mean a snapshot or a backup: use snapshot:%s or backup:%s", name,
                        name, name);
    if (!is_snapshot && !is_backup && !is_file)
        return cli_fail(EXIT_NOT_FOUND,
                        "there is no snapshot or file %s; see 'orlop snapshot ls' and 'orlop "
                        "backup ls'",
                        name);
    *(is_snapshot ? &how->snapshot : is_backup ? &how->backup : &how->file) = name;
    return 0;
}

static int resolve_source(struct client *c, char *source, struct restore_app *how) {
    char *colon = strchr(source, ':');
    if (str_starts(source, "snapshot:") && colon[1])
        how->snapshot = colon + 1;
    else if (str_starts(source, "backup:"))
        how->backup = colon + 1;
    else if (strchr(source, '/') || str_eq(source, "-"))
        how->file = source;
    else
        return resolve_bare_source_name(c, source, how);
    return 0;
}

static int run_for_app(struct cli *cli, const struct args *args, struct restore_options *o) {
    struct restore_app *how = &o->app;
    const struct strv *nodes = &o->cluster.nodes;
    auto_client struct client *c = NULL;
    if (nodes->n > 1 || (nodes->n && strchr(nodes->v[0], '=')))
        return args_error(&restore_usage, "without --cluster, --node takes one node name");
    how->backup = o->backup;
    int r = client_open(cli, &c);
    if (!r && !o->backup) r = resolve_source(c, o->from, how);
    if (r) return r;
    r = how->backup ? check_options(cli, o, FORM_BACKUP, "an app's backup")
        : how->file ? check_options(cli, o, FORM_EXPORT, "an exported snapshot")
                    : check_options(cli, o, FORM_SNAPSHOT, "a snapshot");
    how->node = nodes->n ? nodes->v[0] : NULL;
    how->dry_run = cli->dry_run;
    how->yes = o->yes;
    return r ? r : restore_app(cli, c, &restore_usage, args, how);
}

static int run_undo_or_accept(struct cli *cli, const struct args *args, struct restore_options *o) {
    auto_client struct client *c = NULL;
    if (o->app.undo && o->app.accept)
        return args_error(&restore_usage, "--undo and --accept are mutually exclusive");
    if (args->n > 1)
        return args_error(&restore_usage, "--undo and --accept apply to the whole app");
    int r = check_options(cli, o, FORM_END, "--undo or --accept");
    if (!r) r = client_open(cli, &c);
    return r ? r : restore_app(cli, c, &restore_usage, args, &o->app);
}

static int run_for_cluster(struct cli *cli, const struct args *args, struct restore_options *o) {
    const char *from = o->from ? o->from : "latest";
    const bool is_file = !is_backup_number_or_latest(from);
    /* The data that --force replaces is not saved, so a script must confirm it with --yes. */
    o->cluster.yes = o->yes || (!o->cluster.force && !isatty(STDIN_FILENO));
    if (o->cluster.again && !o->cluster.force)
        return args_error(&restore_usage, "--again needs --force");
    if (args->n > (is_file ? 0 : 1))
        return args_error(&restore_usage, "--cluster takes one REPOSITORY, or --from FILE");
    int r = is_file ? check_options(cli, o, FORM_STATE, "a state file")
                    : check_options(cli, o, FORM_CLUSTER, "a cluster's backup");
    if (r) return r;
    if (is_file) return restore_state(cli, from, &o->cluster, true);
    if (!str_eq(from, "latest") &&
        (str_to_u64(from, UINT64_MAX, &o->cluster.backup) < 0 || !o->cluster.backup))
        return args_error(&restore_usage, "--from needs a number from 'orlop backup ls'");
    return restore_cluster(cli, &restore_usage, args->operands[0], &o->cluster);
}

/* `orlop restore FILE` does not prompt. */
static int restore_from_state_file_operand(struct cli *cli, const struct args *args,
                                           struct restore_options *o) {
    struct stat st;
    if (args->n != 1) return args_error(&restore_usage, "specify --from SOURCE or --cluster");
    const char *file = args->operands[0];
    int code = stat(file, &st) < 0 ? errno : S_ISDIR(st.st_mode) ? EISDIR : 0;
    if (code)
        return cli_fail(EXIT_USAGE,
                        "read %s: %s; an app needs --from SOURCE, and a repository --cluster", file,
                        err_text(-code));
    o->cluster.yes = true;
    int r = check_options(cli, o, FORM_STATE, "a state file");
    return r ? r : restore_state(cli, file, &o->cluster, cli->dry_run);
}

static int run_restore(struct cli *cli, const struct args *args, struct restore_options *o) {
    if ((o->from && !*o->from) || (o->app.path && !*o->app.path) ||
        (args->n && !*args->operands[0]))
        return args_error(&restore_usage, "a name must not be empty");
    if (o->backup && o->from)
        return args_error(&restore_usage, "--from and --backup are mutually exclusive");
    if (o->backup && (!*o->backup || !is_backup_number_or_latest(o->backup)))
        return args_error(&restore_usage,
                          "--backup needs a number from 'orlop backup ls', or 'latest'");
    if (o->backup) o->from = o->backup;
    if (o->app.undo || o->app.accept) return run_undo_or_accept(cli, args, o);
    if (o->whole_cluster) return run_for_cluster(cli, args, o);
    return o->from ? run_for_app(cli, args, o) : restore_from_state_file_operand(cli, args, o);
}

int cmd_restore(struct cli *cli, int argc, char **argv) {
    struct restore_options o = {.app = {.binds = true, .keep = true}};
    const struct opt opts[] = {
        {0, "from", "SOURCE", OPT_TEXT, &o.from, "a snapshot, a backup number, 'latest' or a file"},
        {0, "backup", "NUMBER", OPT_TEXT, &o.backup, NULL},
        {0, "path", "PATH", OPT_TEXT, &o.app.path,
         "restore only this file or directory of SERVICE"},
        {0, "no-binds", NULL, OPT_CLEAR, &o.app.binds,
         "leave bind-mounted host paths that have files unchanged"},
        {0, "no-snapshot", NULL, OPT_CLEAR, &o.app.keep, "do not keep the replaced data"},
        {0, "node", "NODE", OPT_LIST, &o.cluster.nodes,
         "where a lost node's backup goes; with --cluster, OLD=NEW (repeatable)"},
        {'y', "yes", NULL, OPT_FLAG, &o.yes, "do not ask for confirmation"},
        {'d', "detach", NULL, OPT_FLAG, &o.app.detach, "return once the restore has started"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &o.app.timeout_s, "maximum time to wait"},
        {0, "undo", NULL, OPT_FLAG, &o.app.undo, "cancel an unfinished restore or move"},
        {0, "accept", NULL, OPT_FLAG, &o.app.accept,
         "finish a restore or move whose app has failed to start"},
        IMPORT_OPTIONS(&o.app.import),
        {0, "cluster", NULL, OPT_FLAG, &o.whole_cluster, "restore the whole cluster"},
        {'f', "force", NULL, OPT_FLAG, &o.cluster.force,
         "replace existing apps, and give up data that the backup does not record"},
        {0, "again", NULL, OPT_FLAG, &o.cluster.again,
         "with --force: repeat a cluster restore that has finished"},
        REPOSITORY_OPTIONS(&o.cluster.repository),
        {0, "identity", "FILE", OPT_TEXT, &o.cluster.identity,
         "decrypt a state file with the age private key in FILE"},
        /* Not the usual project options, because -f is --force here. */
        {'p', "project-name", "NAME", OPT_TEXT, &cli->project.name, "name of the app"},
        {0}};
    auto_args struct args args = {0};
    int r = args_parse(cli, &restore_usage, opts, false, argc, argv, &args);
    r = r ? args_exit(r) : run_restore(cli, &args, &o);
    strv_fini(&o.cluster.nodes);
    return r;
}
