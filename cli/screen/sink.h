// SPDX-License-Identifier: Apache-2.0
/* cli/screen/sink.h - a stream of the scheduler that goes to stdout as fast as that takes it, no faster:
 * for logs and events.
 *
 * Role     what is followed goes on with the next leader, or when the scheduler is back: `again`
 *          then asks for what has not come yet. After SINK_PATIENCE_MS without one it ends.
 * Thread   one.
 */
#ifndef ORLOP_CLI_SINK_H
#define ORLOP_CLI_SINK_H

#include "cli/fdio.h"
#include "cli/link/client.h"

enum { SINK_PATIENCE_MS = 30000 };

struct sink {
    struct outlet out;
    struct client *client;
    struct bus_stream *stream; /* NULL: over */
    size_t held;
    struct err err;
    bool stopped; /* sink_stop */
    const struct sink_ops *ops;
};

struct sink_ops {
    void (*message)(struct sink *s, const uint8_t *body, size_t len); /* may sink_write */
    void (*last)(struct sink *s); /* the same, when nothing more comes; may be NULL */
    /* The request for the rest. NULL: there is none, the end of the stream is the end. */
    const ProtobufCMessage *(*again)(struct sink *s);
    /* S->client is there, or is closed after this: for who has handles of their own in its loop, which
     * are to be closed then. Both may be NULL. */
    void (*joined)(struct sink *s);
    void (*leaving)(struct sink *s);
    int fd; /* to write to; 0: the standard output */
};

/* Run the stream to its end and write everything out. 0 or an exit code, with the reason printed.
 * C is closed. */
must_use int sink_run(struct sink *s, struct cli *cli, struct client *c, uint32_t method,
                      const ProtobufCMessage *request, const struct sink_ops *ops);
void sink_write(struct sink *s, const void *data, size_t n);
/* End the stream: sink_run goes on to its end, without an error. */
void sink_stop(struct sink *s);

#endif
