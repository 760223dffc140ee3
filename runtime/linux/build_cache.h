// SPDX-License-Identifier: Apache-2.0
/* The build cache in STATE/build, which the CLI fills and the agent may collect. A running build holds
 * STATE/build/lock. Thread-safe; blocks. */
#ifndef ORLOP_RUNTIME_LINUX_BUILD_CACHE_H
#define ORLOP_RUNTIME_LINUX_BUILD_CACHE_H

#include <stdint.h>

#include "proto/base/paths.h"

uint64_t build_cache_bytes(const struct paths *p);
/* -EBUSY: a build is running. */
must_use int build_cache_remove(const struct paths *p, uint64_t *ret_freed, struct err *err);

#endif
