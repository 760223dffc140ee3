// SPDX-License-Identifier: Apache-2.0
/* Identifies the file server behind a mount, for error messages. Any thread. */
#ifndef ORLOP_AGENT_VOLUMES_MOUNT_SERVER_H
#define ORLOP_AGENT_VOLUMES_MOUNT_SERVER_H

#include "proto/base/err.h"
#include "runtime/mount/mount.h"

enum { MOUNT_SERVER_MAX = 128 };

/* Finds HOW's server from its source, options or MOUNTS (/proc/self/mountinfo). False if local or unknown. Modifies MOUNTS. */
bool mount_server(const struct mount_how *how, char *mounts, char ret[static MOUNT_SERVER_MAX]);
/* Formats "the server 192.0.2.7 of volume data is not responding". VOLUME is NULL for a bind mount. */
void mount_server_format_hang_error(const struct mount_how *how, const char *volume,
                                    char ret[static ERR_TEXT_MAX]);

#endif
