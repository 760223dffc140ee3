// SPDX-License-Identifier: Apache-2.0
/* Builds or pulls an app's images before deployment, and pins them by digest so that a moved tag cannot change
 * running services. */
#ifndef ORLOP_CLI_OPERATIONS_UP_APP_IMAGES_H
#define ORLOP_CLI_OPERATIONS_UP_APP_IMAGES_H

#include "cli/client/client.h"
#include "cli/compose/compose.h"

struct app_images {
    struct cli *cli;
    struct client *client;
    struct compose_project *project;
    const struct strv *only; /* services; empty: all */
    bool build, no_build;    /* --build, --no-build */
    bool pull_built;         /* as in pull_flags */
    bool keep_pinned;        /* as in struct pipeline */
    bool dry_run;            /* only say what would be built and pulled */
    bool quiet;
    const char *origin; /* in errors, instead of the file and key that name an image; may be NULL */
    const char *pull;   /* --pull: a policy for all; NULL: the file's */
    struct strv *uncertain; /* receives pipeline_list_uncertain_services; may be NULL */
};

/* Sets APP's image digests and registry credentials. Reports every missing image. Returns an exit code. */
must_use int app_images_pull_or_build(const struct app_images *i, Orlop__App *app, struct arena *a);

#endif
