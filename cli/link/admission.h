// SPDX-License-Identifier: Apache-2.0
/* cli/link/admission.h - ask a scheduler for a certificate, with a token; for `join` and `context create`.
 *
 * Role     the token's pin says whether the one that answers is the right one, before the secret is
 *          sent. The key is kept in DIR until the certificate is there: who asks again with it gets the
 *          same name, and the token is not used twice.
 * Thread   one.
 */
#ifndef ORLOP_CLI_ADMISSION_H
#define ORLOP_CLI_ADMISSION_H

#include "client.h"

struct admission {
    struct arena arena;
    const Orlop__JoinAnswer *answer; /* in the arena */
    char *key;
    struct host_ip own_address; /* by which that scheduler reaches us */
};

/* ADDRESS is HOST[:PORT], NAME what one would like to be called. An exit code with the reason printed. */
must_use int admission_ask(const char *dir, const char *address, const char *token,
                           const char *name, struct admission *ret);
/* Certificate, key and CAs into DIR: from then on it is a member. */
must_use int admission_save(const char *dir, const struct admission *a);
/* The next one asks with another key: with this one it would be given the same name and role again. */
void admission_forget(const char *dir);
void admission_fini(struct admission *a); /* of a zeroed one too */

/* HOST[:PORT] with a port; IPv6 with or without brackets, but with them where a port follows. "": it is
 * none. */
enum { ADDRESS_MAX = 264 };
const char *address_full(const char *address, char ret[static ADDRESS_MAX]);
/* Without the port that everybody uses, and then without brackets. */
const char *address_short(const char *address, char ret[static ADDRESS_MAX]);

#endif
