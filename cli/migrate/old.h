// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/old.h - all that is changed in Docker. STEPS: plan.h. Each can be done again, however far it came before.
 * 0 or an exit code, with the reason printed. */
#ifndef ORLOP_CLI_MIGRATE_OLD_H
#define ORLOP_CLI_MIGRATE_OLD_H

#include "engine.h"

/* *RET: how many of the app's containers and services are there. */
must_use int old_count(const struct engine *e, const json_t *steps, size_t *ret);
/* *RET: a container of it runs, on whichever node. */
must_use int old_runs(const struct engine *e, const json_t *steps, bool *ret);
/* When it returns 0 none runs, and none comes back with Docker. */
must_use int old_stop(const struct engine *e, const json_t *steps, uint32_t wait_s);
/* As it was before. STOPPING: Docker may still be busy with old_stop. */
must_use int old_start(const struct engine *e, const json_t *steps, bool stopping);
/* Containers, services and networks; never a volume. */
must_use int old_remove(const struct engine *e, const json_t *steps);

#endif
