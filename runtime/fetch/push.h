// SPDX-License-Identifier: Apache-2.0
/* runtime/fetch/push.h - a blob or a manifest into its registry, as every registry is used to it: POST, one PATCH
 * with all bytes, PUT. What the registry has in the image's `from` is taken over there. One owner. */
#ifndef ORLOP_FETCH_PUSH_H
#define ORLOP_FETCH_PUSH_H

#include "runtime/fetch/registry.h"
#include "runtime/image/fetch_protocol.h"

/* SAY: so many bytes have gone. *ret_was_there: none had to. B's digest is another one behind a manifest of OCI that
 * the registry takes only with Docker's types. */
must_use int push_blob(struct registry_line *l, struct fetch_blob *b, int fd,
                       void (*say)(void *ctx, uint64_t bytes), void *ctx, bool *ret_was_there,
                       struct err *err);

#endif
