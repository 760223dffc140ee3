// SPDX-License-Identifier: Apache-2.0
/* runtime/container/criu.h - how `orlop-criu` (runtime/criu) is called.
 *
 *   orlop-criu save CRIU PID PARENT CGROUP STREAMS PROBES
 *          by the agent, while PARENT/CGROUP is frozen. STREAMS: the path of the container's FIFOs without their endings.
 *          PROBES: 1 if a health check is under way, else 0.
 *   orlop-criu resume CRIU
 *          by a sandbox that is made (resume.c), with the container's streams.
 *
 * Role     CRIU is the path of that program. Either writes one criu_answer, and ends. Who saves goes to the background at once,
 *          and is never killed: the container might not survive it. It is called off by closing the answer's pipe, and thaws
 *          the cgroup at its end then.
 */
#ifndef ORLOP_CONTAINER_CRIU_H
#define ORLOP_CONTAINER_CRIU_H

#include <stdint.h>

#include "runtime/base/err.h"

#define CRIU_PHASE "memory" /* of a start that fails for it */

enum {
    CRIU_ANSWER = 3, /* a pipe */
    CRIU_FOLDER,     /* with the memory */
    CRIU_SUBJECT, /* save: /proc/PID; resume: the sandbox's root, with all that is mounted on it */
    CRIU_FREEZER, /* save: the cgroup's directory */
    CRIU_LOCK,    /* save: a file whose F_OFD_SETLK says that the save is not over */
    CRIU_FDS_END,
};

struct criu_answer {
    struct err err;
    int32_t pid; /* resume: the container's first process, an orphan */
};

#endif
