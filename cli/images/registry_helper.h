// SPDX-License-Identifier: Apache-2.0
/* cli/images/registry_helper.h - `docker-credential-NAME`: programs that keep logins in a keychain or fetch them from a
 * cloud.
 *
 * Role     one question, one answer, on its standard input and output; what it says on stderr is shown.
 * Thread   one; waits up to HELPER_MS, as it may ask a person.
 */
#ifndef ORLOP_CLI_REGISTRY_HELPER_H
#define ORLOP_CLI_REGISTRY_HELPER_H

#include "registry_auth.h"

/* KEY as registry_key() gives it. -ENOENT: it has none. */
must_use int registry_helper_get(const char *name, const char *key, struct registry_login *ret,
                                 struct err *err);
must_use int registry_helper_store(const char *name, const char *key,
                                   const struct registry_login *l, struct err *err);
must_use int registry_helper_erase(const char *name, const char *key, struct err *err);

#endif
