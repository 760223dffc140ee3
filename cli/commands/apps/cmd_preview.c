// SPDX-License-Identifier: Apache-2.0
/* orlop preview: short-lived copies of an app that run other code. The scheduler copies the data and rewrites the manifest. */
#include <stdio.h>

#include "cli/client/open.h"
#include "cli/commands/subcommand.h"
#include "cli/core/project.h"
#include "cli/output/render.h"
#include "cmd_up.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/model/preview.h"

enum { FIRST_POLL_MS = 20, LAST_POLL_MS = 500 };

static const struct usage enable_usage = {
    .line = "preview enable [OPTIONS] APP",
    .summary =
        "Allow previews of an app, or replace their settings. A preview gets a copy of the\n"
        "app's data, but only those of its variables, secrets and host paths that are shared.",
    .examples = "orlop preview enable shop --domain preview.example.org --share DB_PASSWORD",
    .min = 1,
    .max = 1};
static const struct usage disable_usage = {
    .line = "preview disable APP",
    .summary = "Remove an app's previews with their data, and allow no new ones.",
    .min = 1,
    .max = 1};
static const struct usage up_usage = {
    .line = "preview up [OPTIONS] NAME",
    .summary =
        "Build and deploy the Compose files as the preview APP-NAME, and print its URL. A new\n"
        "preview starts with a copy of the app's volumes. An existing one keeps its data,\n"
        "and its expiry is extended.",
    .examples = "orlop -p shop preview up new-cart",
    .min = 1,
    .max = 1};
static const struct usage ls_usage = {.line = "preview ls [OPTIONS]", .summary = "List previews."};
static const struct usage rm_usage = {.line = "preview rm [OPTIONS] NAME...",
                                      .summary =
                                          "Remove previews with their data, variables and images.",
                                      .examples = "orlop -p shop preview rm new-cart",
                                      .min = 1,
                                      .max = -1};

/* --- waiting --------------------------------------------------------------------------------- */

/* *RET is NULL if the preview that Q names does not exist. */
static int find_preview(struct client *c, const Orlop__PreviewRequest *q, struct arena *a,
                        const Orlop__Preview **ret) {
    Orlop__PreviewListRequest request = ORLOP__PREVIEW_LIST_REQUEST__INIT;
    const Orlop__PreviewList *list;
    request.app = q->app;
    *ret = NULL;
    const int r = client_call(c, ORLOP__PREVIEW_METHOD__PREVIEW_LIST, &request, a, &list);
    for (size_t i = 0; !r && i < list->n_previews; i++)
        if (str_eq(list->previews[i]->name, q->name)) *ret = list->previews[i];
    return r;
}

/* Waits while the preview is in STATE. TIMEOUT_S 0: without a limit. */
static int wait_while(struct client *c, const Orlop__PreviewRequest *q, const char *state,
                      uint32_t timeout_s) {
    const int64_t began_ms = clock_mono_ms();
    for (;;) {
        const Orlop__Preview *m;
        SCOPED_ARENA(a, CLIENT_ARENA_MAX);
        const int r = find_preview(c, q, &a, &m);
        if (r || !m || !str_eq(m->state, state)) return r;

        const char *work = str_eq(state, PREVIEW_COPYING) ? "copy of the data" : "removal";
        const int64_t waited_ms = clock_mono_ms() - began_ms;
        if (*m->error)
            return cli_fail(EXIT_FAILED,
                            "preview %s: the %s is incomplete, and will be retried: %s", q->name,
                            work, render_printable(m->error));
        if (timeout_s && waited_ms >= timeout_s * INT64_C(1000))
            return cli_fail(EXIT_FAILED, "preview %s: timed out; the %s continues", q->name, work);

        /* The delay adds at most 5% to the time. */
        const int64_t delay_ms = FIRST_POLL_MS + waited_ms / 20;
        if (client_wait(c, delay_ms < LAST_POLL_MS ? (unsigned) delay_ms : LAST_POLL_MS) < 0)
            return EXIT_INTERRUPTED;
    }
}

/* --- enable, disable ------------------------------------------------------------------------- */

