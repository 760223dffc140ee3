// SPDX-License-Identifier: Apache-2.0
/* agent/prepare/criu.h - whose memory CRIU may keep, and who may get it back.
 *
 * Role     CRIU runs as root and believes its images, which it has made with code inside the container's processes. So it gets no
 *          tenant's. Processes come back with the rights that they had, so only to a service that gives them the same.
 *          It opens their files again by path, and follows links: so a container has no mount that a rollback does not put
 *          back, or that another one writes.
 * Thread   [any].
 */
#ifndef ORLOP_AGENT_PREPARE_CRIU_H
#define ORLOP_AGENT_PREPARE_CRIU_H

#include "agent.pb-c.h"
#include "runtime/base/program.h"
#include "snapshot_api.pb-c.h"

struct criu_programs {
    char criu[PROGRAM_PATH_MAX], helper[PROGRAM_PATH_MAX];
};

/* ERR says what stands in the way, for a save as for a start. */
must_use int criu_admit(const Orlop__TaskSpec *task, struct criu_programs *ret, struct err *err);

/* The target of a volume of TASK that Q does not keep, or that OTHER can write; NULL: it has none. */
const char *criu_left_out(const Orlop__TaskSpec *task, const Orlop__CaptureRequest *q);
const char *criu_written_by(const Orlop__TaskSpec *task, const Orlop__TaskSpec *other);

/* FOLDER: that of the memory. */
must_use int criu_note_rights(const Orlop__Service *s, int folder, struct err *err);
must_use int criu_check_rights(const Orlop__Service *s, int folder, struct err *err);

#endif
