// SPDX-License-Identifier: Apache-2.0
/* orlop up: converts the Compose file to a manifest, pins its images, applies it and waits until it is ready. */
#include "cmd_up.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/stored_variables.h"
#include "cli/compose/pre_start.h"
#include "cli/core/consent.h"
#include "cli/core/git_tracked.h"
#include "cli/core/mode.h"
#include "cli/core/project.h"
#include "cli/operations/up/lifecycle.h"
#include "cli/operations/up/tenant_problems.h"
#include "cli/operations/up/up.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/validate/check.h"

static const struct opt others[] = {
    {0, "menu", NULL, OPT_FLAG, &(bool){0}, NULL},  /* keys for it: there are none */
    {'y', "yes", NULL, OPT_FLAG, &(bool){0}, NULL}, /* it names nothing to accept */
    {0},
};

static const struct usage usage = {
    .dry_run = true,
    .line = "up [OPTIONS] [SERVICE...]",
    .may_harm = true,
    .summary = "Deploy a Compose file. Changed services are updated, failed ones are retried,\n"
               "and the rest are left alone. Waits until every service is ready, or reports why\n"
               "one is not. Ctrl-C stops waiting; the deployment continues.\n"
               "Naming a service enables its profiles. A recreated container loses any files\n"
               "outside volumes.",
    .examples = "orlop up              # ./compose.yaml\n"
                "orlop up --dry-run    # only show the plan\n"
                "orlop up --build web  # one service, with a new image\n"
                "orlop up -f compose.yaml -f prod.yaml -p shop",
    .max = -1,
    .others = others,
};

static int apply_scale(const struct strv *scale, Orlop__App *app) {
    for (size_t i = 0; i < scale->n; i++) {
        const char *text = scale->v[i], *eq = strchr(text, '=');
        uint32_t n;
        if (!eq || str_to_u32(eq + 1, UINT32_MAX, &n) < 0)
            return args_error(&usage, "--scale: '%s' is not SERVICE=NUMBER", text);
        Orlop__Service *s = up_find_service(app, text, (size_t) (eq - text));
        if (!s)
            return cli_fail(EXIT_NOT_FOUND, "no such service '%.*s' to start", (int) (eq - text),
                            text);
        struct err err;
        if (check_manual_scaling_allowed(s, &err) < 0)
            return cli_fail(EXIT_USAGE, "--scale: %s", err.text);
        s->replicas = n;
    }
    return 0;
}

/* Leave in the project the services named and what they depend on: whatever is wrong with the others,
 * they stay as they are. RET: those that are started. */
static int select_services(const struct args *args, bool no_deps, struct compose_project *p,
                           struct strv *ret) {
    const char *missing;
    if (!args->n) return 0;
    int r = compose_select(p, args->operands, (size_t) args->n, &missing);
    if (r == -ENOENT) return cli_fail(EXIT_NOT_FOUND, "no such service '%s'", missing);
    if (r < 0) return cli_fail(EXIT_MANIFEST, "cannot select services: %s", err_text(r));
    if (!no_deps) return compose_services(p, ret) < 0 ? cli_fail(EXIT_FAILED, "out of memory") : 0;
    for (int i = 0; i < args->n; i++)
        if (!strv_has(ret, args->operands[i])) ensure(strv_add(ret, args->operands[i]) == 0);
    return 0;
}

static int provide_images(struct cli *cli, struct client *c, struct up *up,
                          struct compose_project *p, const struct strv *only, Orlop__App *app,
                          struct arena *a) {
    up->images.cli = cli;
    up->images.dry_run = cli->dry_run;
    up->images.client = c;
    up->images.project = p;
    up->images.only = only;
    return app_images_pull_or_build(&up->images, app, a);
}

/* Closes C. */
static int deploy_app(struct cli *cli, struct client *c, struct up *up, const struct args *args,
                      struct compose_project *p, struct arena *a) {
    Orlop__App *app = NULL;
    auto_strv struct strv only = {0}, keep = {0}, uncertain = {0};
    int64_t begin = clock_unix_ns();
    int r = select_services(args, up->no_deps, p, &only);
    if (!r && compose_to_manifest(p, a, &app) < 0) r = EXIT_MANIFEST;
    compose_print_issues(p, stderr); /* warnings, too; those of the load have been printed */
    if (!r) ensure(pre_start_add_to_selection(app, &only) == 0);
    if (!r) r = apply_scale(&up->scale, app);
    if (!r) r = up_check_attach_options(up, app, &only);
    ensure(compose_inactive(p, &keep) == 0);
    up->images.uncertain = &uncertain;
    if (!r) r = provide_images(cli, c, up, p, &only, app, a);
    if (!r) r = up_write(c, up, args, app, &only, &keep, a);
    up->images.uncertain = NULL;
    if (r && up->images.client && r != EXIT_INTERRUPTED && r != EXIT_NOT_RUNNING)
        tenant_problems_print(&up->images, app);
    if (!r && !cli->dry_run) r = up_follow(cli, c, up, p, args, app, &only, begin);
    client_close(c);
    if (!r && up->follow && !cli->dry_run) {
        up_watch_signal_start(&up->watcher);
        r = up_follow_logs(cli, p, app, &only, begin);
    }
    return r;
}

