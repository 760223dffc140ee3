// SPDX-License-Identifier: Apache-2.0
/* Runs a build without root (README.md). This side stays root, but reads nothing that the client or the build has written,
 * except the requests of unprivileged_job.h and the digests of base images. */
#ifndef ORLOP_CLI_BUILD_UNPRIVILEGED_H
#define ORLOP_CLI_BUILD_UNPRIVILEGED_H

#include "app_disk.h"
#include "build.pb-c.h"
#include "build_limits.h"
#include "cli/images/image_import.h"
#include "shown_images.h"

enum unprivileged_stop {
    UNPRIVILEGED_STOP_NONE,
    UNPRIVILEGED_STOP_HANGUP,
    UNPRIVILEGED_STOP_DISK_LIMIT,
    UNPRIVILEGED_STOP_NODE_FULL,
};

struct unprivileged_build {
    char digest[IMPORT_DIGEST_MAX]; /* of the result */

    const struct paths *node;
    const Orlop__UnprivilegedBuild *request;
    struct build_limits limits;
    struct client *agent;
    char cache[PATHS_FULL_MAX]; /* STATE/build/apps/APP */
    char directory
        [PATHS_FULL_MAX]; /* the build's state directory, in this process's mount namespace */
    char cgroup[PATHS_FULL_MAX]; /* "": not created */
    int userns;
    struct app_disk disk;
    struct shown_images images;
    enum unprivileged_stop stop;
};

/* Returns an exit code, and prints any error. The arguments must outlive B. Changes the caller's environment and mount namespace. */
must_use int unprivileged_build_run(struct unprivileged_build *b, const struct paths *node,
                                    const Orlop__UnprivilegedBuild *request);
/* Saves the app's cache. Its next build starts when this process has exited. */
void unprivileged_build_close(struct unprivileged_build *b);

#endif
