// SPDX-License-Identifier: Apache-2.0
/* Adds the last log output of exited containers to `orlop why`, if the user may read logs. Limited to LAST_WORDS_MS
 * in total and LAST_WORDS_MAX bytes per line. */
#ifndef ORLOP_CLI_OUTPUT_EXIT_LOGS_H
#define ORLOP_CLI_OUTPUT_EXIT_LOGS_H

#include "cli/client/client.h"

enum { LAST_WORDS_MS = 2000, LAST_WORDS_MAX = 200 };

/* Extended lines are allocated in A. Unavailable logs are skipped. */
void last_words_add(struct client *c, Orlop__WhyAnswer *why, struct arena *a);

#endif
