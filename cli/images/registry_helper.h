// SPDX-License-Identifier: Apache-2.0
/* Runs Docker credential helpers (`docker-credential-NAME`) over stdin and stdout, passing stderr through. Blocks
 * for up to HELPER_MS, since a helper may prompt the user. */
#ifndef ORLOP_CLI_REGISTRY_HELPER_H
#define ORLOP_CLI_REGISTRY_HELPER_H

#include "registry_auth.h"

/* KEY as registry_canonical_key() gives it. -ENOENT: it has none. */
must_use int registry_helper_get(const char *name, const char *key, struct registry_login *ret,
                                 struct err *err);
must_use int registry_helper_store(const char *name, const char *key,
                                   const struct registry_login *l, struct err *err);
must_use int registry_helper_erase(const char *name, const char *key, struct err *err);

#endif
