// SPDX-License-Identifier: Apache-2.0
/* Resumable blob download. It hashes existing and new data, resumes with Range requests after a broken connection,
 * and accepts no more bytes than the manifest declares. Not thread-safe. */
#ifndef ORLOP_FETCH_BLOB_H
#define ORLOP_FETCH_BLOB_H

#include "runtime/fetch/registry.h"
#include "runtime/image/fetch_protocol.h"

/* SAY reports progress. -EBADMSG: digest mismatch; the caller must delete the file. */
must_use int fetch_blob(struct registry_conn *l, const struct fetch_blob *b, int fd,
                        void (*say)(void *ctx, uint64_t bytes), void *ctx, struct err *err);

#endif
