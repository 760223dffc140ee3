// SPDX-License-Identifier: Apache-2.0
/* Removes cached steps from Buildah's store. `buildah rmi` would also remove each parent that is left without children,
 * although another build may still end with that step. */
#ifndef ORLOP_CLI_BUILD_STEP_REMOVAL_H
#define ORLOP_CLI_BUILD_STEP_REMOVAL_H

#include "proto/base/err.h"
#include "proto/base/map.h"

/* Removes the images whose IDs are keys of STEPS from the store CACHE, and the layers that no other image needs.
 * No build may be running. Meanwhile the store is moved to BUILD_DIR, which must not exist yet, and which the next build
 * removes if this one is killed. So a failure loses the cache, but never leaves it inconsistent. */
must_use int step_removal_run(const char *cache, const char *build_dir, const struct map *steps,
                              struct err *err);

#endif
