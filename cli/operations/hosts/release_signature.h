// SPDX-License-Identifier: Apache-2.0
/* Verifies the signature of a release's checksums with `ssh-keygen -Y`, as deploy/install.sh does. */
#ifndef ORLOP_CLI_OPERATIONS_HOSTS_RELEASE_SIGNATURE_H
#define ORLOP_CLI_OPERATIONS_HOSTS_RELEASE_SIGNATURE_H

#include "proto/base/err.h"

enum { RELEASE_KEYS_BYTES = 8 << 10 };

struct release_keys {
    const char *lines; /* SSH public keys, each with a line feed; "": none */
    const char *name;  /* for messages */
};

/* Returns only the public keys of FILE, in case it is the private key by mistake. The caller frees RET. */
must_use int release_signature_read_keys(const char *file, char **ret, struct err *err);

/* Checks the signature in the file SIGNATURE. TEXT is what the caller has read, so that it cannot change between its
 * verification and its use. */
must_use int release_signature_verify(const char *signature, const char *text,
                                      const struct release_keys *keys, struct err *err);

#endif
