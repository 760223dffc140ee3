// SPDX-License-Identifier: Apache-2.0
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/context.h"
#include "cli/client/deploy_token.h"
#include "cli/client/docker_context.h"
#include "cli/client/enroll.h"
#include "cli/client/ssh.h"
#include "cli/core/args.h"
#include "cli/output/prompt.h"
#include "cli/output/rows.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "proto/identity/identity.h"
#include "proto/identity/members.h"

static const struct usage create_usage = {
    .line = "context create [OPTIONS] NAME --host HOST",
    .summary = "Create a context for a remote cluster. An ssh:// host needs no token. For any\n"
               "other, run 'orlop token create --role admin' on a scheduler; add '--tenant NAME'\n"
               "for a tenant.",
    .examples = "orlop context create prod --host ssh://ann@192.0.2.1\n"
                "orlop context create prod --host 192.0.2.1 --token -",
    .min = 1,
    .max = 1};
static const struct usage use_usage = {
    .line = "context use NAME",
    .summary = "Set the default context. The context named 'default' is this machine.",
    .min = 1,
    .max = 1};
static const struct usage ls_usage = {.line = "context ls [OPTIONS]", .summary = "List contexts."};
static const struct usage show_usage = {.line = "context show",
                                        .summary = "Print the current context."};
static const struct usage rm_usage = {
    .line = "context rm NAME...",
    .summary = "Remove contexts. To revoke their certificates, run 'orlop ca revoke' on a\n"
               "scheduler.",
    .min = 1,
    .max = -1};

static const struct usage export_usage = {
    .line = "context export [OPTIONS] NAME",
    .summary = "Create a Docker context for the same cluster and user. The scheduler needs\n"
               "ORLOP_DOCKER_TLS. Exporting 'default' creates a Docker context named 'orlop' for\n"
               "the local docker.sock.",
    .min = 1,
    .max = 1};
static const struct usage import_usage = {
    .line = "context import [OPTIONS] NAME",
    .summary = "Import a Docker context that has an Orlop cluster certificate.",
    .min = 1,
    .max = 1};

static int get_context_dir(const char *name, char dir[static CONTEXT_PATH_MAX]) {
    if (context_path(name, dir)) return 0;
    return cli_fail(EXIT_FAILED,
                    "cannot locate the context directory: set HOME or ORLOP_CONFIG_DIR");
}

static int check_exists(const char *name) {
    return context_exists(name)
               ? 0
               : cli_fail(EXIT_NOT_FOUND, "no such context %s; see 'orlop context ls'", name);
}

/* --- create ---------------------------------------------------------------------------------- */

/* "user@host", which identifies the owner in the list of certificates. */
static void default_user_name(char ret[static CERT_NAME_MAX + 1]) {
    char host[CERT_NAME_MAX + 1] = "";
    const struct passwd *user = getpwuid(geteuid());
    (void) gethostname(host, sizeof host - 1); /* stays empty on failure */
    snprintf(ret, CERT_NAME_MAX + 1, "%.31s@%.32s", user ? user->pw_name : "somebody", host);
}

/* Puts HOST first: the addresses that schedulers use among themselves may be unreachable from
 * here. */
static int save_scheduler_addresses(const char *dir, const char *host, const Orlop__Members *all,
                                    struct err *err) {
    char address[ADDRESS_MAX];
    Orlop__Members m = *all;
    Orlop__Member first = ORLOP__MEMBER__INIT;
    m.members = need(mem_array(all->n_members + 1, sizeof *m.members));
    m.members[0] = &first;
    m.n_members = 1;
    first.address = address_with_port(host, address);
    for (size_t i = 0; i < all->n_members; i++) {
        if (str_eq(all->members[i]->address, address))
            first = *all->members[i];
        else
            m.members[m.n_members++] = all->members[i];
    }
    int r = members_save(dir, &m, err);
    mem_free(m.members);
    return r;
}

