// SPDX-License-Identifier: Apache-2.0
/* Buildah caches a RUN under the digests of its mounts, but the step reads the live context. If a file changes in between, the
 * cached step does not match its digest. So a build holds a locked marker, STATE/build/made/mounts/DIGEST.RANDOM, and removes it
 * after checking that the files are unchanged. Any marker left behind, also by a killed build, alters the digest for later builds. */
#ifndef ORLOP_CLI_BUILD_MOUNT_GUARD_H
#define ORLOP_CLI_BUILD_MOUNT_GUARD_H

#include "cli/images/files.h"

struct build;

/* DIGEST depends on B->sources from index FIRST on. Replaces it with the value for Buildah. */
must_use int mount_guard_track_source(struct build *b, size_t first, char digest[static FILES_HEX],
                                      struct err *err);
/* Call after Buildah has exited, even if it failed. */
void mount_guards_release(struct build *b);

#endif
