// SPDX-License-Identifier: Apache-2.0
/* cli/containers/transfer.h - files of this machine at one end of a pipe, a container's at the other.
 *
 * Role     a child of ours packs or unpacks the tar, so that neither end waits for the other; begin it before
 *          there is a client (it is a copy of us), and end it with transfer_end.
 * Thread   one.
 */
#ifndef ORLOP_CLI_TRANSFER_H
#define ORLOP_CLI_TRANSFER_H

#include <stdbool.h>
#include <sys/types.h>

#include "cli/link/client.h"

struct transfer {
    int fd;    /* our end */
    pid_t pid; /* 0: there is none */
};

/* A file of ours as a tar: read it from *RET. 0 or an exit code. */
must_use int transfer_read(const char *path, bool follow, struct transfer *ret);
/* The tar of a container's FROM becomes PATH, or gets into it when that is a folder. OWNERS: as the tar says; else all
 * is ours. */
must_use int transfer_write(const char *from, const char *path, bool owners, struct transfer *ret);
/* The same tar comes by IN, which is borrowed: read it from *RET, as far as it has nothing but FROM. */
must_use int transfer_pass(const char *from, int in, struct transfer *ret);
/* After the last byte. An exit code; the reason was printed. */
int transfer_end(struct transfer *t);

#endif
