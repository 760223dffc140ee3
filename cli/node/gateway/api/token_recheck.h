// SPDX-License-Identifier: Apache-2.0
/* Revalidates the tokens of authenticated connections every TOKEN_RECHECK_MS, since an idle connection would never be
 * rejected otherwise. Connections whose token is no longer valid become unauthenticated. Event loop only. */
#ifndef ORLOP_CLI_GATEWAY_API_TOKEN_RECHECK_H
#define ORLOP_CLI_GATEWAY_API_TOKEN_RECHECK_H

#include "cli/node/gateway/server/call.h"

enum { TOKEN_RECHECK_MS = 5000 };

/* Tracks the token that has just authenticated C's connection. */
void token_recheck_add(struct call *c);

#endif
