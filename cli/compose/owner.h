// SPDX-License-Identifier: Apache-2.0
/* cli/compose/owner.h - whose files are believed in a folder where others write, too. [any] */
#ifndef ORLOP_CLI_COMPOSE_OWNER_H
#define ORLOP_CLI_COMPOSE_OWNER_H

#include <stdbool.h>
#include <sys/types.h>

/* We, the machine, or who has become root to do this. */
bool owner_is_trusted(uid_t owner);
/* -EPERM: another user has put PATH into a folder like /tmp; -ENOENT: it is not there. One that has passed cannot be
 * replaced there. */
int owner_check(const char *path);

#endif
