// SPDX-License-Identifier: Apache-2.0
/* ACME client (RFC 8555) that obtains one certificate with a new key for the scheduler (proto/ipc/acme.h). The ingress
 * proxies answer the http-01 challenge statelessly. Single-threaded; blocks. */
#ifndef ORLOP_FETCH_ACME_H
#define ORLOP_FETCH_ACME_H

#include "proto/ipc/acme.h"

/* RET must be zeroed, and receives the certificates or an error. */
void acme_get(const struct acme_order *order, struct acme_result *ret);

#endif
