// SPDX-License-Identifier: Apache-2.0
/* Relays a guest process's streams on the host. Credit (proto/guest/session.h) is returned as output is written, so
 * a slow reader blocks only that process. Owns its descriptors and buffers at most GUEST_CREDIT_MAX bytes.
 * Single-threaded. */
#ifndef ORLOP_VM_RELAY_H
#define ORLOP_VM_RELAY_H

#include <stdint.h>

#include "proto/base/buf.h"

enum relay_stream { RELAY_OUTPUT, RELAY_ERRORS, RELAY__STREAMS };

struct relay {
    uint64_t process; /* its number in the session */
    int input;        /* -1: EOF was sent */
    int out[RELAY__STREAMS];
    struct buf waiting[RELAY__STREAMS];
    uint32_t written; /* since credit was last given */
    bool broken;      /* the output's reader has closed it */
};

/* TAKES the descriptors; ERRORS may be -1. They become non-blocking. */
void relay_init(struct relay *r, uint64_t process, int input, int output, int errors);
void relay_fini(struct relay *r);

/* Output has come from the guest. */
must_use int relay_buffer_output(struct relay *r, enum relay_stream stream, const void *data,
                                 size_t n);
/* Write what can be written now. */
void relay_flush_output(struct relay *r);
static inline bool relay_waits(const struct relay *r, enum relay_stream stream) {
    return r->waiting[stream].len > 0;
}
static inline bool relay_done(const struct relay *r) {
    return !relay_waits(r, RELAY_OUTPUT) && !relay_waits(r, RELAY_ERRORS);
}
/* Credit to give now; 0: it is not worth a frame yet. */
uint32_t relay_take_output_credit(struct relay *r);

/* Input, at most SIZE bytes. 0: its end; -EAGAIN: none now. */
must_use int relay_read_stdin(struct relay *r, void *data, size_t size);

#endif
