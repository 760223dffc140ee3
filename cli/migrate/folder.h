// SPDX-License-Identifier: Apache-2.0
/* cli/migrate/folder.h - the files of a volume. Thread: one. */
#ifndef ORLOP_CLI_MIGRATE_FOLDER_H
#define ORLOP_CLI_MIGRATE_FOLDER_H

#include <stdint.h>

#include "cli/cli.h"

/* Adds what it takes on its disk. Negative errno. */
must_use int folder_measure(const char *path, uint64_t *bytes);
/* TO, which is made where it is missing, has FROM's files and no others, on the disk. 0 or an exit code. */
must_use int folder_copy(const char *from, const char *to);

#endif
