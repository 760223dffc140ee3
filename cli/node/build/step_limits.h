// SPDX-License-Identifier: Apache-2.0
/* Sets the cgroup of a build step in its config.json. Without root, the whole build is in one cgroup, and a step has none. */
#ifndef ORLOP_CLI_BUILD_STEP_LIMITS_H
#define ORLOP_CLI_BUILD_STEP_LIMITS_H

#include <jansson.h>

#include "proto/base/err.h"

must_use int step_limits_apply(json_t *config, struct err *err);

#endif
