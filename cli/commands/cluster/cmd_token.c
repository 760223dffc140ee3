// SPDX-License-Identifier: Apache-2.0
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/context.h"
#include "cli/client/dashboard.h"
#include "cli/client/enroll.h"
#include "cli/client/open.h"
#include "cli/client/token_create.h"
#include "cli/commands/subcommand.h"
#include "cli/core/args.h"
#include "cli/core/duration.h"
#include "cli/core/local_node.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/identity/token.h"

static const struct usage create_usage = {
    .line = "token create [OPTIONS]",
    .summary =
        "Create a token, which is shown only once. Node and scheduler tokens are for\n"
        "'orlop join'. Admin, developer and viewer tokens are for 'orlop context create',\n"
        "or with --api for the HTTP API. --tenant restricts a token to one tenant, and --app\n"
        "without a role to deploying one app.",
    .examples = "orlop token create --role scheduler\n"
                "orlop token create --tenant acme --role viewer\n"
                "orlop token create --api --role admin --ttl 90d\n"
                "orlop token create --role admin --user alice\n"
                "orlop token create --role developer --app staging --app prod --user bob\n"
                "orlop token create --app shop --user ci"};
static const struct usage ls_usage = {.line = "token ls [OPTIONS]",
                                      .summary = "List tokens, without their secrets."};
static const struct usage rm_usage = {
    .line = "token rm ID...",
    .summary = "Revoke tokens. Members that have already joined keep their access.",
    .min = 1,
    .max = -1};

/* --- create ---------------------------------------------------------------------------------- */

/* The nodes of `dev --nodes` are reachable only through this host's loopback. */
static const char *host_for_join_command(const struct cli *cli, const Orlop__Cluster *cluster,
                                         char buf[static ADDRESS_MAX]) {
    char context[CONTEXT_NAME_MAX];
    if (!context_current(cli, context) && local_node_is_dev_cluster(&cli->paths))
        return "127.0.0.1";
    return cluster->n_members ? address_without_default_port(cluster->members[0]->address, buf)
                              : "HOST";
}

/* Goes to stderr, so that scripts get only the token on stdout. */
static void print_usage_hint(const struct cli *cli, const Orlop__Cluster *cluster,
                             const struct token_options *options, const char *token) {
    char buf[ADDRESS_MAX], left[DURATION_TEXT_MAX];
    const char *role = options->role;
    const char *host = host_for_join_command(cli, cluster, buf), *tenant = cli->tenant;
    if (!tenant) tenant = getenv("ORLOP_TENANT");
    if (str_eq(role, "admin") || str_eq(role, "viewer") || str_eq(role, "developer") ||
        options->app)
        fprintf(stderr,
                "Use it with:\n\n    orlop context create %s --host %s " TOKEN_BY_STDIN "\n",
                str_empty(tenant) ? "cluster" : tenant, host, token);
    else
        fprintf(stderr, "Use it on the new machine with:\n\n    orlop join %s " TOKEN_BY_STDIN "\n",
                host, token);
    fprintf(stderr, "It is valid for %s.\n", duration_text(options->ttl_ms, left));
}

static int create_join_token(struct cli *cli, const struct token_options *options) {
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    char text[TOKEN_TEXT_MAX];
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    Orlop__Cluster *cluster;
    int r = client_open(cli, &c);
    if (!r) r = client_call(c, ORLOP__METHOD__CLUSTER_SHOW, &q, &a, &cluster);
    if (!r) r = client_create_token(c, cluster, options, text);
    if (!r) {
        puts(text);
        fflush(stdout);
        print_usage_hint(cli, cluster, options, text);
    }
    return r;
}

static int create_api_token(struct cli *cli, struct token_options *options) {
    char left[DURATION_TEXT_MAX];
    struct dashboard d;
    options->kind = ORLOP__TOKEN_KIND__TOKEN_API;
    int r = dashboard_get_url_and_token(cli, options, &d);
    if (r) return r;
    puts(d.token);
    fflush(stdout);
    fprintf(stderr,
            "Use it%s with:\n\n    curl -H \"Authorization: Bearer $TOKEN\" %s/api/v1/%s\nIt "
            "is valid for %s.\n",
            d.elsewhere ? " on the scheduler's machine" : "", d.url,
            str_eq(options->role, "sandboxes") ? "sandbox-list" : "app-list",
            duration_text(options->ttl_ms, left));
    return EXIT_OK;
}

