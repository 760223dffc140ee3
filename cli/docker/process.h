// SPDX-License-Identifier: Apache-2.0
/* Formats container processes like `docker top`. */
#ifndef ORLOP_CLI_DOCKER_PROCESS_H
#define ORLOP_CLI_DOCKER_PROCESS_H

#include "api.pb-c.h"
#include "cli/output/rows.h"

/* Of a row that is Orlop.Process, with its container and service. */
extern const struct field docker_process_fields[];
/* As ps(1) writes them. New references. */
json_t *docker_process_start(int64_t unix_ms);
json_t *docker_process_time(uint64_t ms);

#endif
