// SPDX-License-Identifier: Apache-2.0
/* Certificate enrollment with a join token, for `join` and `context create`. The token's CA pin authenticates the
 * scheduler before the secret is sent. The key stays in DIR until the certificate is saved, so a retry gets the same
 * name and does not use the token again. */
#ifndef ORLOP_CLI_CLIENT_ENROLL_H
#define ORLOP_CLI_CLIENT_ENROLL_H

#include "client.h"

struct admission {
    struct arena arena;
    const Orlop__JoinAnswer *answer; /* in the arena */
    char *key;
    struct host_ip own_address; /* local address of the connection */
};

/* ADDRESS is HOST[:PORT]; NAME is the preferred name. Prints errors and returns an exit code. */
must_use int enroll_request(const char *dir, const char *address, const char *token,
                            const char *name, struct admission *ret);
/* Saves the certificate, key and CAs in DIR. */
must_use int enroll_save(const char *dir, const struct admission *a);
/* Deletes the pending key, so that the next request can get another name and role. */
void enroll_delete_pending_key(const char *dir);
void enroll_fini(struct admission *a); /* accepts a zeroed struct */

/* Adds the default port to HOST[:PORT]. IPv6 needs brackets before a port. Returns "" if invalid. */
enum { ADDRESS_MAX = 264 };
const char *address_with_port(const char *address, char ret[static ADDRESS_MAX]);
/* Strips the default port, and with it any brackets. */
const char *address_without_default_port(const char *address, char ret[static ADDRESS_MAX]);

#endif
