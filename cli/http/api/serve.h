// SPDX-License-Identifier: Apache-2.0
/* cli/http/api/serve.h - Orlop's own HTTP API and its page: which path means what. README.md
 *
 * Thread   [loop].
 * Limits   connections of tokens that are not an admin's: SERVE_OF_TENANT for each tenant, SERVE_OF_VIEWERS for viewers.
 */
#ifndef ORLOP_CLI_HTTP_API_SERVE_H
#define ORLOP_CLI_HTTP_API_SERVE_H

#include "cli/http/server.h"

enum { SERVE_OF_TENANT = 128, SERVE_OF_VIEWERS = 1024, SERVE_LOGIN_MAX = 1024 };
enum { SERVE_SMALL_BODY = 4096 }; /* larger ones of viewers are paced */

/* Before the process gives up its rights. Clients of a LISTENER that is not TCP have come by TLS. */
void serve_prepare(int listener);

extern const struct http_ops serve_ops; /* ctx: struct orlop */

#endif
