// SPDX-License-Identifier: Apache-2.0
/* Prompts for input and secrets; other users can read arguments and the environment. Functions print errors and
 * return an exit code. Free secrets with prompt_free_secret, and other results with mem_free. */
#ifndef ORLOP_CLI_OUTPUT_PROMPT_H
#define ORLOP_CLI_OUTPUT_PROMPT_H

#include "proto/base/err.h"
#include "proto/identity/passphrase.h"

/* Reads a line from the terminal, without echo if SECRET. OTHERWISE is the option to suggest when there is no
 * terminal. */
must_use int prompt_line(const char *question, bool secret, const char *otherwise, char **ret);
/* Asks whether to continue; 0 means yes. IDLE, which may be NULL, is called every IDLE_MS until the user responds. */
must_use int prompt_confirm(void (*idle)(void *ctx), void *ctx, int idle_ms);
/* Reads FILE ("-": stdin), or prompts if FILE is NULL. A passphrase that IS_NEW is prompted for twice, and must have no
 * defect. */
must_use int prompt_passphrase(const char *file, bool is_new, struct passphrase *ret);
/* Copies the --token argument GIVEN and erases it from argv. "-" prompts or reads stdin. */
must_use int prompt_token(const char *given, char **ret);
void prompt_free_secret(char *secret); /* NULL allowed */

#endif
