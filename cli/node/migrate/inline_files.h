// SPDX-License-Identifier: Apache-2.0
/* Docker Compose copies secrets and configs with `environment` or `content` into the container instead of mounting them.
 * `docker inspect` does not show them, so a generated Compose file would lose them. These checks add obstacles to P. */
#ifndef ORLOP_CLI_NODE_MIGRATE_INLINE_FILES_H
#define ORLOP_CLI_NODE_MIGRATE_INLINE_FILES_H

#include "cli/compose/compose.h"
#include "engine.h"
#include "plan.h"

/* Looks in the project's FILES, without needing their variables. */
void inline_files_check_project(const json_t *found, const struct compose_options *files,
                                struct migration *p);
/* Looks in the containers' /run/secrets, since the files may be gone or changed. Returns an exit code. */
must_use int inline_files_check_containers(const struct engine *e, const json_t *found,
                                           struct migration *p);

#endif
