// SPDX-License-Identifier: Apache-2.0
/* orlop env: the variables and files that the cluster stores for an app. No subcommand prints a value. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/project.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "env_import.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/model/preview.h"
#include "proto/validate/variables.h"
#include "source_commands.h"

static const struct usage set_usage = {
    .line = "env set [OPTIONS] NAME[=VALUE]...",
    .summary = "Store variables for the app's next deployments. A NAME without a value reads it\n"
               "from stdin or the terminal, which keeps it out of your shell's history.",
    .examples = "orlop -p shop env set LOG_LEVEL=debug --deploy\n"
                "orlop -p shop env set DB_PASSWORD\n"
                "orlop -p shop env set --path secrets/tls.key <tls.key",
    .min = 1,
    .max = -1};
static const struct usage import_usage = {
    .line = "env import [OPTIONS] FILE...",
    .summary = "Store the variables of env files, read as Compose reads them. '-' is stdin.",
    .examples = "orlop -p shop env import production.env",
    .min = 1,
    .max = -1};
static const struct usage rm_usage = {
    .line = "env rm [OPTIONS] [NAME...]",
    .summary = "Remove stored variables or files. Running containers keep their values.",
    .max = -1};
static const struct usage ls_usage = {
    .line = "env ls [OPTIONS]",
    .summary = "List the stored variables and files of all apps, without their values."};

/* The options that all changes have. */
struct change_options {
    bool deploys, for_previews;
};

#define DEPLOY_OPTION(o)                                                                           \
    { 0, "deploy", NULL, OPT_FLAG, &(o)->deploys, "then deploy the app's Git source again" }
#define PREVIEWS_OPTION(o)                                                                         \
    {                                                                                              \
        0, "previews", NULL, OPT_FLAG, &(o)->for_previews,                                         \
            "change the app's previews instead of the app"                                         \
    }

/* --- writing a change ------------------------------------------------------------------------ */

/* *RET is NULL if the app has no source, or if the client may not see sources. */
static int find_source(struct client *c, const char *app, struct arena *a,
                       const Orlop__SourceInfo **ret) {
    Orlop__SourceListRequest q = ORLOP__SOURCE_LIST_REQUEST__INIT;
    const Orlop__SourceList *list;
    q.app = app;
    const int r = client_lookup(c, ORLOP__SOURCE_METHOD__SOURCE_LIST, &q, a, &list);
    *ret = list && list->n_sources ? list->sources[0] : NULL;
    return r;
}

static int check_can_deploy(const char *app, const Orlop__SourceInfo *source) {
    if (!source)
        return cli_fail(EXIT_USAGE, "app %s has no Git source; omit --deploy, then run 'orlop up'",
                        app);
    if (str_eq(source->state, "paused"))
        return cli_fail(EXIT_FAILED, "the source of %s is paused; omit --deploy, or resume it",
                        app);
    if (str_eq(source->state, "changed"))
        return cli_fail(EXIT_FAILED,
                        "nothing was saved: --deploy would deploy the source's commit over a "
                        "manual change: %s. Omit it to see the alternatives",
                        render_printable(source->detail));
    return 0;
}

static int redeploy_source(struct client *c, const char *app) {
    Orlop__SourceSyncRequest q = ORLOP__SOURCE_SYNC_REQUEST__INIT;
    q.app = app;
    q.redeploy = true;
    return source_sync_and_report(c, &q);
}

static void explain_deployment_after_manual_change(const char *app, const char *change) {
    render_message("Saved for the next commit. Note: %s.", change);
    render_message("To deploy the newest commit now: orlop source sync %s --redeploy", app);
    render_message("To deploy now and keep a rollback: orlop promote %s %s", app, app);
    render_message("Both undo manual scaling.");
}

static int write_change(struct cli *cli, const struct usage *usage, Orlop__VariableChangeRequest *q,
                        bool deploys) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__SourceInfo *source = NULL;
    struct err why = {0};
    if (variables_check_change(q, &why) < 0) return args_error(usage, "%s", why.text);

    int r = client_open(cli, &c);
    if (!r) r = find_source(c, q->app, &a, &source);
    if (!r && deploys) r = check_can_deploy(q->app, source);
    if (!r) r = client_write(c, ORLOP__VARIABLE_METHOD__VARIABLE_CHANGE, q);
    if (r) return r;

    if (deploys) return redeploy_source(c, q->app);
    if (source && str_eq(source->state, "changed"))
        explain_deployment_after_manual_change(q->app, source->detail);
    else if (source)
        render_message("Saved for the next commit. To deploy now: orlop source sync %s --redeploy",
                       q->app);
    else
        render_message("Saved for the next deployment of %s.", q->app);
    return 0;
}

