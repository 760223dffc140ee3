// SPDX-License-Identifier: Apache-2.0
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/client/dry_run.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/output/prompt.h"
#include "cli/output/render.h"
#include "proto/base/clock.h"
#include "proto/validate/source_settings.h"
#include "source_commands.h"

static const struct usage usage = {
    .line = "promote [OPTIONS] FROM TO",
    .summary = "Deploy the commit and images that app FROM has accepted to app TO, with TO's own\n"
               "variables, routes and data. Nothing is built. TO needs a Git source. Shows the\n"
               "difference first, and on a terminal asks before it goes on.\n"
               "\n"
               "If FROM is TO, this deploys its current variables without undoing a rollback.",
    .examples = "orlop promote staging shop --dry-run\n"
                "orlop promote staging shop",
    .min = 2,
    .max = 2,
    .dry_run = true};

static void print_commit(const char *label, Orlop__Commit *m) {
    printf("%-9s %.7s %s\n", label, render_printable(m->id), render_printable(m->subject));
}

/* The dry run's prefix would suggest that nothing is going to be deployed. */
static void print_changes(char *text) {
    char *rest = NULL;
    str_make_printable(text, "\n\t");
    for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
        puts(line + (str_starts(line, DRY_RUN_PREFIX) ? strlen(DRY_RUN_PREFIX) : 0));
    fflush(stdout);
}

/* Its newest commit may have failed, or the accepted one may no longer serve. */
static void warn_unless_current(struct client *c, const char *app) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__SourceListRequest q = ORLOP__SOURCE_LIST_REQUEST__INIT;
    Orlop__SourceList *list;
    q.app = app;
    if (client_try(c, ORLOP__SOURCE_METHOD__SOURCE_LIST, &q, &a, &list, NULL) < 0) return;

    Orlop__SourceInfo *m = list->n_sources ? list->sources[0] : NULL;
    if (m && !str_eq(m->state, "current") && !str_eq(m->state, "checking"))
        render_message("orlop: warning: the source of %s is in the state '%s'%s%s", app,
                       render_printable(m->state), *m->detail ? ": " : "",
                       render_printable(m->detail));
}

/* Names the plan in Q, with memory from KEEP, so that what is promoted is what the user has seen. */
static int show_plan(struct client *c, Orlop__SourcePromoteRequest *q, struct arena *keep) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__PromotionPlan *plan;
    const int r = client_call(c, ORLOP__SOURCE_METHOD__SOURCE_PROMOTE_PLAN, q, &a, &plan);
    if (r) return r;

    q->from_revision = plan->from_revision;
    q->plan = need(arena_strdup(keep, plan->plan));
    printf("Revision %" PRIu64 " of %s, for %s:\n", plan->from_revision, q->from_app, q->app);
    if (plan->commit) print_commit("Commit:", plan->commit);
    if (plan->current) print_commit("Replaces:", plan->current);
    print_changes(str_writable(plan->changes));
    if (!str_eq(q->from_app, q->app)) warn_unless_current(c, q->from_app);
    if (!*plan->error) return 0;

    const bool needs_approval = strstr(plan->error, SOURCE_NEEDS_APPROVAL);
    return cli_fail(EXIT_MANIFEST, "%s would reject this commit, so nothing was promoted%s", q->app,
                    needs_approval ? "; review it, then repeat with --approve" : "");
}

static bool is_run_of(const Orlop__SourceRun *run, const Orlop__SourcePromoteRequest *q) {
    return run && str_eq(run->promoted_from, q->from_app) &&
           run->promoted_revision == q->from_revision;
}

/* The source deploys the stored promotion by itself, so this only waits and reports. */
static int follow_deployment(struct client *c, const Orlop__SourcePromoteRequest *q, bool waits,
                             uint32_t timeout_s) {
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__SourceSyncRequest sync = ORLOP__SOURCE_SYNC_REQUEST__INIT;
    Orlop__SourceInfo *info;
    const int64_t start_ms = clock_mono_ms();
    sync.app = q->app;
    sync.timeout_seconds = timeout_s;
    int r = client_call(c, ORLOP__SOURCE_METHOD__SOURCE_SYNC, &sync, &a, &info);
    if (r) return r;

    if (!str_eq(info->state, "failed") && !is_run_of(info->last, q))
        return cli_fail(EXIT_DEPLOYMENT,
                        "commit %.7s has replaced the promotion; see 'orlop source ls'",
                        render_printable(info->head));
    info->attempted = true; /* perhaps just before this request */
    r = source_report_sync(info);
    return r || !waits ? r : source_wait_for_release(c, info, timeout_s, start_ms);
}

int cmd_promote(struct cli *cli, int argc, char **argv) {
    Orlop__SourcePromoteRequest q = ORLOP__SOURCE_PROMOTE_REQUEST__INIT;
    bool approve = false, yes = false, detach = false;
    uint32_t timeout_s = 0;
    const struct opt opts[] = {
        {0, "approve", NULL, OPT_FLAG, &approve, "give TO all the access that the commit asks for"},
        {'y', "yes", NULL, OPT_FLAG, &yes, "do not ask for confirmation"},
        {'d', "detach", NULL, OPT_FLAG, &detach, "wait only until the commit is written"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &timeout_s, "maximum time to wait"},
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    q.from_app = args.operands[0];
    q.app = args.operands[1];
    q.approve = approve;

    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    const bool names_source = cli->project.name && str_eq(cli->project.name, q.from_app);
    r = names_source ? 0 : project_check_operand(cli, q.app);
    if (!r) r = client_open(cli, &c);
    if (!r) r = show_plan(c, &q, &a);
    if (r || cli->dry_run) return r;

    if (!yes && isatty(STDIN_FILENO)) r = prompt_confirm(NULL, NULL, 0);
    if (!r) r = client_write(c, ORLOP__SOURCE_METHOD__SOURCE_PROMOTE, &q);
    return r ? r : follow_deployment(c, &q, !detach, timeout_s);
}
