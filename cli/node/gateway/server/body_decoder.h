// SPDX-License-Identifier: Apache-2.0
/* Decompresses a streamed request body if it starts with gzip's signature, and passes any other body unchanged. Output
 * is produced on demand, so a high compression ratio costs no memory. No I/O. */
#ifndef ORLOP_CLI_GATEWAY_SERVER_BODY_DECODER_H
#define ORLOP_CLI_GATEWAY_SERVER_BODY_DECODER_H

#include "proto/base/buf.h"

struct body_decoder;

/* It buffers at most MAX bytes of input. NULL if out of memory. */
struct body_decoder *body_decoder_new(size_t max);
void body_decoder_free(struct body_decoder *d); /* NULL allowed */
/* N = 0 ends the input. */
void body_decoder_write(struct body_decoder *d, const char *data, size_t n);
/* Appends the next output to OUT; nothing if it needs more input, or at the end. -EBADMSG: damaged or truncated. */
must_use int body_decoder_read(struct body_decoder *d, struct buf *out);

#endif
