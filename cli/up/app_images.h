// SPDX-License-Identifier: Apache-2.0
/* cli/up/app_images.h - the images of an app, before it is written: built, or got from their registries, and pinned by
 * digest, so that a tag that moves changes nothing that runs.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_APP_IMAGES_H
#define ORLOP_CLI_APP_IMAGES_H

#include "cli/compose/compose.h"
#include "cli/link/client.h"

struct app_images {
    struct cli *cli;
    struct client *client;
    struct compose_project *project;
    const struct strv *only; /* services; empty: all */
    bool build, no_build;    /* also what is there; nothing */
    bool dry_run;            /* only say what would be built and pulled */
    bool quiet;
    const char *pull; /* --pull: a policy for all; NULL: the file's */
};

/* Fills the digests of APP, and the logins that its nodes need for them. All that is missing is reported. 0 or an exit
 * code. */
must_use int app_images_provide(const struct app_images *i, Orlop__App *app, struct arena *a);

#endif
