// SPDX-License-Identifier: Apache-2.0
/* cli/screen/ask.h - what people type, and passwords: never from an argument or the environment, where others can read them.
 *
 * Thread   one. What is returned is the caller's: ask_forget, or mem_free when it is no secret.
 */
#ifndef ORLOP_CLI_ASK_H
#define ORLOP_CLI_ASK_H

#include <stdbool.h>

#include "runtime/base/err.h"

/* One line of the terminal. SECRET: nothing of it is shown. OTHERWISE: what else to do where there is no terminal. 0 or
 * an exit code with the reason printed. */
must_use int ask_line(const char *question, bool secret, const char *otherwise, char **ret);
/* The first line of FILE; "-": of the standard input; NULL: it is asked for, and TWICE to be sure. The same. */
must_use int ask_passphrase(const char *file, bool twice, char **ret);
/* GIVEN: that of `--token`, which is overwritten there, where all users of the machine can read it; "-": it is asked for,
 * or is the standard input. The same. */
must_use int ask_token(const char *given, char **ret);
void ask_forget(char *secret); /* NULL allowed */

#endif
