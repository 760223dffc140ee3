// SPDX-License-Identifier: Apache-2.0
/* Resolves a tag or digest to the image manifest for one platform. Not thread-safe. */
#ifndef ORLOP_FETCH_MANIFEST_H
#define ORLOP_FETCH_MANIFEST_H

#include "runtime/fetch/registry.h"

/* Writes the documents for FETCH_FOUND to FD. -ENOEXEC: no manifest matches the platform; the message lists the
 * available ones. */
must_use int fetch_manifest(struct registry_conn *l, int fd, struct fetch_reply *ret,
                            struct err *err);

#endif
