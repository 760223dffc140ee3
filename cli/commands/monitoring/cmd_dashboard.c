// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>
#include <unistd.h>

#include "cli/client/dashboard.h"
#include "cli/core/args.h"

static const struct usage usage = {
    .line = "dashboard [OPTIONS]",
    .summary = "Print a single-use login link for the dashboard, valid for an hour. With\n"
               "--tenant, the session is restricted to that tenant. With an SSH context and a\n"
               "terminal, it also opens a tunnel, which lasts until Ctrl-C.",
    .examples = "orlop dashboard\n"
                "orlop dashboard --role viewer"};

int cmd_dashboard(struct cli *cli, int argc, char **argv) {
    struct token_options wish = {
        .role = "admin", .ttl_ms = DASHBOARD_LINK_MS, .kind = ORLOP__TOKEN_KIND__TOKEN_LINK};
    struct dashboard d;
    auto_args struct args args = {0};
    auto_strv struct strv apps = {0};
    bool tunnel = isatty(STDOUT_FILENO);
    const struct opt opts[] = {
        {0, "role", "ROLE", OPT_TEXT, &wish.role, "admin, developer or viewer (default: your own)"},
        {0, "app", "APP", OPT_LIST, &apps, "an app that the developer operates (repeatable)"},
        {0, "user", "NAME", OPT_TEXT, &wish.user, "the session's owner (default: you)"},
        {0, "tunnel", NULL, OPT_FLAG, &tunnel, "open the SSH tunnel without a terminal too"},
        {0, "no-tunnel", NULL, OPT_CLEAR, &tunnel, "only print the link"},
        {0}};
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (cli->tenant && !*cli->tenant) return args_error(&usage, "--tenant needs a name");
    wish.apps = apps;
    r = dashboard_get_url_and_token(cli, &wish, &d);
    if (r) return r;
    if (tunnel && *d.ssh_url) return dashboard_run_tunnel(&d);
    printf("%s/#login=%s\n", d.url, d.token);
    if (d.elsewhere)
        fputs("This address is local to the scheduler: use 'ssh -L', or 'orlop route set "
              "--api-host HOST'.\n",
              stderr);
    return EXIT_OK;
}
