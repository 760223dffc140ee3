// SPDX-License-Identifier: Apache-2.0
/* Splits a multipart/form-data body (RFC 7578) as it arrives. No I/O. */
#ifndef ORLOP_RUNTIME_SANDBOX_MULTIPART_H
#define ORLOP_RUNTIME_SANDBOX_MULTIPART_H

#include "proto/base/buf.h"
#include "proto/base/err.h"

enum { MULTIPART_PIECE_MAX = 64 << 10 };

/* A negative errno from a callback is returned by multipart_feed. Parts without a file name are skipped. */
struct multipart_ops {
    int (*open)(void *ctx, const char *file_name);
    int (*write)(void *ctx, const char *data, size_t n);
    int (*close)(void *ctx);
};

struct multipart {
    const struct multipart_ops *ops;
    void *ctx;
    char delimiter[80];
    struct buf pending;
    enum { MULTIPART_SKIP, MULTIPART_HEAD, MULTIPART_FILE, MULTIPART_DONE } state;
};

/* -EINVAL: CONTENT_TYPE has no valid boundary. Call multipart_fini in any case. */
must_use int multipart_init(struct multipart *m, const char *content_type,
                            const struct multipart_ops *ops, void *ctx);
void multipart_fini(struct multipart *m);
/* N is at most MULTIPART_PIECE_MAX. -EBADMSG: the body is malformed. */
must_use int multipart_feed(struct multipart *m, const char *data, size_t n);

#endif
