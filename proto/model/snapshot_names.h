// SPDX-License-Identifier: Apache-2.0
/* Names of the temporary snapshots that clients create for a restore or clone. A client that is interrupted cannot
 * remove its snapshot, so the leader removes those that no request has used for SNAP_TEMPORARY_IDLE_MS. */
#ifndef ORLOP_PROTO_MODEL_SNAPSHOT_NAMES_H
#define ORLOP_PROTO_MODEL_SNAPSHOT_NAMES_H

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/str.h"
#include "proto/platform/os.h"

#define SNAP_TEMPORARY_PREFIX "orlop-tmp-"
enum {
    SNAP_TEMPORARY_NAME_MAX = sizeof SNAP_TEMPORARY_PREFIX + 16,
    SNAP_TEMPORARY_IDLE_MS = 60000,
    SNAP_MADE_BYTES = 1024, /* the limit for CapturedTree.made */
};

static inline char *snap_temporary_name(char buf[static SNAP_TEMPORARY_NAME_MAX]) {
    snprintf(buf, SNAP_TEMPORARY_NAME_MAX, SNAP_TEMPORARY_PREFIX "%016" PRIx64,
             os_random_nonblocking());
    return buf;
}

static inline bool snap_is_temporary(const char *name) {
    return str_starts(name, SNAP_TEMPORARY_PREFIX) && strlen(name) == SNAP_TEMPORARY_NAME_MAX - 1 &&
           strspn(name + strlen(SNAP_TEMPORARY_PREFIX), "0123456789abcdef") == 16;
}

#endif