static int save_enrollment(const char *dir, const char *host, const struct admission *a) {
    struct err err = {0};
    enum role role = role_of_name(a->answer->role);
    if (role == ROLE_NONE || role == ROLE_NODE || role == ROLE_SCHEDULER) {
        enroll_delete_pending_key(dir);
        return cli_fail(EXIT_FAILED, "this token is for nodes (role %s): use it with 'orlop join'",
                        a->answer->role);
    }
    if (!a->answer->members) return cli_fail(EXIT_FAILED, "the response lists no schedulers");
    if (save_scheduler_addresses(dir, host, a->answer->members, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    return enroll_save(dir, a);
}

static int check_new_name_and_get_dir(const char *name, char dir[static CONTEXT_PATH_MAX]) {
    int r = context_check_name(name);
    if (!r && str_eq(name, "default")) r = cli_fail(EXIT_USAGE, "the name 'default' is reserved");
    if (!r) r = get_context_dir(name, dir);
    if (r) return r;
    if (context_exists(name))
        return cli_fail(EXIT_FAILED, "context %s already exists; run 'orlop context rm %s' first",
                        name, name);
    return 0;
}

static void print_how_to_use(const char *name) {
    printf(
        "'orlop context use %s' makes it the default; '--context %s' selects it for one command\n",
        name, name);
}

static int create_ssh_context(const char *name, const char *url) {
    char dir[CONTEXT_PATH_MAX];
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    auto_strv struct strv urls = {0};
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct ssh_target target;
    struct err err = {0};
    const Orlop__VersionAnswer *version;
    const Orlop__MemberListAnswer *members;
    if (ssh_parse(url, &target, &err) < 0) return args_error(&create_usage, "%s", err.text);
    int r = check_new_name_and_get_dir(name, dir);
    if (r) return r;
    ensure(strv_add(&urls, url) == 0);
    if (client_dial_ssh(&urls, NULL, name, &c, &err) < 0)
        return cli_fail(EXIT_NOT_RUNNING, "%s", err.text);
    unsigned retry_ms = client_set_retry_ms(c, 0);
    r = client_try(c, ORLOP__METHOD__VERSION, &q, &a, &version, &err);
    if (r < 0 && !bus_conn_is_up(client_conn(c)))
        return cli_fail(
            EXIT_NOT_RUNNING,
            "%s: %s; check that the login scripts print nothing when ssh runs a command", url,
            err.text);
    (void) client_set_retry_ms(c, retry_ms);
    /* A worker node refuses this. */
    r = client_call(c, ORLOP__METHOD__MEMBER_LIST, &q, &a, &members);
    if (!r) r = context_add_to_list_file(name, CONTEXT_SSH, url);
    if (r) return r;
    (void) context_verify_and_prefer_host(c, name, url, &err); /* only records the identity */
    printf("%s: admin, through %s\n", name, url);
    print_how_to_use(name);
    return 0;
}

static int create_context_with_token(const char *name, const char *host, const char *token,
                                     const char *user, bool replace) {
    char dir[CONTEXT_PATH_MAX], who[CERT_NAME_MAX + 1];
    auto_strv struct strv urls = {0};
    struct admission a;
    int r = context_check_name(name);
    if (r) return r;
    context_read_list_file(name, CONTEXT_SSH, &urls);
    const bool replaces = replace && context_exists(name) && !urls.n;
    r = replaces ? get_context_dir(name, dir) : check_new_name_and_get_dir(name, dir);
    if (r) return r;
    default_user_name(who);
    r = enroll_request(dir, host, token, user ? user : who, &a);
    if (!r) r = save_enrollment(dir, host, &a);
    if (!r) printf("%s: %s, as %s\n", name, a.answer->role, a.answer->name);
    if (!r) print_how_to_use(name);
    enroll_fini(&a);
    return r;
}

static int context_create(struct cli *cli, int argc, char **argv) {
    const char *host = NULL, *token = NULL, *user = NULL;
    bool replace = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "replace", NULL, OPT_FLAG, &replace,
         "with --token: replace an existing context's certificate"},
        {0, "host", "HOST", OPT_TEXT, &host,
         "scheduler address: HOST[:PORT], or ssh://[USER@]HOST[:PORT]"},
        {0, "user", "NAME", OPT_TEXT, &user,
         "with --token: name in 'orlop ca ls' (default: from your user and host names)"},
        {0, "token", "TOKEN", OPT_TEXT, &token,
         "the token, or - for stdin (safer: other users can read arguments)"},
        {0}};
    int r = args_parse(cli, &create_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (host && str_starts(host, SSH_SCHEME))
        return token || user
                   ? args_error(&create_usage, "an ssh:// host takes neither --token nor --user")
                   : create_ssh_context(args.operands[0], host);
    char *own = NULL;
    r = host && token ? prompt_token(token, &own)
                      : args_error(&create_usage, "--host and --token are required");
    if (!r) r = create_context_with_token(args.operands[0], host, own, user, replace);
    prompt_free_secret(own);
    return r;
}

/* --- deploy tokens --------------------------------------------------------------------------- */

static int fail_if_ssh_context(const char *name) {
    auto_strv struct strv urls = {0};
    context_read_list_file(name, CONTEXT_SSH, &urls);
    return urls.n ? cli_fail(EXIT_FAILED,
                             "context %s uses SSH and has no certificate to export; create a "
                             "context with a token",
                             name)
                  : 0;
}

static int export_token(const char *name) {
    char dir[CONTEXT_PATH_MAX];
    auto_free char *token = NULL;
    struct err err = {0};
    int r = context_check_name(name);
    if (!r) r = get_context_dir(name, dir);
    if (!r) r = check_exists(name);
    if (!r) r = fail_if_ssh_context(name);
    if (r) return r;
    if (deploy_token_export(dir, &token, &err) < 0) return cli_fail(EXIT_FAILED, "%s", err.text);
    puts(token);
    return 0;
}

static int add_scheduler_address(const char *dir, const char *host, struct err *err) {
    const Orlop__Members *known;
    SCOPED_ARENA(a, 1 << 20);
    const int r = members_load(dir, &a, &known, err);
    return r < 0 ? r : save_scheduler_addresses(dir, host, known, err);
}

/* A pipeline imports the same token each time, so only HOST can tell it of a scheduler that has replaced all others. */
static int import_token(const char *name, const char *host) {
    char dir[CONTEXT_PATH_MAX];
    auto_free char *token = NULL;
    struct err err = {0};
    int r = check_new_name_and_get_dir(name, dir);
    if (r) return r;
    if (host && !*address_with_port(host, (char[ADDRESS_MAX]){0}))
        return args_error(&import_usage, "invalid --host '%s'", host);
    r = text_read("-", DEPLOY_TOKEN_MAX, TEXT_STRICT, &token, &err);
    r = r < 0 ? err_wrap(&err, r, "cannot read the standard input")
              : deploy_token_import(token, dir, &err);
    if (r == 0 && host) r = add_scheduler_address(dir, host, &err);
    if (r < 0) return cli_fail(r == -EINVAL ? EXIT_USAGE : EXIT_FAILED, "%s", err.text);
    puts(name);
    return 0;
}

/* --- Docker's contexts ----------------------------------------------------------------------- */

/* The Docker URL of the host that the context in DIR was created with, or NULL if there is none. */
static char *docker_host_of(const char *dir, const char *port) {
    char host[HOST_MAX], *ret = NULL;
    const Orlop__Members *m;
    SCOPED_ARENA(a, 1 << 20);
    if (members_load(dir, &a, &m, NULL) == 0 && m->n_members > 0) {
        host_of(m->members[0]->address, host, NULL);
        ret = need(mem_printf(strchr(host, ':') ? "tcp://[%s]:%s" : "tcp://%s:%s", host, port));
    }
    return ret;
}

static int export_to_docker_context(struct cli *cli, const char *name, const char *as,
                                    const char *port) {
    char dir[CONTEXT_PATH_MAX], path[PATHS_FULL_MAX];
    bool here = str_eq(name, "default");
    struct err err = {0};
    if (!as) as = here ? "orlop" : name;
    int r = context_check_name(name);
    if (!r) r = context_check_name(as);
    if (!r && str_eq(as, "default")) r = cli_fail(EXIT_USAGE, "Docker reserves the name 'default'");
    if (!r) r = fail_if_ssh_context(name);
    if (!r) r = here ? cli_paths(cli) : get_context_dir(name, dir);
    if (r) return r;
    auto_free char *host =
        here ? need(mem_printf("unix://%s", paths_run(&cli->paths, "docker.sock", path)))
             : docker_host_of(dir, port);
    if (!host) return cli_fail(EXIT_NOT_FOUND, "no such context %s; see 'orlop context ls'", name);
    if (docker_context_write(as, host, here ? NULL : dir, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    printf("%s: %s\n'docker context use %s' makes it the default\n", as, host, as);
    return 0;
}

static int context_export(struct cli *cli, int argc, char **argv) {
    const char *as = NULL, *port = "2376";
    uint32_t number = 0;
    bool token = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "as", "NAME", OPT_TEXT, &as, "name of the Docker context"},
        {0, "port", "PORT", OPT_TEXT, &port, "port set in ORLOP_DOCKER_TLS (default 2376)"},
        {0, "token", NULL, OPT_FLAG, &token,
         "print a deploy token for CI instead; see 'orlop help ci'"},
        {0}};
    int r = args_parse(cli, &export_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (token)
        return as ? args_error(&export_usage, "--token conflicts with --as")
                  : export_token(args.operands[0]);
    return str_to_u32(port, UINT16_MAX, &number) == 0 && number
               ? export_to_docker_context(cli, args.operands[0], as, port)
               : args_error(&export_usage, "--port must be between 1 and 65535");
}

/* Uses the default cluster port unless HOST has one. */
static int save_imported(const char *dir, const struct docker_context *c, const char *host,
                         struct err *err) {
    const Orlop__Members none = ORLOP__MEMBERS__INIT;
    char its[HOST_MAX];
    struct cert_info info;
    int r = cert_inspect(c->cert, &info, err);
    if (r < 0) return r;
    if (info.role == ROLE_NONE || info.role == ROLE_NODE || info.role == ROLE_SCHEDULER)
        return err_say(err, -EINVAL, "the Docker context has no Orlop user certificate");
    r = fd_mkdirs(AT_FDCWD, dir, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", dir);
    r = save_scheduler_addresses(dir, host ? host : host_of(c->host, its, NULL), &none, err);
    return r < 0 ? r : identity_save(dir, c->cas, c->cert, c->key, err);
}

static int import_docker_context(const char *name, const char *as, const char *host) {
    char dir[CONTEXT_PATH_MAX];
    struct docker_context c;
    struct err err = {0};
    int r = check_new_name_and_get_dir(as, dir);
    if (r) return r;
    r = docker_context_read(name, &c, &err);
    if (r == 0) r = save_imported(dir, &c, host, &err);
    docker_context_fini(&c);
    if (r < 0) return cli_fail(r == -ENOENT ? EXIT_NOT_FOUND : EXIT_FAILED, "%s", err.text);
    puts(as);
    return 0;
}

static int context_import(struct cli *cli, int argc, char **argv) {
    const char *as = NULL, *host = NULL;
    bool token = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "as", "NAME", OPT_TEXT, &as, "name of the Orlop context"},
        {0, "host", "HOST[:PORT]", OPT_TEXT, &host,
         "scheduler address (default: the Docker context's host, or the token's)"},
        {0, "token", NULL, OPT_FLAG, &token, "create NAME from a deploy token on stdin instead"},
        {0}};
    int r = args_parse(cli, &import_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (token)
        return as ? args_error(&import_usage, "--token conflicts with --as")
                  : import_token(args.operands[0], host);
    return import_docker_context(args.operands[0], as ? as : args.operands[0], host);
}

/* --- use, show ------------------------------------------------------------------------------- */

static int use(const char *name) {
    char dir[CONTEXT_PATH_MAX];
    int r = context_check_name(name);
    if (!r) r = get_context_dir(name, dir);
    if (!r && !str_eq(name, "default")) r = check_exists(name);
    return r ? r : context_select(name);
}

static int context_use(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    int r = args_parse(cli, &use_usage, NULL, false, argc, argv, &args);
    if (r) return args_exit(r);
    r = use(args.operands[0]);
    if (!r) puts(args.operands[0]);
    return r;
}

static int context_show(struct cli *cli, int argc, char **argv) {
    char name[CONTEXT_NAME_MAX];
    auto_args struct args args = {0};
    int r = args_parse(cli, &show_usage, NULL, false, argc, argv, &args);
    if (r) return args_exit(r);
    puts(context_current(cli, name) ? name : "default");
    return 0;
}

/* --- ls, rm ---------------------------------------------------------------------------------- */

static const struct field fields[] = {{"Name", "name", NULL, COLUMN_NONE, NULL},
                                      {"Current", "current", NULL, COLUMN_NONE, ""},
                                      {"Role", "role", NULL, COLUMN_NONE, NULL},
                                      {"Scheduler", "scheduler", NULL, COLUMN_NONE, NULL},
                                      {0}};

static json_t *row(const char *name, bool current, const char *role, const char *scheduler) {
    return need(json_pack("{s:s, s:b, s:s, s:s}", "name", name, "current", (int) current, "role",
                          role, "scheduler", scheduler));
}

/* Skips directories that are not contexts. */
static void add_context_row(json_t *list, const char *name, bool current) {
    char dir[CONTEXT_PATH_MAX];
    struct identity *id;
    SCOPED_ARENA(a, 1 << 20);
    const Orlop__Members *m;
    auto_strv struct strv urls = {0};
    context_read_list_file(name, CONTEXT_SSH, &urls);
    if (urls.n) {
        str_make_printable(str_writable(urls.v[0]), "");
        ensure(json_array_append_new(list, row(name, current, "admin", urls.v[0])) == 0);
        return;
    }
    if (!context_path(name, dir) || identity_load(dir, &id, NULL) < 0) return;
    bool known = members_load(dir, &a, &m, NULL) == 0 && m->n_members > 0;
    ensure(json_array_append_new(list, row(name, current, role_name(identity_info(id)->role),
                                           known ? m->members[0]->address : "")) == 0);
    identity_free(id);
}

static int context_ls(struct cli *cli, int argc, char **argv) {
    struct rows rows = {.usage = &ls_usage,
                        .fields = fields,
                        .table =
                            "table {{.Name}}{{if .Current}} *{{end}}\t{{.Role}}\t{{.Scheduler}}"};
    char dir[CONTEXT_PATH_MAX], current[CONTEXT_NAME_MAX];
    bool quiet = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'q', "quiet", NULL, OPT_FLAG, &quiet, "print only names"}, ROWS_FORMAT(&rows.format), {0}};
    int r = args_parse(cli, &ls_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (quiet) rows.only = "Name";
    r = rows_check_format(&ls_usage, rows.format);
    if (!r) r = get_context_dir("", dir);
    if (r) return r;
    bool other = context_current(cli, current);
    json_t *list = need(json_array());
    ensure(json_array_append_new(list, row("default", !other, "", "this machine")) == 0);
    struct dirent **names = NULL;
    int n = scandir(dir, &names, NULL, alphasort);
    for (int i = 0; i < n; i++) {
        if (*names[i]->d_name != '.')
            add_context_row(list, names[i]->d_name, other && str_eq(names[i]->d_name, current));
        mem_free(names[i]);
    }
    mem_free(names);
    return rows_print(&rows, list);
}

/* Resets the current context if it is NAME, and returns whether it was. */
static bool deselect_context(const char *name) {
    char file[CONTEXT_PATH_MAX];
    auto_free char *chosen = NULL;
    if (!context_default_file_path(file) ||
        text_read(file, CONTEXT_NAME_MAX, TEXT_STRICT, &chosen, NULL) < 0)
        return false;
    if (!str_eq(chosen, name) || unlink(file) < 0) return false;
    fputs("orlop: removed the current context; now using 'default' (this machine)\n", stderr);
    return true;
}

static int remove_context(const char *name) {
    char dir[CONTEXT_PATH_MAX];
    int r = context_check_name(name);
    if (!r) r = get_context_dir(name, dir);
    if (r) return r;
    /* A failed `create` leaves a directory with only a key. */
    bool there = context_exists(name);
    r = access(dir, F_OK) == 0 ? fd_remove_tree(AT_FDCWD, dir) : 0;
    if (r < 0) return cli_fail(EXIT_FAILED, "remove %s: %s", dir, err_text(r));
    if (!deselect_context(name) && !there)
        return cli_fail(EXIT_NOT_FOUND, "no such context %s", name);
    puts(name);
    return 0;
}

static int context_rm(struct cli *cli, int argc, char **argv) {
    auto_args struct args args = {0};
    int r = args_parse(cli, &rm_usage, NULL, false, argc, argv, &args);
    if (r) return args_exit(r);
    for (int i = 0; i < args.n; i++) {
        int e = remove_context(args.operands[i]);
        if (e) r = e;
    }
    return r;
}

static const struct cli_command verbs[] = {
    {"create", "add a remote cluster", context_create},
    {"use", "set the default context", context_use},
    {"ls", "list contexts", context_ls},
    {"show", "print the current context", context_show},
    {"rm", "remove contexts", context_rm},
    {"export", "export a context to Docker or for CI", context_export},
    {"import", "import a Docker context or a deploy token", context_import},
    {0}};

int cmd_context(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
