// SPDX-License-Identifier: Apache-2.0
#include "snapshot_verify.h"

#include <stdio.h>

#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "snapshot_api.pb-c.h"

static const struct usage snapshot_verify_usage = {
    .line = "snapshot verify [OPTIONS] [SNAPSHOT]",
    .summary = "Restore a snapshot into a clone without egress, ports or routes, wait for its\n"
               "health checks, and remove it. The default is the current app's newest snapshot.",
    .max = 1};
static const struct usage backup_verify_usage = {
    .line = "backup verify [OPTIONS] [APP]",
    .summary = "Restore an app from the newest backup into a clone without egress, ports or\n"
               "routes, wait for its health checks, and remove it.",
    .max = 1};

static void print_services(const char **names, size_t n, const char *result) {
    for (size_t i = 0; i < n; i++) printf("%s: %s\n", render_printable(names[i]), result);
}

static int run_verify(struct cli *cli, const struct usage *usage, int argc, char **argv) {
    Orlop__SnapVerifyRequest q = ORLOP__SNAP_VERIFY_REQUEST__INIT;
    auto_args struct args args = {0};
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const Orlop__SnapVerifyAnswer *m;
    const struct opt opts[] = {{0, "wait-timeout", "TIME", OPT_SECONDS, &q.timeout_s,
                                "maximum time for the health checks (default 600)"},
                               {0}};
    int r = args_parse(cli, usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (args.n && !*args.operands[0]) return args_error(usage, "a name must not be empty");
    q.backup = usage == &backup_verify_usage;
    if (args.n)
        *(q.backup ? &q.app : &q.snapshot) = args.operands[0];
    else if ((r = project_app(cli, false, &app)) == 0)
        q.app = app;
    if (!r) r = client_open(cli, &c);
    if (!r && q.backup)
        render_message("%s: downloading its backup, and testing it in a clone", q.app);
    if (!r) r = client_call(c, ORLOP__SNAPSHOT_METHOD__SNAPSHOT_VERIFY, &q, &a, &m);
    if (r) return r;
    print_services(m->healthy, m->n_healthy, "healthy");
    print_services(m->unchecked, m->n_unchecked, "started; it has no health check");
    print_services(m->skipped, m->n_skipped, "not tested");
    printf("%s: verified\n", q.backup ? q.app : render_printable(m->snapshot));
    return 0;
}

int snapshot_verify(struct cli *cli, int argc, char **argv) {
    return run_verify(cli, &snapshot_verify_usage, argc, argv);
}

int backup_verify(struct cli *cli, int argc, char **argv) {
    return run_verify(cli, &backup_verify_usage, argc, argv);
}
