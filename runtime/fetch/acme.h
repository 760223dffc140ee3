// SPDX-License-Identifier: Apache-2.0
/* Orders one certificate from an ACME server (RFC 8555), or fetches its renewal information (RFC 9773). Blocking. */
#ifndef ORLOP_RUNTIME_FETCH_ACME_H
#define ORLOP_RUNTIME_FETCH_ACME_H

#include "proto/ipc/acme.h"

/* SOLVER is the socket of the process that publishes the challenge: lego.h for DNS, else the scheduler. RET must be
 * zeroed. */
void acme_get_cert_or_renewal_info(const struct acme_order *order, int solver,
                                   struct acme_result *ret);

#endif
