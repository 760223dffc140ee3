// SPDX-License-Identifier: Apache-2.0
/* Dispatches requests for Orlop's HTTP API and dashboard. Each tenant may have SERVE_OF_TENANT connections, and all
 * viewers together SERVE_OF_VIEWERS. Event loop only. */
#ifndef ORLOP_CLI_GATEWAY_API_SERVE_H
#define ORLOP_CLI_GATEWAY_API_SERVE_H

#include "cli/node/gateway/server/server.h"

enum { SERVE_OF_TENANT = 128, SERVE_OF_VIEWERS = 1024, SERVE_LOGIN_MAX = 8192 };
enum { SERVE_SMALL_BODY = 4096 }; /* viewers' larger bodies are rate-limited */

/* Call before dropping privileges. Clients of a non-TCP LISTENER, and those of a proxy, have arrived through TLS. */
void serve_init_and_preload(int listener, const struct http_ops *ops);

/* Their ctx is a struct orlop. The last three are for clients behind a route's proxy. */
extern const struct http_ops serve_ops, serve_proxied_ops, serve_webhook_ops, serve_guest_ops;

#endif
