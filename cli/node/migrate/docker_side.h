// SPDX-License-Identifier: Apache-2.0
/* The migration steps on Docker's side. STEPS is the plan (plan.h). Each is idempotent, and returns 0 or an exit
 * code after printing the error. */
#ifndef ORLOP_CLI_NODE_MIGRATE_DOCKER_SIDE_H
#define ORLOP_CLI_NODE_MIGRATE_DOCKER_SIDE_H

#include "engine.h"

/* *RET: how many of the app's containers and services are there. */
must_use int docker_side_count_workloads(const struct engine *e, const json_t *steps, size_t *ret);
/* *RET: one of the app's containers is running on some node. */
must_use int docker_side_is_running(const struct engine *e, const json_t *steps, bool *ret);
/* On success, no container is running or will restart with Docker. */
must_use int docker_side_stop(const struct engine *e, const json_t *steps, uint32_t wait_s);
/* Restores the previous state. STOPPING: docker_side_stop may still be in progress in Docker. */
must_use int docker_side_start(const struct engine *e, const json_t *steps, bool stopping);
/* Removes the app's containers, services and networks from Docker, but never a volume. */
must_use int docker_side_remove(const struct engine *e, const json_t *steps);

#endif
