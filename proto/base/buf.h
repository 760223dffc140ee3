// SPDX-License-Identifier: Apache-2.0
/* Growable byte buffer with a mandatory size limit. Not thread-safe. Errors (-ENOMEM, -EFBIG) are sticky: the
 * contents are kept and later appends fail, so callers can check buf_error once at the end. */
#ifndef ORLOP_PROTO_BASE_BUF_H
#define ORLOP_PROTO_BASE_BUF_H

#include <stddef.h>
#include <stdint.h>

#include "err.h"

struct buf {
    char *data; /* NUL-terminated; NULL while empty */
    size_t len;
    size_t cap;
    size_t max;
    int error;
};

void buf_init(struct buf *b, size_t max);
void buf_fini(struct buf *b);
void buf_reset(struct buf *b); /* clears contents and error; keeps memory and limit */
int buf_add(struct buf *b, const void *p, size_t n);
int buf_puts(struct buf *b, const char *s);
int buf_putc(struct buf *b, char c);
int buf_printf(struct buf *b, const char *fmt, ...) printf_like(2, 3);
void buf_consume(struct buf *b, size_t n); /* drop the first N bytes */
char *buf_take(struct buf *b);             /* transfers ownership; NULL only after an error */
static inline int buf_error(const struct buf *b) {
    return b->error;
}
static inline const char *buf_str(const struct buf *b) {
    return b->data ? b->data : "";
}

#endif
