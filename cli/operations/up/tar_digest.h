// SPDX-License-Identifier: Apache-2.0
/* A digest of an archive that ignores modification times and the order of members, which differ between checkouts. */
#ifndef ORLOP_CLI_OPERATIONS_UP_TAR_DIGEST_H
#define ORLOP_CLI_OPERATIONS_UP_TAR_DIGEST_H

#include <stddef.h>

#include "cli/images/files.h"

/* FD has the output of tree_pack between the offsets START and END. */
must_use int tar_digest(int fd, size_t start, size_t end, char ret[static FILES_HEX]);

#endif
