// SPDX-License-Identifier: Apache-2.0
/* The protocol between the agent and `orlop-import STORE STAGE COMMAND ARG [QUOTA_BYTES]` (same build):
 * - archive [NAME]: import from stdin
 * - foreign NAME: import for a tenant (stage.h)
 * - layers MANIFEST: unpack missing layers
 * - layer BLOB/DIFF: verify and unpack a staged blob
 * - disk "": build a file system from the directory on stdin
 * On descriptor 3 (SOCK_SEQPACKET), the helper reports that the archive has arrived, waits for an acknowledgement,
 * and finally sends `done` with its result. */
#ifndef ORLOP_IMAGE_WORKER_H
#define ORLOP_IMAGE_WORKER_H

#include "proto/base/err.h"
#include "proto/platform/helper.h"

struct image_worker_message {
    bool done; /* false: the archive was received, and unpacking follows */
    struct err err;
};

#endif
