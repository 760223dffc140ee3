// SPDX-License-Identifier: Apache-2.0
/* Reads a remote client's specification and contexts, and builds the image. Runs as root, or inside unprivileged.h. */
#ifndef ORLOP_CLI_BUILD_BUILDER_JOB_H
#define ORLOP_CLI_BUILD_BUILDER_JOB_H

#include "build.pb-c.h"
#include "build_internal.h"
#include "mirror.h"

struct builder_job {
    /* The caller sets these. */
    int channel; /* from which the client's frames are read */
    int (*request_objects)(void *ctx, const uint8_t *hashes, size_t n);
    struct build_peer peer; /* except `fetch_contexts` and its context */

    const Orlop__BuildSpec *spec;
    struct compose_build what;
    char digest[IMPORT_DIGEST_MAX];
    struct arena arena, chunk;
    char *mirrors; /* STATE/build/mirrors/KEY; context N is in N */
};

/* These return an exit code, and print any error. The first sets `spec` and `what`; call builder_job_fini in any case. */
must_use int builder_job_receive(struct builder_job *b, const struct paths *p);
must_use int builder_job_run(struct builder_job *b, struct cli *cli, struct client *agent);
void builder_job_fini(struct builder_job *b);

#endif