static int write_change_for_previews(struct cli *cli, const struct usage *usage,
                                     Orlop__VariableChangeRequest q) {
    auto_client struct client *c = NULL;
    const char *app = q.app;
    auto_free char *owner = need(mem_printf("%s" PREVIEW_ALL_SUFFIX, app));
    struct err why = {0};
    q.app = owner;
    if (variables_check_change(&q, &why) < 0) return args_error(usage, "%s", why.text);

    int r = client_open(cli, &c);
    if (!r) r = client_write(c, ORLOP__VARIABLE_METHOD__VARIABLE_CHANGE, &q);
    if (!r) render_message("Saved for the next deployment of each preview of %s.", app);
    return r;
}

/* The app is that of -p, or of the Compose project. */
static int change_app(struct cli *cli, const struct usage *usage, Orlop__VariableChangeRequest *q,
                      struct change_options o) {
    auto_free char *app = NULL;
    if (o.deploys && o.for_previews)
        return args_error(usage, "--deploy and --previews are mutually exclusive");
    const int r = project_app(cli, false, &app);
    if (r) return r;
    q->app = app;
    return o.for_previews ? write_change_for_previews(cli, usage, *q)
                          : write_change(cli, usage, q, o.deploys);
}

/* --- set ------------------------------------------------------------------------------------- */

static int read_standard_input(size_t max, bool is_text, struct arena *a,
                               ProtobufCBinaryData *ret) {
    struct err err = {0};
    auto_free char *data = NULL;
    const int r = fd_read_file(AT_FDCWD, "/dev/stdin", max, &data, &ret->len);
    if (r == -EFBIG) return cli_fail(EXIT_USAGE, "the input is larger than %zu KiB", max >> 10);
    if (r < 0) return cli_fail(EXIT_USAGE, "cannot read the standard input: %s", err_text(r));
    if (is_text && text_decode(&data, &ret->len, TEXT_KEEP_INVALID, &err) < 0)
        return cli_fail(EXIT_USAGE, "cannot read the standard input: %s", err.text);
    if (!ret->len)
        return cli_fail(EXIT_USAGE, "the input is empty; check the command that supplies it");
    ret->data = memcpy(need(arena_alloc(a, ret->len + 1)), data, ret->len);
    explicit_bzero(data, ret->len);
    return 0;
}

static int prompt_for_value(Orlop__Variable *v, struct arena *a) {
    auto_free char *question = need(mem_printf("Value of %s: ", v->name));
    char *typed = NULL;
    const int r = prompt_line(question, true, "NAME=VALUE", &typed);
    if (!r) v->value = need(arena_strdup(a, typed));
    prompt_free_secret(typed);
    return r;
}

static int read_value(Orlop__Variable *v, struct arena *a) {
    ProtobufCBinaryData input = {0};
    if (isatty(STDIN_FILENO)) return prompt_for_value(v, a);
    const int r = read_standard_input(VARIABLE_VALUE_MAX, true, a, &input);
    if (r) return r;

    v->value = (char *) input.data;
    if (strlen(v->value) != input.len)
        return cli_fail(EXIT_USAGE,
                        "a variable cannot contain a NUL byte; store a file with --path");
    const bool is_one_whole_line = strchr(v->value, '\n') == v->value + input.len - 1;
    if (is_one_whole_line)
        render_message("orlop: warning: the value ends with a newline; 'printf %%s' adds none");
    return 0;
}

static Orlop__Variable *file_named(const char *path, struct arena *a) {
    Orlop__Variable *v = need(pb_new(a, variable));
    while (str_starts(path, "./")) path += strlen("./");
    v->name = need(arena_strdup(a, path));
    v->file = true;
    return v;
}

