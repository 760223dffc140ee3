// SPDX-License-Identifier: Apache-2.0
/* runtime/image/fetcher.h - an orlop-fetch at work, as the agent sees it (runtime/image/fetch_protocol.h).
 *
 * Role     what it says is checked here for its form; what it loads is believed by nobody.
 * Thread   the one that starts it also ends it: it dies with that thread.
 */
#ifndef ORLOP_IMAGE_FETCHER_H
#define ORLOP_IMAGE_FETCHER_H

#include <sys/types.h>

#include "runtime/image/fetch_protocol.h"
#include "runtime/image/image.h"

struct image_fetcher {
    int control; /* readable: it has something to say, or has ended */
    pid_t pid;
};

/* Q's name in its parts; -EINVAL. *ret_full (mem_free): with its tag. */
must_use int image__fetcher_name(const struct image_pull_request *q, struct fetch_image *ret,
                                 char **ret_full, struct err *err);
/* MANIFEST: a file for it, borrowed. I has secrets: who made it wipes it. */
must_use int image__fetcher_start(const struct fetch_image *i, int manifest,
                                  struct image_fetcher *ret, struct err *err);
must_use int image__fetcher_load(const struct image_fetcher *f, const struct fetch_blob *b, int fd,
                                 struct err *err);
/* Waits. FETCH_FAILED is an error here, too, with *ret filled. */
must_use int image__fetcher_hear(const struct image_fetcher *f, struct fetch_answer *ret,
                                 struct err *err);
void image__fetcher_end(struct image_fetcher *f); /* a control of -1 is allowed */

#endif
