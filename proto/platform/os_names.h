// SPDX-License-Identifier: Apache-2.0
/* Parses names of signals, capabilities, resource limits and users. The functions are pure and use no heap, so they
 * are safe between clone and exec. */
#ifndef ORLOP_PROTO_PLATFORM_OS_NAMES_H
#define ORLOP_PROTO_PLATFORM_OS_NAMES_H

#include <stdint.h>

#include "proto/base/err.h"

/* "SIGTERM", "TERM", "15", "RTMIN+3" -> number; -EINVAL. */
must_use int os_signal(const char *text, struct err *err);

/* "NET_ADMIN", "cap_net_admin" -> its bit; "ALL" -> all bits. -EINVAL. */
must_use int os_capability(const char *text, uint64_t *ret_bits, struct err *err);
const char *os_capability_name(unsigned number); /* "NET_ADMIN"; at most CAP_LAST_CAP */
uint64_t os_default_capabilities(void);          /* of every container, a tenant's too */

/* "nofile" -> RLIMIT_NOFILE; -EINVAL. */
must_use int os_rlimit(const char *text, struct err *err);
const char *os_rlimit_name(unsigned resource); /* "nofile" */

/* Splits "user[:group]" into names or numbers, each "" when absent. -EINVAL if malformed. */
enum { OS_USER_MAX = 256 };
struct words_user {
    char user[OS_USER_MAX];
    char group[OS_USER_MAX];
};
must_use int os_user(const char *text, struct words_user *ret, struct err *err);
/* Parses a decimal ID up to 4294967294; (uid_t) -1 is reserved. */
must_use int os_uid(const char *text, uint32_t *ret);
bool os_is_number(const char *text);    /* digits only: never a name */
bool os_is_user_name(const char *text); /* valid as the first field of passwd */

#endif
