// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/duration.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "sso.pb-c.h"

enum { FILE_MAX = 32 << 10 };

static const struct usage set_usage = {
    .line = "sso set [OPTIONS] ISSUER --client-id ID",
    .summary = "Set the OpenID Connect provider, and check that it responds. Register the\n"
               "dashboard's address there as the redirect URI, with its final slash.",
    .examples = "orlop sso set https://git.example.com --client-id orlop --client-secret-file -",
    .min = 1,
    .max = 1};
static const struct usage allow_usage = {
    .line = "sso allow [OPTIONS] CLAIM=VALUE --role ROLE",
    .summary =
        "Give a role to everyone whose claim has this value. A rule that is replaced by one\n"
        "with other rights ends all sign-ins, unless it only adds apps.",
    .examples = "orlop sso allow groups=acme:ops --role admin\n"
                "orlop sso allow groups=acme:dev --role developer --app staging --app prod",
    .min = 1,
    .max = 1};
static const struct usage rm_usage = {.line = "sso rm CLAIM=VALUE",
                                      .summary = "Remove a rule, and end all sign-ins.",
                                      .min = 1,
                                      .max = 1};
static const struct usage ls_usage = {.line = "sso ls [OPTIONS]", .summary = "List the rules."};
static const struct usage show_usage = {
    .line = "sso show", .summary = "Show the provider, and check that it responds."};
static const struct usage disable_usage = {
    .line = "sso disable", .summary = "Remove the provider and all rules, and end all sign-ins."};

static int send_change(struct cli *cli, Orlop__SsoChangeRequest *q) {
    auto_client struct client *c = NULL;
    int r = client_open(cli, &c);
    return r ? r : client_write(c, ORLOP__SSO_METHOD__SSO_CHANGE, q);
}

static int check_provider_responds(struct cli *cli, const char *outcome) {
    const Orlop__SignInStartRequest q = ORLOP__SIGN_IN_START_REQUEST__INIT;
    const Orlop__SignInStart *start;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    struct err err = {0};
    const int r = client_open(cli, &c);
    if (r || client_try(c, ORLOP__SSO_METHOD__SIGN_IN_START, &q, &a, &start, &err) == 0) return r;
    return cli_fail(EXIT_FAILED, "%s%s", outcome, err.text);
}

static int read_text_file(const char *path, char **ret) {
    struct err err = {0};
    const int r = text_read(path, FILE_MAX, TEXT_STRICT, ret, &err);
    return r < 0 ? cli_fail(EXIT_FAILED, "cannot read %s: %s", path, err.text) : 0;
}

static char *trim_secret(char *text) {
    text += strspn(text, " \t\r\n");
    for (size_t len = strlen(text); len && strchr(" \t\r\n", text[len - 1]);) text[--len] = '\0';
    return text;
}

