// SPDX-License-Identifier: Apache-2.0
/* Makes the source of a step's bind mount behave as it does with BuildKit. The caller has checked that the source belongs to
 * the build (mount_source.h). */
#ifndef ORLOP_CLI_BUILD_STEP_SOURCE_H
#define ORLOP_CLI_BUILD_STEP_SOURCE_H

#include <jansson.h>

#include "proto/base/err.h"

/* Makes root the owner of everything at PATH, which is in a view (view.h). The user's files do not change. */
must_use int step_source_chown(const char *path, struct err *err);

/* Turns MOUNT, a bind mount of a directory in config.json, into an overlay whose writes go to a new directory in BUNDLE. */
must_use int step_source_discard_writes(json_t *mount, const char *bundle, struct err *err);

#endif
