// SPDX-License-Identifier: Apache-2.0
/* cli/http/api/gate.h - who gets in, by the headers of a request. Pure.
 *
 * Role     a token is never sent by a browser of its own accord, as a cookie would be: so another site has nothing to ride
 *          on. These checks are the second lock.
 */
#ifndef ORLOP_CLI_HTTP_API_GATE_H
#define ORLOP_CLI_HTTP_API_GATE_H

#include <stdbool.h>

#include "proto/identity/token.h"
#include "proto/tenant.h"

/* NULL: the request has none. */
struct gate_headers {
    const char *host, *origin, *site /* Sec-Fetch-Site */;
    const char *authorization, *tenant /* Orlop-Tenant */, *protocols /* Sec-WebSocket-Protocol */;
};

/* Without TLS nothing else tells this machine from a name that somebody has pointed at it (DNS rebinding). Any port: it may
 * be the end of a tunnel. */
bool gate_is_loopback(const char *host);
/* A program has sent it, or a page of this very origin. */
bool gate_is_own_site(const struct gate_headers *h, bool secure);
/* From the headers, or from the protocols "bearer.TOKEN" and "tenant.NAME": a page's WebSocket can set no others.
 * -ENOKEY, -EINVAL. */
must_use int gate_read_bearer(const struct gate_headers *h,
                              uint8_t ret_secret[static TOKEN_SECRET_LEN],
                              char ret_tenant[static TENANT_NAME_MAX], struct err *err);
/* LIST (NULL allowed), with commas between its words, has WORD. */
bool gate_lists(const char *list, const char *word);

#endif
