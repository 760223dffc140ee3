// SPDX-License-Identifier: Apache-2.0
/* A container's row in JSON output and in the format of `docker compose ps`. */
#ifndef ORLOP_CLI_DOCKER_ROW_H
#define ORLOP_CLI_DOCKER_ROW_H

#include "api.pb-c.h"
#include "cli/output/rows.h"

/* A row for rows.h: render_task's object. APP: its manifest, for networks and mounts; NULL: they are left out. */
json_t *docker_container_row(const Orlop__TaskInfo *t, const Orlop__App *app);
extern const struct field docker_fields[];

#endif
