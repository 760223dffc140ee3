// SPDX-License-Identifier: Apache-2.0
#include <signal.h>
#include <stdio.h>

#include "cli/client/dashboard.h"
#include "cli/client/token_create.h"
#include "cli/core/duration.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/identity/token.h"
#include "proto/model/sandbox.h"
#include "sandbox_commands.h"

enum { DEFAULT_TIMEOUT_S = 300, EXIT_KILLED = 128 + SIGKILL };

static const struct usage create_usage = {
    .line = "sandbox create [OPTIONS] [TEMPLATE]",
    .summary = "Start a sandbox from a template (default: base), and print its ID.",
    .examples = "orlop sandbox create --timeout 1h --metadata user=42",
    .max = 1};
static const struct usage env_usage = {
    .line = "sandbox env [OPTIONS]",
    .summary = "Create an API token, and print the variables that point E2B's SDK at this\n"
               "cluster. With --tenant, the token and its sandboxes belong to that tenant.\n"
               "With --role sandboxes, the token can use nothing but sandboxes.",
    .examples = "eval \"$(orlop sandbox env --role sandboxes)\""};
static const struct usage exec_usage = {
    .line = "sandbox exec [OPTIONS] ID COMMAND [ARG...]",
    .summary = "Run a command in a running sandbox, and exit with its exit code. A pause or\n"
               "a disconnect kills it, but not what it has started with nohup.",
    .examples = "orlop sandbox exec \"$id\" python3 main.py",
    .min = 2,
    .max = -1,
    .stop_at_operand = true};
static const struct usage ls_usage = {.line = "sandbox ls [OPTIONS]",
                                      .summary = "List sandboxes, including paused ones."};
static const struct usage pause_usage = {
    .line = "sandbox pause [OPTIONS] ID...",
    .summary = "Save the files and memory of sandboxes, and release their CPU and memory. A\n"
               "paused sandbox expires only by its tenant's --paused-ttl.",
    .min = 1,
    .max = -1};
static const struct usage resume_usage = {.line = "sandbox resume [OPTIONS] ID...",
                                          .summary = "Resume sandboxes, or extend their timeout.",
                                          .min = 1,
                                          .max = -1};
static const struct usage rm_usage = {.line = "sandbox rm ID...",
                                      .summary = "Kill sandboxes, and delete their files.",
                                      .min = 1,
                                      .max = -1};

/* RET may be NULL. */
static int sandbox_call(struct client *c, uint32_t method, Orlop__SandboxRequest q, const char *id,
                        struct arena *a, const Orlop__SandboxInfo **ret) {
    void *response = NULL;
    q.id = id;
    int r = client_call_untyped(c, method, &q.base, a, &response);
    if (ret) *ret = response;
    return r;
}

/* --- create and env --- */

static int create_and_print(struct cli *cli, Orlop__SandboxCreateRequest *q, struct arena *a) {
    auto_client struct client *c = NULL;
    Orlop__SandboxInfo *made;
    int r = client_open(cli, &c);
    if (!r) r = client_call_write(c, ORLOP__SANDBOX_METHOD__SANDBOX_CREATE, q, a, &made);
    if (!r) puts(made->id);
    return r;
}

static int sandbox_create(struct cli *cli, int argc, char **argv) {
    Orlop__SandboxCreateRequest q = ORLOP__SANDBOX_CREATE_REQUEST__INIT;
    Orlop__SandboxSettings settings = ORLOP__SANDBOX_SETTINGS__INIT;
    auto_strv struct strv env = {0}, metadata = {0};
    uint32_t timeout_s = DEFAULT_TIMEOUT_S;
    bool pause = false;
    auto_args struct args args = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const struct opt opts[] = {
        {0, "timeout", "TIME", OPT_SECONDS, &timeout_s, "remove it after this time (default 5m)"},
        {0, "auto-pause", NULL, OPT_FLAG, &pause, "pause it then instead"},
        {'e', "env", "NAME=VALUE", OPT_LIST, &env, "set a variable for its commands (repeatable)"},
        {0, "metadata", "KEY=VALUE", OPT_LIST, &metadata, "attach a value (repeatable)"},
        {0}};
    int r = args_parse(cli, &create_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (!timeout_s) return args_error(&create_usage, "--timeout must be at least one second");
    for (size_t i = 0; i < env.n; i++)
        if (!strchr(env.v[i], '='))
            return args_error(&create_usage, "--env: '%s' is not NAME=VALUE", env.v[i]);
    settings.environment = subcommand_pairs(&env, &a);
    settings.n_environment = env.n;
    settings.metadata = subcommand_pairs(&metadata, &a);
    settings.n_metadata = metadata.n;
    settings.pause_on_timeout = pause;
    q.settings = &settings;
    q.template_ = args.n ? args.operands[0] : "base";
    q.timeout_ms = (uint64_t) timeout_s * 1000;
    return create_and_print(cli, &q, &a);
}

static int sandbox_env(struct cli *cli, int argc, char **argv) {
    struct token_options options = {
        .role = "admin", .kind = ORLOP__TOKEN_KIND__TOKEN_API, .uses = 1};
    uint32_t ttl_s = 24 * 3600;
    struct dashboard d;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "ttl", "TIME", OPT_SECONDS, &ttl_s, "lifetime of the token (default 24h)"},
        {0, "role", "ROLE", OPT_TEXT, &options.role, "admin (default) or sandboxes"},
        {0}};
    int r = args_parse(cli, &env_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (cli->tenant && !*cli->tenant) return args_error(&env_usage, "--tenant needs a name");
    options.ttl_ms = (int64_t) ttl_s * 1000;
    r = dashboard_get_url_and_token(cli, &options, &d);
    if (r) return r;
    if (strchr(d.url, '\'')) return cli_fail(EXIT_FAILED, "the cluster reports an invalid address");
    printf("export E2B_API_URL='%s'\nexport E2B_SANDBOX_URL='%s'\nexport "
           "E2B_API_KEY=" SANDBOX_KEY_PREFIX "%s\n",
           d.url, d.url, d.token + strlen(TOKEN_API_PREFIX));
    if (d.elsewhere)
        fprintf(stderr, "orlop: %s works only on the scheduler's machine; see `orlop help api`\n",
                d.url);
    return EXIT_OK;
}

