// SPDX-License-Identifier: Apache-2.0
/* Non-blocking I/O on inherited descriptors, so that a stalled terminal or pager cannot stop heartbeats. The shell
 * shares them, so O_NONBLOCK cannot be set: they are polled through os_open_readiness_poller, and reopened for writing where
 * possible. */
#ifndef ORLOP_CLI_CORE_FDIO_H
#define ORLOP_CLI_CORE_FDIO_H

#include <stddef.h>
#include <uv.h>

#include "proto/base/buf.h"

struct watch {
    uv_poll_t poll;
    int ready; /* descriptor to poll; -1: always ready */
    bool open;
};

/* Reads a descriptor, such as stdin. */
struct inlet {
    struct watch watch;
    uv_idle_t idle; /* for descriptors that cannot be polled */
    int fd;
    bool on, over; /* reading is enabled; EOF or an error ended it */
    /* N is a byte count, 0 for EOF, or a negative errno. The last two are final. */
    void (*got)(void *ctx, const char *data, ssize_t n);
    void *ctx;
};

/* Borrows FD. Returns 0 or a negative errno. Reading starts with inlet_on. */
must_use int inlet_open(struct inlet *in, uv_loop_t *loop, int fd,
                        void (*got)(void *ctx, const char *data, ssize_t n), void *ctx);
void inlet_on(struct inlet *in);
void inlet_off(struct inlet *in);
void inlet_close(struct inlet *in); /* run the loop once more afterwards */

/* Writes to a descriptor, such as stdout, through a queue. */
struct outlet {
    struct watch watch;
    int fd;     /* to write to */
    int own_fd; /* ours to close, or -1 */
    bool socket, blocking, watching;
    int error;
    struct buf queue;
    void (*drained)(void *ctx); /* the queue is empty again; not within outlet_write */
    void *ctx;
};

must_use int outlet_open(struct outlet *out, uv_loop_t *loop, int fd, void (*drained)(void *ctx),
                         void *ctx);
/* Queues what cannot be written now. Returns 0 or the first error, which is sticky. */
int outlet_write(struct outlet *out, const void *data, size_t n);
static inline size_t outlet_queued(const struct outlet *out) {
    return out->queue.len;
}
void outlet_close(struct outlet *out); /* drops the queue; run the loop once more afterwards */

#endif
