// SPDX-License-Identifier: Apache-2.0
/* Measures and copies volume directories. */
#ifndef ORLOP_CLI_NODE_MIGRATE_VOLUME_DIR_H
#define ORLOP_CLI_NODE_MIGRATE_VOLUME_DIR_H

#include <stdint.h>

#include "cli/core/cli.h"

/* Adds PATH's disk usage to *BYTES. Returns 0 or a negative errno. */
must_use int volume_dir_measure(const char *path, uint64_t *bytes);
/* Makes TO an exact copy of FROM, creating it if needed, and syncs it. Returns 0 or an exit code. */
must_use int volume_dir_copy(const char *from, const char *to);

#endif