/* --- exec --- */

/* Runs COMMAND like `orlop exec`, with the environment and directory that the SDK's commands get. USER may be "". */
static int sandbox_exec(struct cli *cli, const Orlop__SandboxInfo *m, const char *user, bool no_tty,
                        const char *const *command) {
    const char *const words[] = {"exec",
                                 no_tty ? "--no-tty" : "--interactive",
                                 "--project-name",
                                 m->app,
                                 SANDBOX_SERVICE,
                                 SANDBOX_DAEMON,
                                 user};
    auto_strv struct strv argv = {0};
    for (size_t i = 0; i < array_len(words); i++) ensure(strv_add(&argv, words[i]) == 0);
    for (; *command; command++) ensure(strv_add(&argv, *command) == 0);
    return cmd_exec(cli, (int) argv.n, str_argv(argv.v));
}

static int get_running_sandbox_or_fail(struct cli *cli, const char *id, struct arena *a,
                                       const Orlop__SandboxInfo **ret) {
    Orlop__SandboxRequest q = ORLOP__SANDBOX_REQUEST__INIT;
    auto_client struct client *c = NULL;
    q.only_token = true;
    int r = client_open(cli, &c);
    if (!r) r = sandbox_call(c, ORLOP__SANDBOX_METHOD__SANDBOX_CONNECT, q, id, a, ret);
    if (r || str_eq((*ret)->state, "running")) return r;
    if (str_eq((*ret)->state, "paused"))
        return cli_fail(EXIT_FAILED, "sandbox %s is paused; run `orlop sandbox resume %s`", id, id);
    return cli_fail(EXIT_FAILED, "sandbox %s is %s%s%s", id, (*ret)->state,
                    *(*ret)->reason ? ": " : "", (*ret)->reason);
}

