// SPDX-License-Identifier: Apache-2.0
#include "relay.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/guest/session.h"

static void make_non_blocking(int fd) {
    int flags = fd < 0 ? -1 : fcntl(fd, F_GETFL);
    if (flags >= 0) (void) fcntl(fd, F_SETFL, flags | O_NONBLOCK); /* stays blocking on failure */
}

void relay_init(struct relay *r, uint64_t process, int input, int output, int errors) {
    *r = (struct relay){.process = process, .input = input, .out = {output, errors}};
    make_non_blocking(input);
    for (int i = 0; i < RELAY__STREAMS; i++) {
        make_non_blocking(r->out[i]);
        buf_init(&r->waiting[i], GUEST_CREDIT_MAX);
    }
}

void relay_fini(struct relay *r) {
    fd_close(&r->input);
    for (int i = 0; i < RELAY__STREAMS; i++) {
        fd_close(&r->out[i]);
        buf_fini(&r->waiting[i]);
    }
}

int relay_buffer_output(struct relay *r, enum relay_stream stream, const void *data, size_t n) {
    return buf_add(&r->waiting[stream], data, n);
}

/* If the reader is gone, discards the data and sets `broken`, the equivalent of SIGPIPE. */
static ssize_t write_some(struct relay *r, int fd, const struct buf *b) {
    ssize_t n = fd < 0 ? -1 : write(fd, b->data, b->len);
    if (n >= 0) return n;
    if (fd >= 0 && (errno == EAGAIN || errno == EINTR)) return 0;
    r->broken = true;
    return (ssize_t) b->len;
}

void relay_flush_output(struct relay *r) {
    for (int i = 0; i < RELAY__STREAMS; i++) {
        struct buf *b = &r->waiting[i];
        if (!b->len) continue;
        ssize_t n = write_some(r, r->out[i], b);
        buf_consume(b, (size_t) n);
        r->written += (uint32_t) n;
    }
}

uint32_t relay_take_output_credit(struct relay *r) {
    uint32_t n = r->written;
    if (n < GUEST_WINDOW / 4) return 0;
    r->written = 0;
    return n;
}

int relay_read_stdin(struct relay *r, void *data, size_t size) {
    ssize_t n = read(r->input, data, size);
    if (n < 0 && (errno == EAGAIN || errno == EINTR)) return -EAGAIN;
    if (n > 0) return (int) n;
    fd_close(&r->input); /* EIO: the terminal has gone */
    return 0;
}
