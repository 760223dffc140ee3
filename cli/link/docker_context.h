// SPDX-License-Identifier: Apache-2.0
/* cli/link/docker_context.h - contexts as the program `docker` keeps them, in DOCKER_CONFIG or ~/.docker.
 *
 * Role     contexts/meta/HASH/meta.json says where one leads, contexts/tls/HASH/docker has ca.pem, cert.pem and key.pem.
 *          HASH is the SHA-256 of its name. Those that are written here link to the files of Orlop's context, so that
 *          they have each new certificate.
 * Thread   one.
 */
#ifndef ORLOP_CLI_DOCKER_CONTEXT_H
#define ORLOP_CLI_DOCKER_CONTEXT_H

#include "runtime/base/err.h"

/* HOST: "unix://..." or "tcp://...". CERTIFICATES: the folder of a context of Orlop's; NULL: none. One that is there is
 * replaced if it was written here, else -EEXIST. */
must_use int docker_context_write(const char *name, const char *host, const char *certificates,
                                  struct err *err);

struct docker_context {
    char *host; /* HOST:PORT */
    char *cas, *cert, *key;
};

/* One that leads to a port, with TLS. -ENOENT, -EINVAL. End it with docker_context_fini, whatever it returns. */
must_use int docker_context_read(const char *name, struct docker_context *ret, struct err *err);
void docker_context_fini(struct docker_context *c);

#endif