static int sandbox_exec_command(struct cli *cli, int argc, char **argv) {
    const Orlop__SandboxInfo *m;
    const char *user = "";
    bool no_tty = false;
    auto_args struct args args = {0};
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const struct opt opts[] = {
        {'T', "no-tty", NULL, OPT_FLAG, &no_tty, "do not allocate a terminal"},
        {'u', "user", "USER", OPT_TEXT, &user, "user to run as (default: the template's)"},
        {0}};
    int r = args_parse(cli, &exec_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    const char **command = args.operands + 1 + (args.n > 2 && str_eq(args.operands[1], "--"));
    r = get_running_sandbox_or_fail(cli, args.operands[0], &a, &m);
    if (r) return r;
    r = sandbox_exec(cli, m, user, no_tty, command);
    if (r == EXIT_KILLED)
        (void) get_running_sandbox_or_fail(cli, args.operands[0], &a, &m); /* prints the cause */
    return r;
}

/* --- pause, resume and rm --- */

struct sandbox_action {
    uint32_t method, timeout_s;
    bool without_memory;
};

static int pause_resume_or_remove_sandbox(void *ctx, struct client *c, const char *id,
                                          struct arena *a) {
    const struct sandbox_action *action = ctx;
    const bool removes = action->method == ORLOP__SANDBOX_METHOD__SANDBOX_REMOVE;
    Orlop__SandboxRequest q = ORLOP__SANDBOX_REQUEST__INIT;
    const Orlop__SandboxInfo *m = NULL;
    char stamp[DURATION_STAMP_MAX];
    q.timeout_ms = (uint64_t) action->timeout_s * 1000;
    q.without_memory = action->without_memory;
    int r = sandbox_call(c, action->method, q, id, a, removes ? NULL : &m);
    if (r) return r;
    if (m && m->was_paused && *m->memory_lost && !q.without_memory)
        fprintf(stderr, "orlop: warning: sandbox %s has its files, but has booted again: %s\n", id,
                m->memory_lost);
    if (m && m->was_paused && m->files_lost_since_unix_ms)
        fprintf(
            stderr,
            "orlop: warning: sandbox %s has once lost its disk, and returned to its files of %s\n",
            id, duration_stamp(m->files_lost_since_unix_ms * 1000000, stamp));
    if (m && !m->was_paused && q.without_memory &&
        action->method == ORLOP__SANDBOX_METHOD__SANDBOX_CONNECT)
        fprintf(stderr, "orlop: warning: sandbox %s was not paused, so it has not booted\n", id);
    puts(id);
    return EXIT_OK;
}

static int sandbox_pause(struct cli *cli, int argc, char **argv) {
    struct sandbox_action action = {.method = ORLOP__SANDBOX_METHOD__SANDBOX_PAUSE};
    const struct opt opts[] = {
        {0, "no-memory", NULL, OPT_FLAG, &action.without_memory, "save only the files"}, {0}};
    return each_run(cli, &pause_usage, opts, pause_resume_or_remove_sandbox, &action, argc, argv);
}

static int sandbox_resume(struct cli *cli, int argc, char **argv) {
    struct sandbox_action action = {.method = ORLOP__SANDBOX_METHOD__SANDBOX_CONNECT};
    const struct opt opts[] = {
        {0, "timeout", "TIME", OPT_SECONDS, &action.timeout_s,
         "let it run at least this long (default 5m)"},
        {0, "no-memory", NULL, OPT_FLAG, &action.without_memory, "boot with the saved files"},
        {0}};
    return each_run(cli, &resume_usage, opts, pause_resume_or_remove_sandbox, &action, argc, argv);
}

static int sandbox_rm(struct cli *cli, int argc, char **argv) {
    struct sandbox_action action = {.method = ORLOP__SANDBOX_METHOD__SANDBOX_REMOVE};
    return each_run(cli, &rm_usage, NULL, pause_resume_or_remove_sandbox, &action, argc, argv);
}

/* --- ls --- */

static json_t *show_time_left(json_t *value, const struct field_of *of) {
    char text[DURATION_TEXT_MAX];
    const bool is_paused = !json_string_length(json_object_get(of->row, "app"));
    const int64_t end_ms =
        json_integer_value(is_paused ? json_object_get(of->row, "expires_unix_ms") : value);
    const int64_t left_ms = end_ms - clock_unix_ms();
    if (!end_ms) return need(json_string("never"));
    return need(json_sprintf("in %s", duration_text(left_ms > 0 ? left_ms : 0, text)));
}

static const struct field fields[] = {{"ID", "id", NULL, COLUMN, NULL},
                                      {"Template", "template", NULL, COLUMN, NULL},
                                      {"State", "state", NULL, COLUMN, NULL},
                                      {"Node", "node", NULL, COLUMN, NULL},
                                      {"Copies", "copies", NULL, COLUMN, NULL},
                                      {"CreatedAt", "created_unix_ms", rows_age, COLUMN, "CREATED"},
                                      {"Expires", "deadline_unix_ms", show_time_left, COLUMN, NULL},
                                      {"Error", "reason", NULL, COLUMN, NULL},
                                      {0}};

static int request_all_pages(struct client *c, struct arena *a, void **ret) {
    Orlop__SandboxRequest q = ORLOP__SANDBOX_REQUEST__INIT;
    Orlop__SandboxPage page = ORLOP__SANDBOX_PAGE__INIT;
    Orlop__SandboxInfoList *all = *ret = need(arena_alloc(a, sizeof *all)), *part;
    orlop__sandbox_info_list__init(all);
    q.page = &page;
    do {
        const int r = client_call(c, ORLOP__SANDBOX_METHOD__SANDBOX_LIST, &q, a, &part);
        if (r) return r;
        Orlop__SandboxInfo **joined =
            need(arena_alloc(a, (all->n_sandboxes + part->n_sandboxes + 1) * sizeof *joined));
        for (size_t i = 0; i < all->n_sandboxes; i++) joined[i] = all->sandboxes[i];
        for (size_t i = 0; i < part->n_sandboxes; i++)
            joined[all->n_sandboxes++] = part->sandboxes[i];
        all->sandboxes = joined;
        page.after = part->next;
    } while (*page.after);
    return 0;
}

static int sandbox_ls(struct cli *cli, int argc, char **argv) {
    const struct list_command list = {.usage = &ls_usage,
                                      .fetch = request_all_pages,
                                      .of_tenants = true,
                                      .fields = fields,
                                      .key = "ID"};
    return list_run(cli, &list, argc, argv);
}

static const struct cli_command subcommands[] = {
    {"template", "manage the templates that sandboxes start from", cmd_sandbox_template},
    {"env", "print the variables for E2B's SDK", sandbox_env},
    {"create", "start a sandbox", sandbox_create},
    {"ls", "list sandboxes", sandbox_ls},
    {"exec", "run a command in a sandbox", sandbox_exec_command},
    {"pause", "save sandboxes to disk", sandbox_pause},
    {"resume", "resume paused sandboxes", sandbox_resume},
    {"rm", "kill sandboxes, and delete their files", sandbox_rm},
    {0}};

int cmd_sandbox(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, subcommands);
}
