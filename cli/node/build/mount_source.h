// SPDX-License-Identifier: Apache-2.0
/* Checks that the source of a step's mount belongs to the build. Buildah 1.28 resolves symlinks in images and
 * contexts on the host. It has already bound the result below BUNDLE/mnt, so the mount table shows the real source.
 * No I/O. */
#ifndef ORLOP_CLI_BUILD_MOUNT_SOURCE_H
#define ORLOP_CLI_BUILD_MOUNT_SOURCE_H

#include <stdint.h>

struct mount_source {
    const char *path; /* symlinks resolved */
    uint64_t mount;   /* ID of the containing mount */
    bool folder;
    bool of_cache; /* declared as a cache mount; no other mount may resolve to a cache */
};

/* MOUNTINFO: the text of /proc/self/mountinfo. BUNDLE: the step's, STATE/build/tmp/NAME, without links. */
bool mount_source_allowed(const char *mountinfo, const char *bundle, const struct mount_source *o);

#endif
