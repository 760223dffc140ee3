// SPDX-License-Identifier: Apache-2.0
/* Ownership checks for files in shared directories such as /tmp. Thread-safe. */
#ifndef ORLOP_CLI_COMPOSE_OWNER_H
#define ORLOP_CLI_COMPOSE_OWNER_H

#include <sys/types.h>

/* True for the current user, root, and the user who ran sudo. */
bool owner_is_trusted(uid_t owner);
/* -EPERM: PATH is in a shared directory and has an untrusted owner; -ENOENT. Other users cannot replace a file that
 * passes. */
int owner_check_not_planted(const char *path);

#endif
