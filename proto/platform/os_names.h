// SPDX-License-Identifier: Apache-2.0
/* Parses names of signals, capabilities, resource limits and users. The functions are pure and use no heap, so they
 * are safe between clone and exec. */
#ifndef ORLOP_PROTO_PLATFORM_OS_NAMES_H
#define ORLOP_PROTO_PLATFORM_OS_NAMES_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/err.h"

/* "SIGTERM", "TERM", "15", "RTMIN+3" -> number; -EINVAL. */
must_use int words_signal(const char *text, struct err *err);

/* "NET_ADMIN", "cap_net_admin" -> its bit; "ALL" -> all bits. -EINVAL. */
must_use int words_capability(const char *text, uint64_t *ret_bits, struct err *err);
const char *words_of_capability(unsigned number); /* "NET_ADMIN"; at most CAP_LAST_CAP */
uint64_t words_default_capabilities(void);        /* of every container, a tenant's too */

/* "nofile" -> RLIMIT_NOFILE; -EINVAL. */
must_use int words_rlimit(const char *text, struct err *err);
const char *words_of_rlimit(unsigned resource); /* "nofile" */

/* Splits "user[:group]" into names or numbers, each "" when absent. -EINVAL if malformed. */
enum { WORDS_USER_MAX = 256 };
struct words_user {
    char user[WORDS_USER_MAX];
    char group[WORDS_USER_MAX];
};
must_use int words_user(const char *text, struct words_user *ret, struct err *err);
/* Parses a decimal ID up to 4294967294; (uid_t) -1 is reserved. */
must_use int words_uid(const char *text, uint32_t *ret);
bool words_is_number(const char *text);    /* digits only: never a name */
bool words_is_user_name(const char *text); /* valid as the first field of passwd */

#endif
