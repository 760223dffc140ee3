// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "cli/commands/subcommand.h"
#include "cli/core/mode.h"
#include "cli/images/image_pull.h"
#include "cli/images/service_images.h"

static const struct opt others[] = {
    {'a', "all-tags", NULL, OPT_REFUSED, NULL, "name the tags that you want to push"},
    {0, "creds", NULL, OPT_REFUSED, NULL,
     "it would be visible in the process list: use 'orlop login' or --authfile"},
    {0}};

static const struct usage usage = {
    .line = "push [OPTIONS] IMAGE...",
    .summary = "Push images to the registries in their names. Tag the image first, as in\n"
               "'orlop image tag web ghcr.io/me/web:1', and log in with 'orlop login ghcr.io'.",
    .min = 1,
    .max = -1,
    .others = others};

static int push_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    struct image_pull *p = ctx;
    const Orlop__ImageInfo *m;
    bool fresh;
    p->name = name;
    int r = image_pull_run(c, p, a, &m, &fresh);
    if (!r && p->quiet) puts(p->name);
    if (!r && !p->quiet)
        printf("%s: digest: %s size: %llu\n", p->name, m->digest,
               (unsigned long long) m->size_bytes);
    return r;
}

int cmd_push(struct cli *cli, int argc, char **argv) {
    if (mode_of(cli)->service_images) return service_images_push(cli, argc, argv);
    struct image_pull p = {.push = true};
    const struct opt opts[] = {
        {0, "authfile", "FILE", OPT_TEXT, &p.authfile, "read credentials from this file"},
        {'q', "quiet", NULL, OPT_FLAG, &p.quiet, "only the name"},
        {0}};
    return each_run(cli, &usage, opts, push_one, &p, argc, argv);
}