static int preview_enable(struct cli *cli, int argc, char **argv) {
    Orlop__PreviewConfigureRequest q = ORLOP__PREVIEW_CONFIGURE_REQUEST__INIT;
    Orlop__PreviewSettings m = ORLOP__PREVIEW_SETTINGS__INIT;
    auto_strv struct strv shared = {0};
    uint32_t ttl_s = 0;
    bool pull_requests = false, bots = false;
    const struct opt opts[] = {
        {0, "domain", "DOMAIN", OPT_TEXT, &m.domain,
         "previews serve at APP-NAME.DOMAIN (required)"},
        {0, "ttl", "TIME", OPT_SECONDS, &ttl_s,
         "remove a preview this long after its last update (default 7d)"},
        {0, "max", "NUMBER", OPT_NUMBER, &m.max, "the most previews at a time (default 10)"},
        {0, "share", "NAME", OPT_LIST, &shared,
         "a variable, secret or host path that previews get too (repeatable)"},
        {0, "pull-requests", NULL, OPT_FLAG, &pull_requests,
         "keep a preview for each open pull request of the app's Git source"},
        {0, "bots", NULL, OPT_FLAG, &bots,
         "with --pull-requests, also for those that bots have opened"},
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    int r = args_parse(cli, &enable_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (!*m.domain) return args_error(&enable_usage, "--domain is required");

    if (bots && !pull_requests) return args_error(&enable_usage, "--bots needs --pull-requests");

    m.bots = bots;
    m.ttl_ms = ttl_s * INT64_C(1000);
    m.shared = shared.v;
    m.n_shared = shared.n;
    m.pull_requests = pull_requests;
    q.app = args.operands[0];
    q.settings = &m;
    r = client_open(cli, &c);
    if (!r) r = client_write(c, ORLOP__PREVIEW_METHOD__PREVIEW_CONFIGURE, &q);
    if (!r)
        render_message("Previews of %s are enabled. Point *.%s at your proxies.", q.app, m.domain);
    return r;
}

static int preview_disable(struct cli *cli, int argc, char **argv) {
    Orlop__PreviewConfigureRequest q = ORLOP__PREVIEW_CONFIGURE_REQUEST__INIT;
    const struct opt opts[] = {{0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    int r = args_parse(cli, &disable_usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);

    q.app = args.operands[0];
    r = client_open(cli, &c);
    if (!r) r = client_write(c, ORLOP__PREVIEW_METHOD__PREVIEW_CONFIGURE, &q);
    if (!r) render_message("Previews of %s are disabled. Existing ones are being removed.", q.app);
    return r;
}

/* --- up -------------------------------------------------------------------------------------- */

static int open_and_wait(struct cli *cli, Orlop__PreviewRequest *q, uint32_t timeout_s) {
    auto_client struct client *c = NULL;
    const Orlop__Preview *m;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = client_open(cli, &c);
    if (!r) r = wait_while(c, q, PREVIEW_REMOVING, timeout_s);
    if (!r) r = client_write(c, ORLOP__PREVIEW_METHOD__PREVIEW_OPEN, q);
    if (!r) r = find_preview(c, q, &a, &m);
    if (r || !m || !str_eq(m->state, PREVIEW_COPYING)) return r;

    render_message("Copying the data of %s", q->app);
    return wait_while(c, q, PREVIEW_COPYING, timeout_s);
}

static int print_url(struct cli *cli, const Orlop__PreviewRequest *q) {
    auto_client struct client *c = NULL;
    const Orlop__Preview *m;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    int r = client_open(cli, &c);
    if (!r) r = find_preview(c, q, &a, &m);
    if (r) return r;
    if (!m) return cli_fail(EXIT_FAILED, "preview %s was removed in the meantime", q->name);

    if (*m->url)
        puts(render_printable(m->url));
    else
        render_message("The preview has no route. 'orlop -p %s ps' shows its ports.",
                       render_printable(m->app));
    return 0;
}

static int preview_up(struct cli *cli, int argc, char **argv) {
    Orlop__PreviewRequest q = ORLOP__PREVIEW_REQUEST__INIT;
    uint32_t ttl_s = 0, timeout_s = 0;
    bool no_build = false;
    const struct opt opts[] = {
        {0, "ttl", "TIME", OPT_SECONDS, &ttl_s, "remove it sooner than the app's settings say"},
        {0, "no-build", NULL, OPT_FLAG, &no_build, "do not build images"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &timeout_s,
         "maximum time to wait for the copy, and for the services"},
        {0}};
    auto_args struct args args = {0};
    auto_free char *original = NULL, *directory = NULL;
    int r = args_parse(cli, &up_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    r = project_locate(cli, &original, &directory);
    if (r) return r;
    if (!directory)
        return cli_fail(EXIT_MANIFEST, "there is no Compose file to preview; name one with -f");

    q.app = original;
    q.name = args.operands[0];
    q.ttl_ms = ttl_s * INT64_C(1000);
    r = open_and_wait(cli, &q, timeout_s);
    if (r) return r;

    auto_free char *app = need(mem_printf("%s-%s", original, q.name));
    r = up_deploy_preview(cli, app, !no_build, timeout_s);
    return r ? r : print_url(cli, &q);
}

/* --- ls, rm ---------------------------------------------------------------------------------- */

static const struct field fields[] = {{"App", "original", NULL, COLUMN, NULL},
                                      {"Name", "name", NULL, COLUMN, NULL},
                                      {"State", "state", NULL, COLUMN, NULL},
                                      {"URL", "url", NULL, COLUMN, NULL},
                                      {"Expires", "expires_unix_ms", rows_time, COLUMN, NULL},
                                      {"Title", "title", NULL, COLUMN, NULL},
                                      {0}};

static void print_errors(const void *response) {
    const Orlop__PreviewList *list = response;
    for (size_t i = 0; i < list->n_previews; i++) {
        const Orlop__Preview *m = list->previews[i];
        auto_free char *text = need(mem_printf("%s: %s", m->app, m->error));
        if (*m->error) render_message("orlop: warning: %s", render_printable(text));
    }
    for (size_t i = 0; i < list->n_errors; i++) {
        auto_free char *text =
            need(mem_printf("%s: %s", list->errors[i]->app, list->errors[i]->text));
        render_message("orlop: warning: pull requests of %s", render_printable(text));
    }
}

static int preview_ls(struct cli *cli, int argc, char **argv) {
    Orlop__PreviewListRequest q = ORLOP__PREVIEW_LIST_REQUEST__INIT;
    const struct list_command verb = {.usage = &ls_usage,
                                      .method = ORLOP__PREVIEW_METHOD__PREVIEW_LIST,
                                      .request = &q.base,
                                      .fields = fields,
                                      .app = &q.app,
                                      .after = print_errors};
    return list_run(cli, &verb, argc, argv);
}

static int preview_rm(struct cli *cli, int argc, char **argv) {
    bool detach = false;
    uint32_t timeout_s = 0;
    const struct opt opts[] = {
        {'d', "detach", NULL, OPT_FLAG, &detach, "return once the removal has started"},
        {0, "wait-timeout", "TIME", OPT_SECONDS, &timeout_s, "maximum time to wait"},
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    auto_free char *original = NULL;
    int result = args_parse(cli, &rm_usage, opts, true, argc, argv, &args);
    if (result) return args_exit(result);
    result = project_app(cli, false, &original);
    if (!result) result = client_open(cli, &c);
    if (result) return result;

    for (int i = 0; i < args.n && result != EXIT_INTERRUPTED; i++) {
        Orlop__PreviewRequest q = ORLOP__PREVIEW_REQUEST__INIT;
        q.app = original;
        q.name = args.operands[i];
        int r = client_write(c, ORLOP__PREVIEW_METHOD__PREVIEW_CLOSE, &q);
        if (!r && !detach) r = wait_while(c, &q, PREVIEW_REMOVING, timeout_s);
        if (r)
            result = r;
        else
            puts(q.name);
    }
    return result;
}

static const struct cli_command verbs[] = {
    {"up", "create or update a preview from the Compose files", preview_up},
    {"ls", "list previews", preview_ls},
    {"rm", "remove previews with their data", preview_rm},
    {"enable", "allow previews of an app", preview_enable},
    {"disable", "remove an app's previews, and allow no more", preview_disable},
    {0}};

int cmd_preview(struct cli *cli, int argc, char **argv) {
    return cli_group(cli, argc, argv, verbs);
}
