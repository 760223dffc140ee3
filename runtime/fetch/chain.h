// SPDX-License-Identifier: Apache-2.0
/* runtime/fetch/chain.h - a server's certificates are not read if that could take long.
 *
 * Role     OpenSSL decodes all keys of a chain before it asks whom we trust. With another library nothing is done.
 * Thread   that of the handle.
 */
#ifndef ORLOP_FETCH_CHAIN_H
#define ORLOP_FETCH_CHAIN_H

#include <curl/curl.h>

#include "runtime/base/err.h"

/* For the connections that CURL makes from now on. A handshake with such a chain fails, and WHY, which has to outlive
 * them, says so: -EKEYREJECTED. */
void fetch_guard_chains(CURL *curl, struct err *why);

#endif
