// SPDX-License-Identifier: Apache-2.0
/* The limits of a build, from the environment of the process that runs it (deploy/manual/reference/limits.md). */
#ifndef ORLOP_CLI_BUILD_BUILD_LIMITS_H
#define ORLOP_CLI_BUILD_BUILD_LIMITS_H

#include <stdint.h>

#include "proto/base/err.h"

/* Set for all processes of a build without root, except its steps. */
#define BUILD_UNPRIVILEGED_VARIABLE "BUILD_UNPRIVILEGED"

struct build_limits {
    uint64_t memory_bytes, processes;
    uint64_t disk_bytes; /* of one app's builds without root */
};

must_use int build_limits_read(struct build_limits *ret, struct err *err);

/* Whether this process belongs to a build without root. */
bool build_is_unprivileged(void);

#endif
