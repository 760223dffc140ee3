// SPDX-License-Identifier: Apache-2.0
/* cli/screen/last_words.h - what a container printed before it ended, behind the line of `why` that tells of its end.
 *
 * Role     asks for the logs as `orlop logs` does: who may not read them gets none.
 * Thread   one.
 * Limits   LAST_WORDS_MS for all of them together; LAST_WORDS_MAX bytes of a line.
 */
#ifndef ORLOP_CLI_LAST_WORDS_H
#define ORLOP_CLI_LAST_WORDS_H

#include "cli/link/client.h"

enum { LAST_WORDS_MS = 2000, LAST_WORDS_MAX = 200 };

/* The lines of WHY that have some are in A then. A log that does not come is left out: the line says what is
 * known without it. */
void last_words_add(struct client *c, Orlop__WhyAnswer *why, struct arena *a);

#endif
