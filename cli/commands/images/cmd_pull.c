// SPDX-License-Identifier: Apache-2.0
#include <stdio.h>

#include "cli/commands/subcommand.h"
#include "cli/core/mode.h"
#include "cli/images/image_pull.h"
#include "cli/images/service_images.h"

static const struct opt others[] = {
    {'a', "all-tags", NULL, OPT_REFUSED, NULL, "name the tags that you want"},
    {0, "creds", NULL, OPT_REFUSED, NULL,
     "it would be visible in the process list: use 'orlop login' or --authfile"},
    {0, "disable-content-trust", NULL, OPT_FLAG, &(bool){0}, NULL},
    {0}};

static const struct usage usage = {
    .line = "pull [OPTIONS] [IMAGE...]",
    .summary = "Pull images from their registries, even if already present. 'up' pulls missing\n"
               "images automatically. For a private registry, run 'orlop login' first.\n"
               "Without arguments or options, pull the images of the Compose file.",
    .min = 1,
    .max = -1,
    .others = others};

static int pull_one(void *ctx, struct client *c, const char *name, struct arena *a) {
    struct image_pull *p = ctx;
    const Orlop__ImageInfo *m;
    bool fresh;
    p->name = name;
    int r = image_pull_run(c, p, a, &m, &fresh);
    if (!r && !p->quiet)
        printf("Digest: %s\nStatus: %s for %s\n", m->digest,
               fresh ? "Downloaded newer image" : "Image is up to date", p->name);
    if (!r) puts(p->name);
    return r;
}

int cmd_pull(struct cli *cli, int argc, char **argv) {
    if (mode_of(cli)->service_images || (argc == 1 && !cli->reader))
        return service_images_pull(cli, argc, argv);
    struct image_pull p = {0};
    const struct opt opts[] = {
        {0, "all-platforms", NULL, OPT_FLAG, &p.all_platforms,
         "pull all platforms, for 'push' and 'image save'"},
        {0, "authfile", "FILE", OPT_TEXT, &p.authfile, "read credentials from this file"},
        {0, "platform", "OS/ARCH[/VARIANT]", OPT_TEXT, &p.platform,
         "platform to pull (default: this machine's)"},
        {'q', "quiet", NULL, OPT_FLAG, &p.quiet, "only the name"},
        {0}};
    return each_run(cli, &usage, opts, pull_one, &p, argc, argv);
}
