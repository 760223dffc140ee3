// SPDX-License-Identifier: Apache-2.0
/* Notifications about the entries of directories, not recursive. Unlike uv_fs_event, they report lost events and
 * whether a removed entry was a directory. Errors are negative errno values. */
#ifndef ORLOP_PROTO_PLATFORM_DIRWATCH_H
#define ORLOP_PROTO_PLATFORM_DIRWATCH_H

#include "proto/base/err.h"

struct dirwatch_event {
    bool overflow; /* events were lost; no other member is valid */
    int id;        /* from dirwatch_add */
    const char *name;
    bool is_dir, added, removed; /* neither added nor removed: modified */
};

/* Returns a descriptor that is readable while events are pending. */
must_use int dirwatch_open(void);
/* Returns an id, which is the same for all paths of one directory. -ENOSPC: too many watches. */
must_use int dirwatch_add(int fd, const char *dir);
/* Calls EACH for one batch of events, so that a busy writer cannot stall the caller. Stops at its first error. */
must_use int dirwatch_read(int fd, int (*each)(void *ctx, const struct dirwatch_event *e),
                           void *ctx);

#endif