/* What the options mean together; for who called us. */
static int settle(const struct cli *cli, struct up *up) {
    bool ends = up->any_exit || up->any_failure || up->attached.code_from;
    bool attaches = ends || up->attach.n || up->no_attach.n || up->attach_deps;
    if (up->detach && (attaches || up->follow))
        return args_error(&usage, "--detach and %s are mutually exclusive",
                          up->follow ? "--follow" : "options that attach to containers");
    if (up->wait && attaches)
        return args_error(&usage,
                          "--wait and options that attach to containers are mutually exclusive");
    if (up->any_exit && up->any_failure)
        return args_error(
            &usage,
            "--abort-on-container-exit and --abort-on-container-failure are mutually exclusive");
    if (up->recreate_deps && up->no_recreate)
        return args_error(&usage,
                          "--always-recreate-deps and --no-recreate are mutually exclusive");
    if (up->force_recreate && up->no_recreate)
        return args_error(&usage, "--force-recreate and --no-recreate are mutually exclusive");
    if (up->watch && (up->detach || up->creates))
        return args_error(&usage, "--watch conflicts with --detach and --no-start");
    if (up->creates && (attaches || up->wait || up->follow))
        return args_error(&usage, "--no-start conflicts with options that wait, follow or attach");
    if (lifecycle_parse_timeout(&usage, up->attached.timeout, &up->timeout_ms)) return EXIT_USAGE;
    if (up->creates) up->detach = true;
    if (up->remove_orphans) consent_allow_kind(CONSEQUENCE_OTHER_PROJECT);
    if (!mode_of(cli)->by_file) up->remove_orphans = true;
    up->any_exit |= up->attached.code_from != NULL;
    up->attaches = attaches || (mode_of(cli)->attaches && !up->detach && !up->wait && !up->follow);
    if (up->wait) up->detach = false;
    up->starts = mode_of(cli)->attaches && up->detach && !up->creates;
    return 0;
}

int up_deploy_preview(struct cli *cli, const char *app, bool builds, uint32_t timeout_s) {
    struct up up = {.usage = &usage,
                    .wait = true,
                    .timeout_s = timeout_s,
                    .for_preview = true,
                    .images = {.build = builds, .no_build = !builds}};
    const char *original = cli->project.name;
    struct compose_project *p = NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    cli->project.name = app;
    int r = settle(cli, &up);
    if (!r)
        r = stored_variables_load_project(
            cli, &(struct compose_options){.is_tracked = git_is_tracked}, &c, &p);
    if (!r) r = deploy_app(cli, steal_ptr(&c), &up, &(struct args){0}, p, &a);
    cli->project.name = original;
    compose_project_free(p);
    strv_fini(&up.affected);
    return r;
}

