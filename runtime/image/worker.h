// SPDX-License-Identifier: Apache-2.0
/* runtime/image/worker.h - what the agent and its orlop-import say to each other.
 *
 * Way      orlop-import STORE STAGE archive [NAME]     reads the archive from its standard input
 *          orlop-import STORE STAGE foreign NAME       the same for a tenant (stage.h)
 *          orlop-import STORE STAGE layers MANIFEST    unpacks what the store lacks
 *          orlop-import STORE STAGE layer BLOB/DIFF     checks and unpacks a blob that a pull has staged
 *          orlop-import STORE STAGE disk ""            its standard input is a folder: makes a file system of it
 *          One more argument: the bytes that it may write, for a tenant.
 *          Descriptor 3 is a SOCK_SEQPACKET socket. Once the archive has arrived the worker says so
 *          and waits for the same back; it ends with `done` and how it went. Both are of one build.
 */
#ifndef ORLOP_IMAGE_WORKER_H
#define ORLOP_IMAGE_WORKER_H

#include <stdbool.h>

#include "runtime/base/err.h"

enum { IMAGE_WORKER_CONTROL = 3 };

struct image_worker_message {
    bool done; /* else: arrived */
    struct err err;
};

#endif
