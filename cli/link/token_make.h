// SPDX-License-Identifier: Apache-2.0
/* cli/link/token_make.h - a new token, to join with or for the HTTP API: `token create`, `init`, `dev`, `dashboard`. [any] */
#ifndef ORLOP_CLI_TOKEN_MAKE_H
#define ORLOP_CLI_TOKEN_MAKE_H

#include "client.h"
#include "proto/identity/token.h"

/* How a command that is printed takes its token: all users of a machine can read arguments, also those of sudo. Behind a
 * pipe, sudo in front would get the token. It stays the last word, for scripts that cut it out. */
#define TOKEN_BY_STDIN "--token - <<< %s"

struct token_wish {
    const char *role;
    int64_t ttl_ms;
    uint32_t uses; /* 0: any number */
    Orlop__TokenKind kind;
};

/* Its secret is made here, and only its hash sent. CLUSTER: NULL for one of the API. An exit code with the reason printed. */
must_use int token_make(struct client *c, const Orlop__Cluster *cluster,
                        const struct token_wish *wish, char ret[static TOKEN_TEXT_MAX]);

#endif
