// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>
#include <string.h>

#include "cli/client/client.h"
#include "cli/client/context.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/local_node.h"
#include "cli/core/project.h"
#include "cli/output/exit_logs.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static const struct usage usage = {
    .dry_run = true,
    .line = "why [OPTIONS] [SERVICE|CONTAINER]",
    .summary = "Explain why a service or container is not running, root cause first. CONTAINER\n"
               "is an ID or a name such as shop-api-1. The default is the whole app.",
    .examples = "orlop why\n"
                "orlop why -p shop api",
    .max = 1,
};

static int explain(struct client *c, char *app, const char *subject, struct arena *a,
                   Orlop__WhyAnswer **ret) {
    Orlop__WhyRequest q = ORLOP__WHY_REQUEST__INIT;
    if (app) q.app = app;
    if (subject) q.subject = subject;
    return client_call(c, ORLOP__METHOD__WHY, &q, a, ret);
}

/* `orlop migrate` makes the containers stopped, and only its journal on this machine knows that. The scheduler's
 * advice, to start them, would fail. */
static void correct_for_move(Orlop__WhyAnswer *why, const char *app, struct arena *a) {
    for (size_t i = 0; i < why->n_lines; i++) {
        const char *line = why->lines[i], *advice = strstr(line, ": stopped by `orlop stop`");
        if (!advice || !str_starts(line, app) || line[strlen(app)] != '-') continue;
        auto_free char *text =
            need(mem_printf("%.*s: `orlop migrate` has not copied all volumes yet. If "
                            "it was interrupted, run `orlop migrate %s` again, or with --undo",
                            (int) (advice - line), line, app));
        why->lines[i] = need(arena_strdup(a, text));
        why->healthy = false;
    }
}

/* APP: NULL = any. */
static void correct_for_moves(const struct cli *cli, const char *app, Orlop__WhyAnswer *why,
                              struct arena *a) {
    char context[CONTEXT_NAME_MAX];
    auto_strv struct strv apps = {0};
    if (cli->tenant || context_current(cli, context)) return;
    local_node_migrating_apps(&cli->paths, &apps);
    for (size_t i = 0; i < apps.n; i++)
        if (!app || str_eq(app, apps.v[i])) correct_for_move(why, apps.v[i], a);
}

int cmd_why(struct cli *cli, int argc, char **argv) {
    const char *format = NULL;
    bool json;
    auto_args struct args args = {0};
    const struct opt opts[] = {{0, "format", "table|json", OPT_TEXT, &format, "output format"},
                               {0}};
    int r = args_parse(cli, &usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    const char *subject = args.operands[0];
    r = args_format(&usage, format, &json);
    if (r) return r;
    auto_free char *app = NULL;
    r = project_app(cli, subject != NULL, &app);
    if (r) return r;
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__WhyAnswer *answer;
    r = client_open(cli, &c);
    if (!r) r = explain(c, app, subject, &a, &answer);
    if (!r) correct_for_moves(cli, app, answer, &a);
    if (!r) exit_logs_append_last_lines(c, answer, &a);
    if (!r && json) {
        r = render_json(render_json_of(&answer->base));
    } else if (!r) {
        for (size_t i = 0; i < answer->n_lines; i++) {
            render_printable(answer->lines[i]);
            puts(answer->lines[i]);
        }
    }
    return r;
}
