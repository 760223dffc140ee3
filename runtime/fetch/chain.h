// SPDX-License-Identifier: Apache-2.0
/* Rejects server certificate chains that are expensive to parse, because OpenSSL decodes every key before verifying
 * trust. Does nothing with other TLS libraries. Runs on the handle's thread. */
#ifndef ORLOP_FETCH_CHAIN_H
#define ORLOP_FETCH_CHAIN_H

#include <curl/curl.h>

#include "proto/base/err.h"

/* Applies to future connections of CURL. A rejected handshake sets WHY, which must outlive them, to -EKEYREJECTED. */
void fetch_reject_costly_cert_chains(CURL *curl, struct err *why);

#endif
