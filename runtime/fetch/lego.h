// SPDX-License-Identifier: Apache-2.0
/* Publishes the TXT record of a DNS challenge with lego 4 or 5, which implements the DNS providers' APIs.
 *
 * lego never contacts the CA. The version in Debian 12 and 13 (4.9.1) gives up at the first 503, even if that loses an
 * issued certificate, has no renewal information, and takes the external account key only as an argument. It also has no
 * command that only publishes a record, so it receives the CA's challenge from a local endpoint (lego_endpoint.h).
 *
 * A solver process runs both, because the ACME client's sandbox cannot execute programs. It has its own user ID and a
 * private /tmp, and is killed when its parent exits. All functions block. */
#ifndef ORLOP_RUNTIME_FETCH_LEGO_H
#define ORLOP_RUNTIME_FETCH_LEGO_H

#include "proto/ipc/acme.h"

/* Forks the solver, and returns its socket. Call as root, before any thread or sandbox exists. */
must_use int lego_fork_dns_solver(const struct acme_order *order, struct err *err);
/* Returns true once the zone's name servers have the record for TOKEN. Call at most once. */
bool lego_publish_dns_record(int solver, const char *token, char error[static ACME_REFUSAL_MAX]);
/* Has lego remove the record. A failure is ignored, as a stale record authorizes nothing. */
void lego_remove_dns_record(int solver);

#endif
