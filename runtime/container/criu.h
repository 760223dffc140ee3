// SPDX-License-Identifier: Apache-2.0
/* Calling convention of orlop-criu, the checkpoint and restore helper. CRIU is the path of criu.
 * `save CRIU PID PARENT CGROUP STREAMS PROBES` is run by the agent while the cgroup is frozen. STREAMS is the FIFOs'
 * path without the suffix; PROBES is 1 if a health check is running, else 0.
 * `resume CRIU` is run by a prepared container (resume.c), with its streams.
 * Both write one criu_answer and exit. A save runs in the background and must not be killed, which could kill the
 * container. Close the response pipe to cancel it; it then thaws the cgroup before it exits. */
#ifndef ORLOP_CONTAINER_CRIU_H
#define ORLOP_CONTAINER_CRIU_H

#include <stdint.h>

#include "proto/base/err.h"

#define CRIU_PHASE "memory" /* the phase reported for a failed restore */

enum {
    CRIU_RESPONSE = 3, /* a pipe */
    CRIU_DIR,          /* the checkpoint directory */
    CRIU_SUBJECT, /* save: /proc/PID; resume: the sandbox's root, with all that is mounted on it */
    CRIU_FREEZER, /* save: the cgroup's directory */
    CRIU_LOCK,    /* save: a file locked (F_OFD_SETLK) until the save ends */
    CRIU_FDS_END,
};

struct criu_response {
    struct err err;
    int32_t pid; /* resume: the container's first process, an orphan */
};

#endif
