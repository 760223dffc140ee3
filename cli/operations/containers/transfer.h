// SPDX-License-Identifier: Apache-2.0
/* The local end of a file copy to or from a container. A child process packs or unpacks the tar stream, so neither
 * end blocks the other. Start a transfer before opening a client, because it forks, and finish it with transfer_close_and_wait. */
#ifndef ORLOP_CLI_OPERATIONS_CONTAINERS_TRANSFER_H
#define ORLOP_CLI_OPERATIONS_CONTAINERS_TRANSFER_H

#include <sys/types.h>

#include "cli/client/client.h"

struct transfer {
    int fd;    /* our end */
    pid_t pid; /* 0: there is none */
};

/* Packs the local PATH as a tar stream, readable from *RET. Returns 0 or an exit code. */
must_use int transfer_spawn_tar_packer(const char *path, bool follow, struct transfer *ret);
/* Unpacks the tar of a container's FROM as PATH, or into PATH if that is a directory. OWNERS preserves the archive's
 * file owners. */
must_use int transfer_spawn_tar_extractor(const char *from, const char *path, bool owners,
                                          struct transfer *ret);
/* Passes that tar from IN (borrowed) to *RET, as long as it contains only FROM. */
must_use int transfer_spawn_tar_relay(const char *from, int in, struct transfer *ret);
/* Call after the last byte. Returns an exit code, and prints any error. */
int transfer_close_and_wait(struct transfer *t);

#endif