static int parse_assignments(const struct args *args, bool are_paths, struct arena *a,
                             Orlop__VariableChangeRequest *to) {
    Orlop__Variable *from_input = NULL;
    struct err why = {0};
    to->set = need(arena_alloc(a, (size_t) args->n * sizeof *to->set));
    for (int i = 0; i < args->n; i++) {
        const char *operand = args->operands[i];
        Orlop__Variable *v = are_paths ? file_named(operand, a) : env_parse_pair(operand, a);
        if (variable_check(v, &why) < 0) return args_error(&set_usage, "%s", why.text);
        to->set[to->n_set++] = v;

        const bool needs_input = are_paths || !strchr(operand, '=');
        if (needs_input && from_input)
            return args_error(&set_usage, "only one value can be read from the standard input");
        if (needs_input) from_input = v;
    }
    if (!from_input) return 0;
    return are_paths ? read_standard_input(VARIABLE_FILE_MAX, false, a, &from_input->data)
                     : read_value(from_input, a);
}

static int env_set(struct cli *cli, int argc, char **argv) {
    Orlop__VariableChangeRequest q = ORLOP__VARIABLE_CHANGE_REQUEST__INIT;
    bool is_path = false;
    struct change_options options = {0};
    const struct opt opts[] = {{0, "path", NULL, OPT_FLAG, &is_path,
                                "store stdin as the env file or secret's file at the path NAME"},
                               DEPLOY_OPTION(&options),
                               PREVIEWS_OPTION(&options),
                               {0}};
    auto_args struct args args = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = args_parse(cli, &set_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = parse_assignments(&args, is_path, &a, &q);
    return r ? r : change_app(cli, &set_usage, &q, options);
}

/* --- import, rm, ls -------------------------------------------------------------------------- */

static int env_import(struct cli *cli, int argc, char **argv) {
    Orlop__VariableChangeRequest q = ORLOP__VARIABLE_CHANGE_REQUEST__INIT;
    struct change_options options = {0};
    const struct opt opts[] = {DEPLOY_OPTION(&options), PREVIEWS_OPTION(&options), {0}};
    auto_args struct args args = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = args_parse(cli, &import_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = env_import_files(&(struct strv){.v = args.operands, .n = (size_t) args.n}, &a, &q);
    if (!r && !q.n_set) r = cli_fail(EXIT_USAGE, "there are no variables to import");
    return r ? r : change_app(cli, &import_usage, &q, options);
}

static int env_rm(struct cli *cli, int argc, char **argv) {
    Orlop__VariableChangeRequest q = ORLOP__VARIABLE_CHANGE_REQUEST__INIT;
    bool are_paths = false, all = false;
    struct change_options options = {0};
    const struct opt opts[] = {
        {0, "path", NULL, OPT_FLAG, &are_paths, "the NAMEs are the paths of stored files"},
        {0, "all", NULL, OPT_FLAG, &all, "remove all of the app's variables and files"},
        DEPLOY_OPTION(&options),
        PREVIEWS_OPTION(&options),
        {0}};
    auto_args struct args args = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const int r = args_parse(cli, &rm_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (all == (args.n > 0)) return args_error(&rm_usage, "give either names or --all");
    if (all && are_paths) return args_error(&rm_usage, "--all and --path are mutually exclusive");

    q.all = all;
    q.remove = need(arena_alloc(&a, ((size_t) args.n + 1) * sizeof *q.remove));
    for (int i = 0; i < args.n; i++) {
        const char *name = args.operands[i];
        if (!are_paths && strchr(name, '='))
            return args_error(&rm_usage, "give names without values");
        q.remove[q.n_remove++] = are_paths ? file_named(name, &a) : env_parse_pair(name, &a);
    }
    return change_app(cli, &rm_usage, &q, options);
}

static const struct field fields[] = {{"App", "app", NULL, COLUMN, NULL},
                                      {"Name", "name", NULL, COLUMN, NULL},
                                      {"Kind", "kind", NULL, COLUMN, NULL},
                                      {"Changed", "changed_unix_ms", rows_age, COLUMN, NULL},
                                      {0}};

static int env_ls(struct cli *cli, int argc, char **argv) {
    Orlop__VariableRequest q = ORLOP__VARIABLE_REQUEST__INIT;
    const struct list_command verb = {.usage = &ls_usage,
                                      .method = ORLOP__VARIABLE_METHOD__VARIABLE_LIST,
                                      .request = &q.base,
                                      .fields = fields,
                                      .app = &q.app,
                                      .of_tenants = true};
    return list_run(cli, &verb, argc, argv);
}

static const struct cli_command verbs[] = {
    {"set", "store variables, or a file, for an app", env_set},
    {"import", "store the variables of an env file", env_import},
    {"ls", "list stored variables, without their values", env_ls},
    {"rm", "remove stored variables", env_rm},
    {0}};

int cmd_env(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
