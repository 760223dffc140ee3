// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/env.h - an environment that was put together from several.
 *
 * Thread   [any]. Pure.
 */
#ifndef ORLOP_AGENT_PREPARE_ENV_H
#define ORLOP_AGENT_PREPARE_ENV_H

#include <stddef.h>

#include "runtime/base/err.h"

/* Leaves one of each name among the *N of ENV: the last, in the place of the first. The places that
 * become free are NULL. -ENOMEM. */
must_use int env_unique(char **env, size_t *n);

#endif
