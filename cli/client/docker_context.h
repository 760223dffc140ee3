// SPDX-License-Identifier: Apache-2.0
/* Reads and writes Docker CLI contexts in DOCKER_CONFIG or ~/.docker. The endpoint is in
 * contexts/meta/HASH/meta.json and the TLS files in contexts/tls/HASH/docker; HASH is the SHA-256 of the name.
 * Exported contexts link to Orlop's files, so they follow certificate renewals. */
#ifndef ORLOP_CLI_CLIENT_DOCKER_CONTEXT_H
#define ORLOP_CLI_CLIENT_DOCKER_CONTEXT_H

#include "proto/base/err.h"

/* HOST is "unix://..." or "tcp://...". CERTIFICATES is an Orlop context directory, or NULL. Replaces only contexts
 * that Orlop wrote; otherwise -EEXIST. */
must_use int docker_context_write(const char *name, const char *host, const char *certificates,
                                  struct err *err);

struct docker_context {
    char *host; /* HOST:PORT */
    char *cas, *cert, *key;
};

/* Reads a TCP context with TLS. -ENOENT, -EINVAL. Always call docker_context_fini afterwards. */
must_use int docker_context_read(const char *name, struct docker_context *ret, struct err *err);
void docker_context_fini(struct docker_context *c);

#endif
