// SPDX-License-Identifier: Apache-2.0
/* Adds the last log output of exited containers to `orlop why`, if the user may read logs. Limited to EXIT_LOGS_MS
 * in total and EXIT_LOGS_MAX bytes per line. */
#ifndef ORLOP_CLI_OUTPUT_EXIT_LOGS_H
#define ORLOP_CLI_OUTPUT_EXIT_LOGS_H

#include "cli/client/client.h"

enum { EXIT_LOGS_MS = 2000, EXIT_LOGS_MAX = 200 };

/* Extended lines are allocated in A. Unavailable logs are skipped. */
void exit_logs_append_last_lines(struct client *c, Orlop__WhyAnswer *why, struct arena *a);

#endif