static int sso_set(struct cli *cli, int argc, char **argv) {
    Orlop__SsoChangeRequest q = ORLOP__SSO_CHANGE_REQUEST__INIT;
    Orlop__SsoProvider p = ORLOP__SSO_PROVIDER__INIT;
    const char *secret_file = NULL, *ca_file = NULL;
    auto_strv struct strv scopes = {0};
    uint32_t seconds = 24 * 3600;
    const struct opt opts[] = {
        {0, "client-id", "ID", OPT_TEXT, &p.client_id, "as registered at the provider"},
        {0, "client-secret-file", "FILE", OPT_TEXT, &secret_file,
         "the client's secret, or - for stdin (default: a public client)"},
        {0, "ca", "FILE", OPT_TEXT, &ca_file,
         "the provider's CA certificate (default: the system's)"},
        {0, "scope", "SCOPE", OPT_LIST, &scopes,
         "request this scope (repeatable; default: profile, email and groups, if offered)"},
        {0, "max-age", "TIME", OPT_SECONDS, &seconds, "how long a sign-in lasts (default 24h)"},
        {0}};
    auto_args struct args args = {0};
    auto_free char *ca = NULL;
    char *secret = NULL;
    int r = args_parse(cli, &set_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (!*p.client_id || !seconds)
        return args_error(&set_usage, "--client-id is required, and --max-age must be positive");

    if (ca_file) r = read_text_file(ca_file, &ca);
    if (!r && secret_file) r = read_text_file(secret_file, &secret);
    if (ca) p.ca = ca;
    if (secret) p.client_secret = trim_secret(secret);
    if (!r && ((secret && !*p.client_secret) || (ca && !*ca)))
        r = cli_fail(EXIT_FAILED, "%s is empty", ca && !*ca ? ca_file : secret_file);
    p.issuer = args.operands[0];
    p.scopes = scopes.v;
    p.n_scopes = scopes.n;
    p.max_age_ms = (int64_t) seconds * 1000;
    q.provider = &p;
    if (!r) r = send_change(cli, &q);
    prompt_free_secret(secret);
    return r ? r : check_provider_responds(cli, "the provider is set, but ");
}

/* Splits TEXT in place. */
static int parse_condition(const struct usage *usage, const char *text, Orlop__SsoRule *ret) {
    char *sign = strchr(text, '=');
    if (!sign) return args_error(usage, "'%s' is not CLAIM=VALUE, such as groups=developers", text);
    *sign = '\0';
    ret->claim = text;
    ret->value = sign + 1;
    return 0;
}

static int sso_allow(struct cli *cli, int argc, char **argv) {
    Orlop__SsoChangeRequest q = ORLOP__SSO_CHANGE_REQUEST__INIT;
    Orlop__SsoRule rule = ORLOP__SSO_RULE__INIT;
    auto_strv struct strv apps = {0};
    const struct opt opts[] = {
        {0, "role", "ROLE", OPT_TEXT, &rule.role, "admin, developer or viewer"},
        {0, "app", "APP", OPT_LIST, &apps, "an app that the developer operates (repeatable)"},
        {0}};
    auto_args struct args args = {0};
    int r = args_parse(cli, &allow_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (!*rule.role) return args_error(&allow_usage, "--role is required");
    r = parse_condition(&allow_usage, args.operands[0], &rule);
    rule.apps = apps.v;
    rule.n_apps = apps.n;
    q.allow = &rule;
    return r ? r : send_change(cli, &q);
}

static int sso_rm(struct cli *cli, int argc, char **argv) {
    Orlop__SsoChangeRequest q = ORLOP__SSO_CHANGE_REQUEST__INIT;
    Orlop__SsoRule rule = ORLOP__SSO_RULE__INIT;
    auto_args struct args args = {0};
    int r = args_parse(cli, &rm_usage, (const struct opt[]){{0}}, false, argc, argv, &args);
    if (r) return args_exit(r);
    r = parse_condition(&rm_usage, args.operands[0], &rule);
    q.remove = &rule;
    return r ? r : send_change(cli, &q);
}

static int sso_disable(struct cli *cli, int argc, char **argv) {
    Orlop__SsoChangeRequest q = ORLOP__SSO_CHANGE_REQUEST__INIT;
    auto_args struct args args = {0};
    const int r =
        args_parse(cli, &disable_usage, (const struct opt[]){{0}}, false, argc, argv, &args);
    q.disable = true;
    return r ? args_exit(r) : send_change(cli, &q);
}

static int sso_ls(struct cli *cli, int argc, char **argv) {
    static const struct field fields[] = {{"Claim", "claim", NULL, COLUMN, NULL},
                                          {"Value", "value", NULL, COLUMN, NULL},
                                          {"Role", "role", NULL, COLUMN, NULL},
                                          {"Apps", "apps", rows_operated_apps, COLUMN, NULL},
                                          {0}};
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const struct list_command verb = {.usage = &ls_usage,
                                      .method = ORLOP__SSO_METHOD__SSO_SHOW,
                                      .request = &q.base,
                                      .fields = fields};
    return list_run(cli, &verb, argc, argv);
}

static int sso_show(struct cli *cli, int argc, char **argv) {
    const Orlop__Empty q = ORLOP__EMPTY__INIT;
    const Orlop__SsoSettings *m;
    char max_age[DURATION_TEXT_MAX];
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = args_parse(cli, &show_usage, (const struct opt[]){{0}}, false, argc, argv, &args);
    if (r) return args_exit(r);
    r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__SSO_METHOD__SSO_SHOW, &q, &a, &m);
    if (r) return r;
    if (!m->provider) {
        puts("Sign-in is disabled.");
        return EXIT_OK;
    }
    printf("Issuer:     %s\nClient ID:  %s\nMax age:    %s\nRules:      %zu\n",
           render_printable(m->provider->issuer), render_printable(m->provider->client_id),
           duration_text(m->provider->max_age_ms, max_age), m->n_rules);
    fflush(stdout);
    return check_provider_responds(cli, "");
}

static const struct cli_command verbs[] = {{"set", "set the provider", sso_set},
                                           {"show", "show the provider", sso_show},
                                           {"allow", "give a role to a group or person", sso_allow},
                                           {"ls", "list the rules", sso_ls},
                                           {"rm", "remove a rule", sso_rm},
                                           {"disable", "disable sign-in", sso_disable},
                                           {0}};

int cmd_sso(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
