// SPDX-License-Identifier: Apache-2.0
/* Produces the events of dirwatch.h by comparing directories with their previous listings, for systems without inotify.
 * Not thread-safe. Errors are negative errno values. */
#ifndef ORLOP_PROTO_PLATFORM_DIRSCAN_H
#define ORLOP_PROTO_PLATFORM_DIRSCAN_H

#include "dirwatch.h"
#include "proto/base/map.h"

struct dirscan {            /* zero-initialise */
    struct map directories; /* by device and inode */
    int last_id;
};

/* As dirwatch_add. */
must_use int dirscan_add(struct dirscan *s, const char *dir);
/* Calls EACH for every change since the last call, and stops at its first error. EACH may call dirscan_add.
 * A directory that is no longer at its path is forgotten; its parent reports the removal. */
must_use int dirscan_compare(struct dirscan *s,
                             int (*each)(void *ctx, const struct dirwatch_event *e), void *ctx);
void dirscan_fini(struct dirscan *s);

#endif
