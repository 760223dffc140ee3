// SPDX-License-Identifier: Apache-2.0
#include "app_rm.h"

#include <errno.h>

#include "cli/client/open.h"
#include "cli/core/args.h"
#include "cli/core/project.h"
#include "cli/output/render.h"
#include "cmd_down.h"
#include "proto/base/mem.h"
#include "proto/model/built_image.h"

static const struct usage rm_usage = {
    .line = "app rm [OPTIONS] APP",
    .summary = "Remove an app with its volumes, snapshots, variables, Git source, deploy tokens,\n"
               "built images and build cache, and developers' rights to it. Host paths and\n"
               "backups stay.",
    .examples = "orlop app rm shop",
    .min = 1,
    .max = 1};

/* An image stays if it has another tag, or if another app needs it. */
static int remove_builds(struct client *c, const char *app, struct arena *a) {
    Orlop__ImageListRequest all = ORLOP__IMAGE_LIST_REQUEST__INIT;
    const Orlop__ImageListAnswer *list;
    const Orlop__ImageRemoveAnswer *removed;
    int r = client_call(c, ORLOP__METHOD__IMAGE_LIST, &all, a, &list);
    for (size_t i = 0; !r && i < list->n_images; i++)
        for (size_t k = 0; !r && k < list->images[i]->n_names; k++) {
            Orlop__ImageRef q = ORLOP__IMAGE_REF__INIT;
            q.name = list->images[i]->names[k];
            if (built_image_is_of(q.name, app))
                r = client_call(c, ORLOP__METHOD__IMAGE_REMOVE, &q, a, &removed);
        }

    Orlop__ImagePruneRequest q = ORLOP__IMAGE_PRUNE_REQUEST__INIT;
    q.filtered = true;
    q.build_cache_of = app;
    if (r) return r;

    /* A tenant may not prune, and has no builds. */
    struct err err = {0};
    r = client_try(c, ORLOP__METHOD__IMAGE_PRUNE, &q, a, &removed, &err);
    return r == 0 || r == -EPERM
               ? 0
               : cli_fail(cli_exit_of(r), "cannot remove the build cache: %s", err.text);
}

static int remove_belongings(struct client *c, const char *app, struct arena *a, bool *found) {
    Orlop__AppRemoveRequest q = ORLOP__APP_REMOVE_REQUEST__INIT;
    Orlop__RequestId id;
    const Orlop__WriteAnswer *answer;
    struct err err = {0};
    client_request_id(c, &id);
    q.request = &id;
    q.app = app;
    q.belongings = true;
    const int r = client_try(c, ORLOP__METHOD__APP_REMOVE, &q, a, &answer, &err);
    *found |= r == 0;
    return r == 0 || r == -ENOENT ? 0 : cli_fail(cli_exit_of(r), "%s", err.text);
}

int app_rm(struct cli *cli, int argc, char **argv) {
    uint32_t wait_s = 0;
    const struct opt opts[] = {
        {0, "wait-timeout", "TIME", OPT_SECONDS, &wait_s, "maximum time to wait"}, {0}};
    auto_args struct args args = {0};
    int r = args_parse(cli, &rm_usage, opts, true, argc, argv, &args);
    if (r) return args_exit(r);
    if (!*args.operands[0]) return args_error(&rm_usage, "the name must not be empty");

    auto_free char *app = need(mem_strdup(args.operands[0]));
    auto_client struct client *c = NULL;
    SCOPED_ARENA(a, CLIENT_ARENA_MAX);
    bool found = false;
    r = client_open(cli, &c);
    if (!r) r = down_remove_with_all_volumes(cli, c, app, wait_s, &found);
    if (!r) r = remove_belongings(c, app, &a, &found);
    if (!r && !cli->tenant) r = remove_builds(c, app, &a);
    return r || found ? r : cli_fail(EXIT_NOT_FOUND, "no such app: %s", render_printable(app));
}
