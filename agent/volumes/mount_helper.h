// SPDX-License-Identifier: Apache-2.0
/* Mounts host paths and external file systems, which can hang, in helper processes (runtime/mount).
 * Requests for a hung source fail with a retryable error. Its helper is kept while tasks retry, since its exit
 * signals recovery. One helper runs per source, which also serializes populating a volume. Event loop only. */
#ifndef ORLOP_AGENT_VOLUMES_MOUNT_HELPER_H
#define ORLOP_AGENT_VOLUMES_MOUNT_HELPER_H

#include "agent/core/core.h"

enum { MOUNT_HELPER_STALL_MS = 5000, MOUNT_HELPER_WANTED_MS = 10000 };

struct places;
/* The callback owns FD. A negative FD is an errno, explained by ERR; -EAGAIN is transient. */
typedef void (*mount_helper_cb)(void *ctx, int fd, bool file, const struct err *err);

must_use int mount_helper_new(struct core *core, struct places **ret);
void mount_helper_close(struct places *p); /* no requests may be pending; kills hung helpers */

/* WHAT and ROOT (the container's root, or -1) must stay valid until CB, which is synchronous only on failure. */
void mount_helper_mount(struct places *p, const struct prepared_mount *what, int root,
                        mount_helper_cb cb, void *ctx);
/* True if one of TASK's mounts hangs; TEXT names it. Also marks that mount as still wanted. */
bool mount_helper_find_hung_source(struct places *p, const Orlop__TaskSpec *task,
                                   char text[static ERR_TEXT_MAX]);

#endif
