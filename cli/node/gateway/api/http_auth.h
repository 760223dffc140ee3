// SPDX-License-Identifier: Apache-2.0
/* Extracts the bearer token, and checks Host and Origin. Browsers never send a token automatically, unlike a cookie,
 * so the cross-site checks are defence in depth. No I/O. */
#ifndef ORLOP_CLI_GATEWAY_API_HTTP_AUTH_H
#define ORLOP_CLI_GATEWAY_API_HTTP_AUTH_H

#include "proto/identity/token.h"
#include "proto/model/tenant.h"

/* Absent headers are NULL. */
struct http_auth_headers {
    const char *host, *origin, *site /* Sec-Fetch-Site */;
    const char *authorization, *tenant /* Orlop-Tenant */, *protocols /* Sec-WebSocket-Protocol */;
};

/* Without TLS, this is the only defence against DNS rebinding. Any port is accepted, to allow tunnels. */
bool http_auth_is_loopback(const char *host);
/* True for a same-origin request or a non-browser client. */
bool http_auth_same_origin(const struct http_auth_headers *h, bool secure);
/* Reads the headers, or the subprotocols "bearer.TOKEN" and "tenant.NAME", since a browser's WebSocket cannot set
 * headers. Fails with -ENOKEY or -EINVAL. */
must_use int http_auth_read_bearer(const struct http_auth_headers *h,
                                   uint8_t ret_secret[static TOKEN_SECRET_LEN],
                                   char ret_tenant[static TENANT_NAME_MAX], struct err *err);
/* True if the comma-separated LIST (may be NULL) contains WORD. */
bool http_auth_list_contains(const char *list, const char *word);

#endif
