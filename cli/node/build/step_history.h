// SPDX-License-Identifier: Apache-2.0
/* Expires the cached steps that later builds have superseded. Buildah reads every cached step for each build, and does not
 * record when it last used one.
 *
 * Builds with the same image repository, context, Dockerfile and target form a series. STATE/build/made/steps/KEY has a line
 * for each of its successful builds, with the image IDs of the steps that it used. A step stays while the history of any
 * series lists it, so frequent builds of one image do not evict the steps of another. A step that no history has ever listed
 * stays until the whole cache expires (runtime/linux/build_cache.h). */
#ifndef ORLOP_CLI_BUILD_STEP_HISTORY_H
#define ORLOP_CLI_BUILD_STEP_HISTORY_H

#include "proto/base/err.h"
#include "proto/base/str.h"

enum { STEP_HISTORY_BUILDS = 10 }; /* kept for each series */

struct build;

/* Image IDs. Buildah prints those that it reuses, but not those that it creates. */
struct step_history {
    struct strv earlier; /* in the cache before this build */
    struct strv reused;
};

/* Call before Buildah first runs. */
void step_history_begin(struct build *b);
/* Adds the reused and the new steps to the history of B's series. New steps of a concurrent build are included. */
void step_history_record(const struct build *b);
/* Shortens the history of B's series, and removes the steps that this releases. No other build may be running. */
must_use int step_history_expire(const struct build *b, struct err *err);

#endif
