// SPDX-License-Identifier: Apache-2.0
/* Pushes a blob or manifest with the sequence that all registries support: POST, one PATCH, PUT. Blobs in the
 * image's `from` repository are mounted instead. Not thread-safe. */
#ifndef ORLOP_FETCH_PUSH_H
#define ORLOP_FETCH_PUSH_H

#include "runtime/fetch/registry.h"
#include "runtime/image/fetch_protocol.h"

/* SAY reports progress. *ret_was_there: no upload was needed. The digest in B changes if an OCI manifest had to be
 * converted to Docker media types. */
must_use int push_blob(struct registry_conn *l, struct fetch_blob *b, int fd,
                       void (*say)(void *ctx, uint64_t bytes), void *ctx, bool *ret_was_there,
                       struct err *err);

#endif
