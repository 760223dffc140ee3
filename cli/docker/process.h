// SPDX-License-Identifier: Apache-2.0
/* Formats container processes like `docker top`. */
#ifndef ORLOP_CLI_DOCKER_PROCESS_H
#define ORLOP_CLI_DOCKER_PROCESS_H

#include "api.pb-c.h"
#include "cli/output/rows.h"

/* The columns of a process row: an Orlop.Process, with its container and service. */
extern const struct field docker_process_fields[];
/* Format a start time and a CPU time like ps(1). Both return new references. */
json_t *docker_format_start_time(int64_t unix_ms);
json_t *docker_format_process_time(uint64_t ms);

#endif
