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
/* Removes the disk of APP's builds without root. A running build keeps its open file. */
must_use int build_cache_remove_app(const struct paths *p, const char *app, struct err *err);
/* Removes the whole cache once it is BUILD_CACHE_DAYS old or has BUILD_CACHE_STEPS steps. That catches the steps of
 * images that are no longer built; builds remove their own (cli/node/build/step_history.h). Does nothing while a build is running. */
enum { BUILD_CACHE_DAYS = 30, BUILD_CACHE_STEPS = 1000 };
must_use int build_cache_expire(const struct paths *p, uint64_t *ret_freed, struct err *err);

/* A build that has run out of disk space asks the agent to free some. The request is a file in the run directory, which
 * the agent removes once it has done what it can. These do not block. */
must_use int build_space_request(const struct paths *p);
bool build_space_is_requested(const struct paths *p);
void build_space_end_request(const struct paths *p);

#endif
