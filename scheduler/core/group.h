// SPDX-License-Identifier: Apache-2.0
/* The Unix group `orlop`, whose members can use api.sock without sudo. Like Docker's group, it is equivalent to
 * root. Only /etc/group and /etc/passwd are read, not LDAP. Loop thread only. */
#ifndef ORLOP_SCHEDULER_CORE_GROUP_H
#define ORLOP_SCHEDULER_CORE_GROUP_H

#include <sys/types.h>

#include "proto/base/paths.h"

/* Gives the group access to api.sock, and search permission on RUN. */
void group_grant_api_socket_access(const struct paths *p);
bool group_orlop_has_uid(uid_t uid);
/* Names the user of the local process PID: the one who ran sudo, the name of UID, or its number. "": the process is one of
 * Orlop's own, such as the agent or a worker of docker.sock. */
void group_get_caller_user_name(uid_t uid, pid_t pid, char *ret, size_t size);

/* Parse the contents of /etc/group and /etc/passwd. -1: no such group. */
long group_parse_id(const char *group);
bool group_text_has_member(const char *group, const char *passwd, uid_t uid);

#endif
