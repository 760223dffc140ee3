// SPDX-License-Identifier: Apache-2.0
/* Process-wide output style (--ansi and --progress), set before the command runs. */
#ifndef ORLOP_CLI_CORE_OUTPUT_STYLE_H
#define ORLOP_CLI_CORE_OUTPUT_STYLE_H

#include "proto/base/err.h"

/* NULL means auto-detect. Returns -EINVAL for an unknown value. */
must_use int style_set(const char *ansi, const char *progress, struct err *err);
bool style_colored(int fd);
bool style_can_redraw_progress(int fd); /* progress is redrawn in place */
bool style_quiet(void);                 /* progress is hidden */

#endif
