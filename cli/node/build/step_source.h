// SPDX-License-Identifier: Apache-2.0
/* Makes the source of a step's bind mount behave as it does with BuildKit. The caller has checked that the source belongs to
 * the build (mount_source.h). */
#ifndef ORLOP_CLI_BUILD_STEP_SOURCE_H
#define ORLOP_CLI_BUILD_STEP_SOURCE_H

#include <jansson.h>

#include "proto/base/err.h"

/* Makes root the owner of everything at PATH, which is in a view (view.h). The user's files do not change. */
must_use int step_source_chown(const char *path, struct err *err);

/* Turns MOUNT into an overlay on its source. The writes go to the directory CACHE, or if that is "", are discarded with BUNDLE. */
must_use int step_source_overlay(json_t *mount, const char *bundle, const char *cache,
                                 bool read_only, struct err *err);

#endif
