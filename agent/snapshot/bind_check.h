// SPDX-License-Identifier: Apache-2.0
/* Finds files that a container has in a bind mount, but that a capture of the host path would miss. */
#ifndef ORLOP_AGENT_SNAPSHOT_BIND_CHECK_H
#define ORLOP_AGENT_SNAPSHOT_BIND_CHECK_H

#include "agent/core/core.h"
#include "snapshot_api.pb-c.h"

enum { BIND_OMISSION_MAX = 140 };

struct bind_writer;

/* Lists, in A, the writable bind mounts of APP's running containers. [loop] */
const struct bind_writer *bind_list_writable_mounts(struct arena *a, const struct core *core,
                                                    const char *app);
/* -EINVAL if one of WRITERS mounted PATH, and PATH no longer leads to those files. [pool] */
must_use int bind_check_not_moved(const struct bind_writer *writers, const char *path,
                                  struct err *err);
/* Records the mount point of the canonical PATH, which need not exist. -ENODATA if a recorded one at or above PATH is no longer mounted: a
 * complete backup of the directory that it covered would let the last copy of the disk's data expire. [pool] */
must_use int bind_check_still_mounted(const struct paths *p, const char *path, struct err *err);
/* Describes the mounts below the canonical path DIR, which is that of PATH in Q, in RET's `omission` and `lacks_data`. [pool] */
must_use int bind_describe_nested_mounts(const Orlop__CaptureRequest *q, const char *path,
                                         const char *dir, Orlop__CapturedTree *ret,
                                         struct err *err);

#endif
