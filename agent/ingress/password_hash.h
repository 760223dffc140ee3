// SPDX-License-Identifier: Apache-2.0
/* Verifies passwords against htpasswd hashes. Not thread-safe. */
#ifndef ORLOP_AGENT_INGRESS_PASSWORD_HASH_H
#define ORLOP_AGENT_INGRESS_PASSWORD_HASH_H

#include "proto/base/err.h"

/* Call first. Loads the host's libcrypt, which HAProxy also needs, so that other nodes do not depend on it. */
must_use int password_hash_init(struct err *err);
/* False also for a hash that route_check_password_hash rejects. */
bool password_hash_matches(const char *hash, const char *password);

#endif
