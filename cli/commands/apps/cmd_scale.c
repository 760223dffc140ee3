// SPDX-License-Identifier: Apache-2.0
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/dry_run.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/operations/up/deploy.h"
#include "proto/base/mem.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "scale [OPTIONS] SERVICE=NUM...",
    .may_harm = true,
    .summary = "Set the replica count of services, and wait until they are ready. The count stays\n"
               "until a Compose file that names one is deployed.",
    .examples = "orlop scale web=4 api=2",
    .min = 1,
    .max = -1,
};

static int parse_target(const char *text, Orlop__ScaleTo *to, struct arena *a) {
    const char *eq = strchr(text, '=');
    orlop__scale_to__init(to);
    if (!eq || eq == text || str_to_u32(eq + 1, UINT32_MAX, &to->replicas) < 0)
        return args_error(&usage, "'%s' is not SERVICE=NUMBER", text);
    to->service = need(arena_strdup(a, text));
    str_writable(to->service)[eq - text] = 0;
    return 0;
}

static int scale(struct client *c, bool dry_run, char *app, Orlop__ScaleTo **targets, size_t n,
                 struct arena *a) {
    Orlop__AppScaleRequest q = ORLOP__APP_SCALE_REQUEST__INIT;
    Orlop__RequestId id;
    client_request_id(c, &id);
    q.request = &id;
    q.app = app;
    q.services = targets;
    q.n_services = n;
    if (dry_run) {
        Orlop__DryRunRequest dry = ORLOP__DRY_RUN_REQUEST__INIT;
        dry.scale = &q;
        return dry_run_preview(c, &dry);
    }
    Orlop__WriteAnswer *answer;
    return client_call(c, ORLOP__METHOD__APP_SCALE, &q, a, &answer);
}

int cmd_scale(struct cli *cli, int argc, char **argv) {
    bool detach = false, wait = false, no_deps;
    uint32_t timeout_s = 0;
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'d', "detach", NULL, OPT_FLAG, &detach, "return once the change is stored"},
        {0, "wait", NULL, OPT_FLAG, &wait, "wait until ready (default; overrides -d)"},
        {0, "no-deps", NULL, OPT_FLAG, &no_deps, NULL}, /* always so: they are left as they are */
        {0, "wait-timeout", "TIME", OPT_SECONDS, &timeout_s, "maximum time to wait"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    size_t n = (size_t) args.n;
    Orlop__ScaleTo **targets = need(arena_alloc(&a, n * sizeof *targets));
    const char **names = need(arena_alloc(&a, n * sizeof *names));
    uint32_t *replicas = need(arena_alloc(&a, n * sizeof *replicas));
    for (size_t i = 0; i < n && !r; i++) {
        targets[i] = need(arena_alloc(&a, sizeof **targets));
        r = parse_target(args.operands[i], targets[i], &a);
        names[i] = targets[i]->service;
        replicas[i] = targets[i]->replicas;
    }
    auto_free char *app = NULL;
    auto_client struct client *c = NULL;
    if (!r) r = project_app(cli, false, &app);
    if (!r) r = client_open(cli, &c);
    if (!r) r = scale(c, cli->dry_run, app, targets, n, &a);
    if (!r && !cli->dry_run && (wait || !detach))
        r = deploy_follow(c, &(struct deploy){.app = app,
                                              .only = names,
                                              .n_only = n,
                                              .replicas = replicas,
                                              .timeout_s = timeout_s});
    return r;
}
