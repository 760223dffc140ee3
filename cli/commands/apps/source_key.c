// SPDX-License-Identifier: Apache-2.0
/* orlop source key: prints or replaces the age key of an app. */
#include <stdio.h>

#include "cli/client/node_programs.h"
#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/output/render.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/preview.h"
#include "source_commands.h"

static const struct usage usage = {
    .line = "source key [OPTIONS] APP",
    .summary = "Print the age recipient for which SOPS files of this app must be encrypted. The\n"
               "app and its source need not exist yet.",
    .examples = "sops encrypt --age \"$(orlop source key shop)\" --in-place secrets.env",
    .min = 1,
    .max = 1};

static int change_key(struct client *c, char *app, const char *action) {
    Orlop__SourceKeyChangeRequest q = ORLOP__SOURCE_KEY_CHANGE_REQUEST__INIT;
    q.app = app;
    q.action = action;
    return client_write(c, ORLOP__SOURCE_METHOD__SOURCE_KEY_CHANGE, &q);
}

static int print_key(struct client *c, char *app) {
    Orlop__SourceKeyRequest q = ORLOP__SOURCE_KEY_REQUEST__INIT;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    Orlop__SourceKey *m;
    q.app = app;
    const int r = client_call(c, ORLOP__SOURCE_METHOD__SOURCE_KEY, &q, &a, &m);
    if (r) return r;

    if (!*m->webhook_secret && !str_ends(app, PREVIEW_ALL_SUFFIX))
        render_message("orlop: note: app %s has no source yet", app);
    if (*m->previous_age_recipient)
        render_message("orlop: note: the previous key %s still decrypts, until 'orlop source key "
                       "%s --retire'",
                       render_printable(m->previous_age_recipient), app);
    node_programs_warn_sops(c);
    puts(render_printable(m->age_recipient));
    return EXIT_OK;
}

int source_key(struct cli *cli, int argc, char **argv) {
    bool rotate = false, retire = false, previews = false;
    const struct opt opts[] = {
        {0, "previews", NULL, OPT_FLAG, &previews, "use the key that the app's previews share"},
        {0, "rotate", NULL, OPT_FLAG, &rotate, "create a new key; the previous one still decrypts"},
        {0, "retire", NULL, OPT_FLAG, &retire, "stop decrypting with the previous key"},
        {0}};
    auto_args struct args args = {0};
    auto_client struct client *c = NULL;
    int r = args_parse(cli, &usage, opts, false, argc, argv, &args);
    if (r) return args_exit(r);
    if (rotate && retire) return args_error(&usage, "--rotate and --retire are mutually exclusive");

    auto_free char *owner =
        need(mem_printf("%s%s", args.operands[0], previews ? PREVIEW_ALL_SUFFIX : ""));
    r = client_open(cli, &c);
    if (!r && (rotate || retire)) r = change_key(c, owner, rotate ? "rotate" : "retire");
    return r ? r : print_key(c, owner);
}