static int token_create(struct cli *cli, int argc, char **argv) {
    struct token_options options = {.uses = 1};
    const char *ttl = "24h";
    int64_t ns;
    bool api = false, builds = false;
    Orlop__BuildPermission build = ORLOP__BUILD_PERMISSION__INIT;
    auto_strv struct strv base_images = {0}, apps = {0};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "role", "ROLE", OPT_TEXT, &options.role,
         "node (default), scheduler, admin, developer or viewer; with --tenant: admin (default) or "
         "viewer"},
        {0, "ttl", "TIME", OPT_TEXT, &ttl, "lifetime (default 24h)"},
        {0, "uses", "N", OPT_NUMBER, &options.uses,
         "maximum number of uses (default 1; 0 is unlimited)"},
        {0, "user", "NAME", OPT_TEXT, &options.user,
         "its owner (default: you; for a join token, the name that the context chooses)"},
        {0, "app", "APP", OPT_LIST, &apps,
         "a deploy token for this app; or an app that the developer operates (repeatable)"},
        {0, "build", NULL, OPT_FLAG, &builds, "let the deploy token build images, without root"},
        {0, "base-image", "NAME", OPT_LIST, &base_images,
         "a built or imported image that its builds may use (repeatable)"},
        {0, "api", NULL, OPT_FLAG, &api,
         "for the HTTP API; its role is viewer (default), admin, developer or sandboxes"},
        {0}};
    int r = args_parse(cli, &create_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    const bool develops = options.role && str_eq(options.role, "developer");
    if (develops)
        options.apps = apps;
    else if (apps.n)
        options.app = apps.v[apps.n - 1];
    builds |= develops && base_images.n;
    if (cli->tenant && !*cli->tenant) return args_error(&create_usage, "--tenant needs a name");
    if (api && options.uses != 1) return args_error(&create_usage, "--uses conflicts with --api");
    if ((options.user && !*options.user) || (options.app && !*options.app))
        return args_error(&create_usage, "--user and --app need a name");
    if (options.app && options.role && !str_eq(options.role, "deployer"))
        return args_error(&create_usage, "--app conflicts with --role, unless that is developer");
    if (builds && !develops && (!options.app || api))
        return args_error(&create_usage, "--build needs --app, and conflicts with --api");
    if (base_images.n && !builds) return args_error(&create_usage, "--base-image needs --build");
    build.base_images = base_images.v, build.n_base_images = base_images.n;
    if (builds) options.build = &build;
    if (options.app) options.role = "deployer";
    if (options.user && !options.role && !api && !cli->tenant && str_empty(getenv("ORLOP_TENANT")))
        return args_error(&create_usage,
                          "--user needs --role admin, developer or viewer, or --app");
    if (api && !options.role) options.role = "viewer";
    if (!options.role)
        options.role = cli->tenant || !str_empty(getenv("ORLOP_TENANT")) ? "admin" : "node";
    if (duration_parse(ttl, &ns) < 0)
        return args_error(&create_usage, "--ttl: invalid duration '%s' (examples: 30m, 24h, 7d)",
                          ttl);
    options.ttl_ms = ns / 1000000;
    return api ? create_api_token(cli, &options) : create_join_token(cli, &options);
}

/* --- ls, rm ---------------------------------------------------------------------------------- */

static json_int_t row_integer(const struct field_of *of, const char *key) {
    return json_integer_value(json_object_get(of->row, key));
}

static json_t *role(json_t *value, const struct field_of *of) {
    const char *tenant = json_string_value(json_object_get(of->row, "tenant"));
    json_auto_t *apps = rows_operated_apps(NULL, of);
    if (str_empty(tenant)) tenant = json_string_value(apps);
    const bool builds = json_is_object(json_object_get(of->row, "build"));
    return need(json_sprintf("%s%s%s%s", json_string_value(value), str_empty(tenant) ? "" : " ",
                             tenant ? tenant : "", builds ? ", builds" : ""));
}

static json_t *format_use_count(json_t *value, const struct field_of *of) {
    long long n = json_integer_value(value), uses = row_integer(of, "uses");
    const char *kind = json_string_value(json_object_get(of->row, "kind"));
    if (str_starts(kind, "token_") && !str_eq(kind, "token_join")) /* uses are not counted */
        return need(json_sprintf("as %s", str_eq(kind, "token_api") ? "API token"
                                                                    : kind + strlen("token_")));
    return need(uses ? json_sprintf("%lld of %lld", n, uses) : json_sprintf("%lld", n));
}

static json_t *format_remaining_validity(json_t *value, const struct field_of *of) {
    char buf[DURATION_TEXT_MAX];
    int64_t left = json_integer_value(value) - clock_unix_ms();
    bool used_up = row_integer(of, "uses") && row_integer(of, "used") >= row_integer(of, "uses");
    bool is_void = json_is_true(json_object_get(of->row, "of_older_ca"));
    return need(json_string(is_void     ? "revoked by ca rotate"
                            : used_up   ? "used up"
                            : left <= 0 ? "expired"
                                        : duration_text(left, buf)));
}

static json_t *format_owner(json_t *value, const struct field_of *) {
    return json_string_length(value) ? json_incref(value) : need(json_string("(no owner)"));
}

static const struct field fields[] = {
    {"ID", "id", NULL, COLUMN, NULL},
    {"Role", "role", role, COLUMN, NULL},
    {"Tenant", "tenant", NULL, COLUMN_NONE, NULL},
    {"Used", "used", format_use_count, COLUMN, NULL},
    {"ValidFor", "until_unix_ms", format_remaining_validity, COLUMN, NULL},
    {"CreatedAt", "created_unix_ms", rows_age, COLUMN, "CREATED"},
    {"User", "user", format_owner, COLUMN, NULL},
    {0}};

static int token_ls(struct cli *cli, int argc, char **argv) {
    Orlop__Empty q = ORLOP__EMPTY__INIT;
    const struct list_command verb = {
        .usage = &ls_usage,
        .method = ORLOP__METHOD__TOKEN_LIST,
        .request = &q.base,
        .fields = fields,
        .key = "ID",
    };
    return list_run(cli, &verb, argc, argv);
}

static int token_rm(struct cli *cli, int argc, char **argv) {
    Orlop__TokenRemoveRequest q = ORLOP__TOKEN_REMOVE_REQUEST__INIT;
    struct remove_command rm = {ORLOP__METHOD__TOKEN_REMOVE, &q.base, &q.id};
    return remove_run(cli, &rm_usage, &rm, argc, argv);
}

static const struct cli_command verbs[] = {{"create", "create a token", token_create},
                                           {"ls", "list tokens", token_ls},
                                           {"rm", "remove tokens", token_rm},
                                           {0}};

int cmd_token(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
