// SPDX-License-Identifier: Apache-2.0
/* A deploy token is a context's certificate, key and addresses as one line, for the secret store of a CI system. Unlike
 * a join token it adds no member each time it is used, and revoking that one certificate ends all access. */
#ifndef ORLOP_CLI_CLIENT_DEPLOY_TOKEN_H
#define ORLOP_CLI_CLIENT_DEPLOY_TOKEN_H

#include "proto/base/err.h"

enum { DEPLOY_TOKEN_MAX = 64 << 10 };

/* Encodes the context in DIR. Free *RET with mem_free. */
must_use int deploy_token_export(const char *dir, char **ret, struct err *err);
/* Creates the context in DIR. White space in TOKEN is ignored. -EINVAL: it is not valid, and nothing was written. */
must_use int deploy_token_import(const char *token, const char *dir, struct err *err);

#endif
