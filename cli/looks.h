// SPDX-License-Identifier: Apache-2.0
/* cli/looks.h - whether output has colours and is redrawn in place: --ansi and --progress.
 *
 * Thread   one; set before the verb runs, for the whole process.
 */
#ifndef ORLOP_CLI_LOOKS_H
#define ORLOP_CLI_LOOKS_H

#include <stdbool.h>

#include "runtime/base/err.h"

/* NULL: as the terminal is. -EINVAL: a word that is none of theirs. */
must_use int looks_set(const char *ansi, const char *progress, struct err *err);
bool looks_colored(int fd);
bool looks_redrawn(int fd); /* progress is */
bool looks_quiet(void);     /* there is none */

#endif
