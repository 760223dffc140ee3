// SPDX-License-Identifier: Apache-2.0
/* Creates join tokens and HTTP API tokens. */
#ifndef ORLOP_CLI_CLIENT_TOKEN_CREATE_H
#define ORLOP_CLI_CLIENT_TOKEN_CREATE_H

#include "client.h"
#include "proto/identity/token.h"

/* Suggested commands pass the token on stdin, because all local users can read arguments. Unlike a pipe, this works
 * with sudo in front. The token stays last, for scripts that extract it. */
#define TOKEN_BY_STDIN "--token - <<< %s"

struct token_options {
    const char *role;
    int64_t ttl_ms;
    uint32_t uses; /* 0: any number */
    Orlop__TokenKind kind;
    const char *user, *app; /* its owner, and the app of a deploy token; either may be NULL */
    struct strv apps;       /* of a developer; borrowed */
    Orlop__BuildPermission *build; /* may be NULL */
};

/* Generates the secret locally and sends only its hash. CLUSTER is NULL for an API token. Prints errors and returns
 * an exit code. */
must_use int client_create_token(struct client *c, const Orlop__Cluster *cluster,
                                 const struct token_options *wish, char ret[static TOKEN_TEXT_MAX]);

#endif
