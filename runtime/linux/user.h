// SPDX-License-Identifier: Apache-2.0
/* Resolves "user[:group]" in the container's untrusted /etc/passwd and /etc/group. Malformed lines are ignored.
 * Digits are always an ID, so an image cannot map the user "1000" to root.
 * Uses no heap or NSS, so it is safe between clone and exec. Input beyond USER_LINE_MAX and USER_FILE_MAX is
 * ignored; more than USER_GROUPS_MAX groups is an error. */
#ifndef ORLOP_RUNTIME_LINUX_USER_H
#define ORLOP_RUNTIME_LINUX_USER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "proto/base/err.h"
#include "proto/platform/os_names.h"

enum {
    USER_HOME_MAX = 256,
    USER_GROUPS_MAX = 256,
    USER_NAME_MAX = OS_USER_MAX,
    USER_LINE_MAX = 4096,
    USER_FILE_MAX = 4 << 20,
};

/* UIDs reserved for micro-VM jails, far from ordinary users and /etc/subuid. The kernel has per-user limits, such as
 * descriptors in flight, so a process with a jail's UID could make its execs and health checks fail. */
enum { USER_JAILS_FIRST = 0x60000000, USER_JAILS = 0x10000000 };
/* The descriptors that the agent parks in a socket count for this UID, which would be the jail of inode 0. */
enum { USER_PARKED_DESCRIPTORS = USER_JAILS_FIRST };

struct user_identity {
    uid_t uid;
    gid_t gid;
    gid_t groups[USER_GROUPS_MAX]; /* supplementary */
    size_t n_groups;
    char home[USER_HOME_MAX]; /* "/" when unknown */
};

/* ROOT is the container's root directory. -EINVAL: USER is malformed or not found. */
must_use int user_lookup(int root, const char *user, struct user_identity *ret, struct err *err);
/* For callers outside the container's cgroup, which must avoid opening devices: see os_reopen_to_read. */
must_use int user_lookup_outside(int root, const char *user, struct user_identity *ret,
                                 struct err *err);

#endif
