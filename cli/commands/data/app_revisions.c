// SPDX-License-Identifier: Apache-2.0
#include "app_revisions.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/dry_run.h"
#include "cli/client/open.h"
#include "cli/client/stored_variables.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/images/image_pull.h"
#include "cli/operations/up/app_changes.h"
#include "cli/operations/up/deploy.h"
#include "cli/operations/up/rollback.h"
#include "cli/output/render.h"
#include "history.pb-c.h"
#include "proto/base/mem.h"
#include "proto/codec/arena.h"
#include "proto/model/revision.h"

static const struct usage rollback_usage = {
    .line = "app rollback [OPTIONS] [APP] [SERVICE...]",
    .may_harm = true,
    .summary = "Roll back to an older revision and wait until it runs. Without --to, the target\n"
               "is the revision that served before a failed update, or else the newest one that\n"
               "did not fail, was not rolled back, and differs in more than replica counts.\n"
               "With SERVICEs, roll back only those. This restores the Compose file and images.\n"
               "Variables, secrets, route restrictions and databases stay as they are, and no\n"
               "migration runs. Volume data is unchanged; 'orlop restore' brings back data.",
    .examples = "orlop app rollback shop\n"
                "orlop app rollback shop api --to 3",
    .max = -1,
    .dry_run = true};

struct rollback_options {
    uint32_t to, timeout_s;
    bool code_only, all, dry_run, detach;
};

int app_is_current_service(struct cli *cli, struct client *c, const char *service, struct arena *a,
                           bool *ret) {
    struct compose_project *p = NULL;
    const int failure = cli->project.name ? 0 : stored_variables_load_if_valid(cli, &c, &p);
    if (failure) return failure;

    const char *name = p ? compose_name(p) : cli->project.name;
    char *own = name ? need(arena_strdup(a, name)) : NULL;
    compose_project_free(p);
    const Orlop__App *here = NULL;
    const int r = own ? app_changes_fetch_revision(c, own, 0, a, &here) : 0;
    *ret = here && revisions_find_service(here, service);
    return r;
}

int app_is_first_operand(struct cli *cli, struct client *c, const struct args *names,
                         struct arena *a, bool *ret) {
    const Orlop__App *app = NULL;
    bool is_service = false;
    int r = names->n ? app_changes_fetch_revision(c, names->operands[0], 0, a, &app) : 0;
    if (app) r = app_is_current_service(cli, c, names->operands[0], a, &is_service);
    *ret = app && !is_service;
    return !r && *ret ? project_check_operand(cli, names->operands[0]) : r;
}

static int fetch_plan(struct client *c, struct rollback_client *x) {
    while (rollback_next_request(x)) {
        const bool asks_registry = x->method == ORLOP__METHOD__IMAGE_RESOLVE && x->image.ask;
        struct registry_auths auths;
        struct err ignored = {0};
        if (asks_registry && registry_auths_open(&auths, &ignored) == 0) {
            x->image.login = image_find_registry_login(&auths, x->image.name, x->arena);
            registry_auths_close(&auths);
        }

        const int r =
            client_try_untyped(c, x->method, x->message, x->arena, &x->response, &x->error);
        x->error.code = r;
        if (r < 0 && cli_exit_of(r) == EXIT_INTERRUPTED) return EXIT_INTERRUPTED;
        if (r < 0 && r != -ENOENT && asks_registry)
            render_message("orlop: warning: no available node has %s, and its pull may fail: %s",
                           x->image.name, x->error.text);
    }
    return x->error.code ? cli_fail(cli_exit_of(x->error.code), "%s", x->error.text) : 0;
}

static int await_rollout(struct client *c, const struct rollback_client *x, uint64_t revision,
                         uint32_t timeout_s) {
    const struct strv named = {.v = x->request.services, .n = x->request.n_services};
    auto_strv struct strv awaited = {0};
    for (size_t i = 0; i < x->plan->n_services; i++)
        ensure(strv_add(&awaited, x->plan->services[i]) == 0);
    const int r = app_changes_list_pending_services(c, x->request.app, &named, &awaited);
    if (r) return r;

    return deploy_follow(c, &(struct deploy){.app = x->request.app,
                                             .only = awaited.v,
                                             .n_only = awaited.n,
                                             .timeout_s = timeout_s,
                                             .updates = true,
                                             .revision = revision});
}

static int roll_back(struct client *c, const Orlop__AppRollbackRequest *request,
                     const struct rollback_options *how, struct arena *a) {
    struct rollback_client x = {.request = *request, .arena = a};
    int r = fetch_plan(c, &x);
    if (r) return r;

    const char *part = request->code_only ? "the code of " : "";
    Orlop__RequestId id;
    client_request_id(c, &id);
    if (how->dry_run) {
        const Orlop__DryRunRequest dry = rollback_make_dry_run(&x, &id);
        dry_run_print("App", request->app, "Rolled back to %srevision %" PRIu64, part, x.plan->to);
        return dry_run_preview(c, &dry);
    }

    rollback_make_write(&x, &id);
    r = client_call_untyped(c, x.method, x.message, a, &x.response);
    if (r) return r;

    const Orlop__AppApplyAnswer *done = x.response;
    fprintf(stderr, "%s: revision %" PRIu64 " %s %srevision %" PRIu64 "\n", request->app,
            done->revision, done->changed ? "restores" : "already matches", part, x.plan->to);
    return how->detach ? 0 : await_rollout(c, &x, done->revision, how->timeout_s);
}

static int to_revision(struct cli *cli, const struct args *args,
                       const struct rollback_options *how) {
    auto_free char *project = NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    bool names_app = false;
    int r = client_open(cli, &c);
    if (!r) r = app_is_first_operand(cli, c, args, &a, &names_app);
    if (!r && !names_app) r = project_app(cli, args->n > 0, &project);
    if (r) return r;
    names_app |= !project; /* without a current app, an operand cannot be a service */

    Orlop__AppRollbackRequest q = ORLOP__APP_ROLLBACK_REQUEST__INIT;
    q.app = names_app ? args->operands[0] : project;
    q.services = names_app ? args->operands + 1 : args->operands;
    q.n_services = (size_t) args->n - names_app;
    q.to = how->to;
    q.code_only = how->code_only;
    q.all = how->all;
    return roll_back(c, &q, how, &a);
}

int app_rollback(struct cli *cli, int argc, char **argv) {
    struct rollback_options how = {0};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {0, "to", "REVISION", OPT_NUMBER, &how.to,
         "revision to roll back to; 0 means the previous release"},
        {0, "code-only", NULL, OPT_FLAG, &how.code_only,
         "roll back only images, commands and configs"},
        {0, "all", NULL, OPT_FLAG, &how.all,
         "also secrets, variables, restrictions and databases; run old migrations"},
        {'d', "detach", NULL, OPT_FLAG, &how.detach, "return once the change is stored"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &how.timeout_s, "maximum time to wait"},
        {0},
    };
    int r = args_parse(cli, &rollback_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (how.all && how.code_only)
        return args_error(&rollback_usage, "--all and --code-only are mutually exclusive");
    how.dry_run = cli->dry_run;
    return to_revision(cli, &args, &how);
}
