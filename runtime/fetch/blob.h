// SPDX-License-Identifier: Apache-2.0
/* runtime/fetch/blob.h - a blob into its file, going on with what is there.
 *
 * Role     hashes what comes, and what was there before; asks for the rest by Range, and again when the
 *          connection breaks; takes no byte more than the manifest says.
 * Thread   one owner.
 */
#ifndef ORLOP_FETCH_BLOB_H
#define ORLOP_FETCH_BLOB_H

#include "runtime/fetch/registry.h"
#include "runtime/image/fetch_protocol.h"

/* SAY: so many bytes are there. -EBADMSG: it is not what its digest says, and must go. */
must_use int fetch_blob(struct registry_line *l, const struct fetch_blob *b, int fd,
                        void (*say)(void *ctx, uint64_t bytes), void *ctx, struct err *err);

#endif
