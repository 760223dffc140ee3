// SPDX-License-Identifier: Apache-2.0
/* The agent's handle on an orlop-fetch process (runtime/image/fetch_protocol.h). Validates message framing;
 * downloads remain untrusted. The process dies with the thread that started it. */
#ifndef ORLOP_IMAGE_FETCHER_H
#define ORLOP_IMAGE_FETCHER_H

#include "proto/platform/helper.h"
#include "runtime/image/fetch_protocol.h"
#include "runtime/image/image.h"

/* Splits Q's image name into RET, or returns -EINVAL. *ret_full (mem_free) is the full name with its tag. */
must_use int image__fetcher_build_request(const struct image_pull_request *q,
                                          struct fetch_image *ret, char **ret_full,
                                          struct err *err);
/* MANIFEST is a borrowed output file. The caller must wipe the credentials in I. */
must_use int image__fetcher_start(const struct fetch_image *i, int manifest, struct helper *ret,
                                  struct err *err);
must_use int image__fetcher_request_transfer(const struct helper *f, const struct fetch_blob *b,
                                             int fd, struct err *err);
/* Waits. FETCH_FAILED is an error here, too, with *ret filled. */
must_use int image__fetcher_recv(const struct helper *f, struct fetch_reply *ret, struct err *err);

#endif
