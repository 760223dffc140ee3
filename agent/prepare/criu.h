// SPDX-License-Identifier: Apache-2.0
/* Policy for CRIU checkpoint and restore. Any thread.
 * CRIU runs as root and trusts images produced inside the container, so tenants are excluded. Processes regain their
 * old privileges, so the service must still grant the same ones. CRIU reopens files by path and follows symlinks, so
 * every mount must be restored by the rollback and have no other writer. */
#ifndef ORLOP_AGENT_PREPARE_CRIU_H
#define ORLOP_AGENT_PREPARE_CRIU_H

#include "agent.pb-c.h"
#include "proto/platform/program.h"
#include "snapshot_api.pb-c.h"

struct criu_programs {
    char criu[PROGRAM_PATH_MAX], helper[PROGRAM_PATH_MAX];
};

/* Checks that TASK may be checkpointed or restored, and locates the programs. */
must_use int criu_check_task_supported(const Orlop__TaskSpec *task, struct criu_programs *ret,
                                       struct err *err);

/* Return the target of a volume of TASK that Q excludes, or that OTHER can write; otherwise NULL. */
const char *criu_find_uncaptured_volume(const Orlop__TaskSpec *task,
                                        const Orlop__CaptureRequest *q);
const char *criu_find_shared_written_mount(const Orlop__TaskSpec *task,
                                           const Orlop__TaskSpec *other);

/* Save and compare S's privileges in the checkpoint directory FOLDER. */
must_use int criu_save_privileges(const Orlop__Service *s, int folder, struct err *err);
must_use int criu_check_privileges_unchanged(const Orlop__Service *s, int folder, struct err *err);

#endif
