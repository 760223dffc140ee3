// SPDX-License-Identifier: Apache-2.0
/* runtime/fetch/acme.h - one certificate from an ACME server (RFC 8555), for the scheduler: proto/acme.h.
 *
 * Role     account, order, the challenge http-01, a new key, the certificates. The challenge is the proxies' to answer, who
 *          need no word of it.
 * Thread   one; it waits for the server.
 */
#ifndef ORLOP_FETCH_ACME_H
#define ORLOP_FETCH_ACME_H

#include "proto/acme.h"

/* RET, all zeros, gets certificates or a refusal. */
void acme_get(const struct acme_order *order, struct acme_result *ret);

#endif
