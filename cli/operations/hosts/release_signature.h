// SPDX-License-Identifier: Apache-2.0
/* Verifies the signature of a release's checksums with `ssh-keygen -Y`, as deploy/install.sh does. */
#ifndef ORLOP_CLI_OPERATIONS_HOSTS_RELEASE_SIGNATURE_H
#define ORLOP_CLI_OPERATIONS_HOSTS_RELEASE_SIGNATURE_H

#include "proto/base/err.h"

/* Checks PATH.sig against the SSH public keys in KEY_FILE. TEXT is what the caller read from PATH, so that the file
 * cannot change between its verification and its use. */
must_use int release_signature_verify(const char *path, const char *text, const char *key_file,
                                      struct err *err);

#endif
