// SPDX-License-Identifier: Apache-2.0
/* cli/link/context.h - clusters that are used from elsewhere, as `docker context` has them.
 *
 * Role     a context is a folder of CONFIG/contexts with a certificate of role admin or viewer, the CAs
 *          and the schedulers' addresses (proto/identity). CONFIG is ORLOP_CONFIG_DIR, or orlop in
 *          XDG_CONFIG_HOME or ~/.config. Which one: --context, else ORLOP_CONTEXT, else what `orlop
 *          context use` said. "default" is this machine's own api.sock.
 * Thread   one.
 */
#ifndef ORLOP_CLI_CONTEXT_H
#define ORLOP_CLI_CONTEXT_H

#include "client.h"

enum { CONTEXT_PATH_MAX = 512, CONTEXT_NAME_MAX = 64 };

/* False: this machine's own. */
bool context_current(const struct cli *cli, char ret[static CONTEXT_NAME_MAX]);
/* The folder of context NAME, or of all for "". False: there is no home for it. */
bool context_path(const char *name, char ret[static CONTEXT_PATH_MAX]);
/* The file with the name of the one that `context use` chose. */
bool context_chosen(char ret[static CONTEXT_PATH_MAX]);
/* 0, or an exit code with the reason printed. */
must_use int context_check_name(const char *name);
/* Connect to one of its schedulers that can serve. Negative errno with a sentence. */
must_use int context_open(const char *name, struct client **ret, struct err *err);

#endif
