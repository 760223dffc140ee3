// SPDX-License-Identifier: Apache-2.0
/* scheduler/core/group.h - the group `orlop`: its members use this machine's api.sock without sudo.
 *
 * Role     whoever may start containers may start one that has the whole machine: being in it is as good as being
 *          root, as with Docker's group. Without the group there is root alone.
 * Thread   [loop]: reads /etc/group and /etc/passwd; groups from elsewhere (LDAP) do not count.
 */
#ifndef ORLOP_SCHEDULER_CORE_GROUP_H
#define ORLOP_SCHEDULER_CORE_GROUP_H

#include <stdbool.h>
#include <sys/types.h>

#include "runtime/base/paths.h"

/* RUN can be passed through, and api.sock used, by its members. */
void group_let_in(const struct paths *p);
bool group_has(uid_t uid);

/* Of texts like /etc/group and /etc/passwd. -1: there is no such group. */
long group_parse_id(const char *group);
bool group_parse_member(const char *group, const char *passwd, uid_t uid);

#endif
