// SPDX-License-Identifier: Apache-2.0
/* cli/up/file_changed.h - whether the Compose file says something else than what runs: a `restart` starts
 * the same again, and people expect otherwise.
 *
 * Thread   one.
 */
#ifndef ORLOP_CLI_FILE_CHANGED_H
#define ORLOP_CLI_FILE_CHANGED_H

#include "cli/args.h"

/* A sentence on stderr for the services of NAMES (or containers; none: all) that `up` would replace. Nothing when there is no
 * Compose file here, or it cannot be used: that is for `up` to say. */
void file_changed_say(struct cli *cli, const struct args *names);

#endif