int cmd_up(struct cli *cli, int argc, char **argv) {
    struct up up = {.usage = &usage};
    struct compose_options extra = {0};
    auto_args struct args args = {0};
    const struct opt opts[] = {
        {'d', "detach", NULL, OPT_FLAG, &up.detach, "return once the change is stored"},
        {0, "wait", NULL, OPT_FLAG, &up.wait, "wait until ready (default; overrides -d)"},
        {0, "follow", NULL, OPT_FLAG, &up.follow, "then follow the logs until Ctrl-C"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &up.timeout_s, "maximum time to wait"},
        {0, "scale", "SERVICE=NUM", OPT_LIST, &up.scale,
         "set a service's replica count (repeatable)"},
        {0, "build", NULL, OPT_FLAG, &up.images.build, "rebuild images even if they exist"},
        {0, "no-build", NULL, OPT_FLAG, &up.images.no_build,
         "do not build images, even if they are missing"},
        {0, "pull", "POLICY", OPT_TEXT, &up.images.pull,
         "always, missing or never; overrides pull_policy"},
        {0, "quiet-pull", NULL, OPT_FLAG, &up.images.quiet, "do not show pull progress"},
        {0, "quiet-build", NULL, OPT_FLAG, &up.images.quiet, "same as --quiet-pull"},
        {0, "no-deps", NULL, OPT_FLAG, &up.no_deps,
         "do not deploy the dependencies of the named services"},
        {0, "force-recreate", NULL, OPT_FLAG, &up.force_recreate,
         "recreate containers even if unchanged"},
        {0, "no-start", NULL, OPT_FLAG, &up.creates,
         "create containers without starting them; changed ones are stopped"},
        {0, "always-recreate-deps", NULL, OPT_FLAG, &up.recreate_deps,
         "also recreate the dependencies of the named services"},
        {0, "no-recreate", NULL, OPT_FLAG, &up.no_recreate,
         "do not recreate containers, even if the file has changed"},
        {0, "abort-on-container-exit", NULL, OPT_FLAG, &up.any_exit,
         "follow the logs, and stop all containers when one exits"},
        {0, "abort-on-container-failure", NULL, OPT_FLAG, &up.any_failure,
         "stop all containers when one exits with an error"},
        {0, "exit-code-from", "SERVICE", OPT_TEXT, &up.attached.code_from,
         "as --abort-on-container-exit, and exit with the code of SERVICE"},
        {0, "attach", "SERVICE", OPT_LIST, &up.attach,
         "follow the logs of SERVICE until all exit; Ctrl-C stops them (repeatable)"},
        {0, "no-attach", "SERVICE", OPT_LIST, &up.no_attach,
         "like --attach, for all services except SERVICE"},
        {0, "attach-dependencies", NULL, OPT_FLAG, &up.attach_deps,
         "also follow the logs of dependencies"},
        {'t', "timeout", "TIME", OPT_TEXT, &up.attached.timeout,
         "time before a replaced or interrupted container is killed (default: its "
         "stop_grace_period)"},
        {0, "timestamps", NULL, OPT_FLAG, &up.attached.how.stamps, "show timestamps in logs"},
        {0, "no-log-prefix", NULL, OPT_FLAG, &up.attached.how.no_prefix,
         "omit container names in logs"},
        {0, "no-color", NULL, OPT_FLAG, &up.attached.how.no_color, "disable colours in logs"},
        {0, "remove-orphans", NULL, OPT_FLAG, &up.remove_orphans,
         "remove services not in the file (default, except in 'orlop compose')"},
        {'V', "renew-anon-volumes", NULL, OPT_FLAG, &up.renew_volumes,
         "give recreated containers new anonymous volumes"},
        {'w', "watch", NULL, OPT_FLAG, &up.watch,
         "then sync file changes until Ctrl-C, like 'orlop watch'"},
        {0, "permissive", NULL, OPT_FLAG, &extra.permissive,
         "ignore unsupported keys, with a warning for each"},
        {0},
    };
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = settle(cli, &up);
    const char *pull = up.images.pull;
    if (pull && !str_eq(pull, "always") && !str_eq(pull, "missing") && !str_eq(pull, "never"))
        r = args_error(&usage, "--pull: '%s' is not always, missing or never", pull);
    if (up.images.build && up.images.no_build)
        r = args_error(&usage, "--build and --no-build are mutually exclusive");
    for (int i = 0; i < args.n; i++) ensure(strv_add(&extra.services, args.operands[i]) == 0);
    bool beside = up.watch && !cli->dry_run && (up.attaches || up.follow);
    struct compose_project *p = NULL;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    if (!r && up.watch && !cli->dry_run) stored_variables_freeze_project(cli, &extra.services);
    if (!r && beside) r = up_watch_fork_watcher(cli, &args, &up.watcher);
    extra.only = args.n > 0;
    extra.alone = up.no_deps;
    if (!r) r = stored_variables_load_project(cli, &extra, &c, &p);
    if (!r) r = deploy_app(cli, steal_ptr(&c), &up, &args, p, &a);
    up_watch_stop_watcher(&up.watcher);
    if (up.watch && !beside && !cli->dry_run && (!r || up_watch_continues_after_error(r)))
        r = up_watch(cli, &args, !r || r == EXIT_DEPLOYMENT ? UP_WATCH_RUNS : UP_WATCH_UNBUILT);
    compose_project_free(p);
    strv_fini(&up.affected);
    strv_fini(&up.scale);
    strv_fini(&up.attach);
    strv_fini(&up.no_attach);
    strv_fini(&extra.services);
    return r;
}
