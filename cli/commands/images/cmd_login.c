// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/client.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/images/registry_auth.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"

enum { WORD_MAX = 64 << 10 };

static const struct opt others[] = {
    {'p', "password", NULL, OPT_REFUSED, NULL,
     "it would be visible in the process list: use --password-stdin or the prompt"},
    {0}};

static const struct usage usage = {
    .line = "login [OPTIONS] [SERVER]",
    .summary = "Log in to a registry (default: Docker Hub). Credentials are stored in Docker's\n"
               "configuration (~/.docker/config.json, or DOCKER_CONFIG). 'up', 'pull', 'push'\n"
               "and 'build' use these and Podman's credentials.",
    .max = 1,
    .others = others};

/* Reads all of stdin, and strips trailing newlines. The caller frees *RET, also after a failure. */
static int read_password_from_stdin(char **ret) {
    struct err err = {0};
    const int r = text_read("-", WORD_MAX, TEXT_STRICT, ret, &err);
    if (r == -EFBIG)
        return cli_fail(EXIT_USAGE, "the password is longer than %d KiB", WORD_MAX >> 10);
    if (r < 0)
        return cli_fail(r == -EILSEQ ? EXIT_USAGE : EXIT_FAILED, "cannot read the password: %s",
                        err.text);
    char *text = *ret;
    for (size_t n = strlen(text); n > 0 && strchr("\r\n", text[n - 1]);) text[--n] = 0;
    return *text ? 0 : cli_fail(EXIT_USAGE, "no password on stdin");
}

/* Tests the credentials from a node, because nodes do the pulling. */
static int test_credentials(struct client *c, const char *key, const struct registry_login *l,
                            struct err *err) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__RegistryLogin q = ORLOP__REGISTRY_LOGIN__INIT;
    const char *registry = str_starts(key, "https://") ? "docker.io" : key;
    q.registry = need(arena_strdup(&a, registry));
    if (l->refresh)
        q.identity_token = l->secret;
    else
        q.password = l->secret;
    if (!l->refresh) q.user = l->user;
    Orlop__Empty *answer;
    return client_try(c, ORLOP__METHOD__REGISTRY_LOGIN, &q, &a, &answer, err);
}

static int prompt_for_credentials(const char *key, const char *user, bool from_stdin,
                                  struct registry_login *l) {
    static const char otherwise[] = "--username and --password-stdin";
    int r = 0;
    if (user)
        l->user = need(mem_strdup(user));
    else
        r = prompt_line("Username: ", false, otherwise, &l->user);
    if (!r && !*l->user) r = cli_fail(EXIT_USAGE, "a user name is required for %s", key);
    if (!r)
        r = from_stdin ? read_password_from_stdin(&l->secret)
                       : prompt_line("Password: ", true, otherwise, &l->secret);
    l->refresh = false;
    return r;
}

static int store_credentials(struct registry_auths *auths, const char *key,
                             const struct registry_login *l) {
    struct err err = {0};
    bool plain;
    const char *home = registry_auths_writable_file(auths)->path;
    if (registry_auths_store(auths, key, l, &plain, &err) < 0)
        return cli_fail(EXIT_FAILED, "%s", err.text);
    if (plain)
        fprintf(stderr,
                "orlop: the password is stored in %s, not encrypted; consider a credential helper "
                "(credsStore)\n",
                home);
    const char *used = registry_auths_source_path(auths, key);
    if (used && !str_eq(used, home))
        fprintf(stderr, "orlop: warning: %s has other credentials for %s, which take precedence\n",
                used, key);
    puts("Login Succeeded");
    return 0;
}

static int login(struct client *c, struct registry_auths *auths, const char *key, const char *user,
                 bool from_stdin) {
    struct registry_login l = {0};
    struct err err = {0};
    int r = 0;
    bool known = !user && !from_stdin && registry_auths_find(auths, key, &l, &err) == 0;
    if (known) {
        puts("Authenticating with existing credentials...");
        if (test_credentials(c, key, &l, &err) == 0) {
            puts("Login Succeeded");
            registry_login_fini(&l);
            return 0;
        }
        render_message("orlop: %s", err.text);
        registry_login_fini(&l);
    }
    r = prompt_for_credentials(key, user, from_stdin, &l);
    if (!r && (r = test_credentials(c, key, &l, &err)) < 0)
        r = cli_fail(EXIT_FAILED, "%s", err.text);
    if (!r) r = store_credentials(auths, key, &l);
    registry_login_fini(&l);
    return r;
}

static int run_login(struct cli *cli, int argc, char **argv) {
    const char *user = NULL, *authfile = NULL;
    bool from_stdin = false;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "authfile", "FILE", OPT_TEXT, &authfile,
         "store credentials in this file, as Podman does"},
        {'u', "username", "USER", OPT_TEXT, &user, "user name (default: prompt)"},
        {0, "password-stdin", NULL, OPT_FLAG, &from_stdin, "read the password from stdin"},
        {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    struct registry_auths auths = {0};
    auto_client struct client *c = NULL;
    struct err err = {0};
    auto_free char *key = registry_canonical_key(args.n ? args.operands[0] : "");
    if (from_stdin && !user) r = args_error(&usage, "--password-stdin needs --username");
    if (authfile) (void) setenv("REGISTRY_AUTH_FILE", authfile, 1);
    if (!r && registry_auths_open(&auths, &err) < 0) r = cli_fail(EXIT_FAILED, "%s", err.text);
    if (!r && !registry_auths_writable_file(&auths)->doc) /* fail before prompting for a password */
        r = cli_fail(EXIT_FAILED, "%s", registry_auths_writable_file(&auths)->flaw.text);
    if (!r) r = client_open(cli, &c);
    if (!r) r = login(c, &auths, key, user, from_stdin);
    registry_auths_close(&auths);
    return r;
}

/* Usage errors exit with 1, as in `docker login`. */
int cmd_login(struct cli *cli, int argc, char **argv) {
    int r = run_login(cli, argc, argv);
    return r == EXIT_USAGE ? EXIT_FAILED : r;
}
