// SPDX-License-Identifier: Apache-2.0
/* Writes a log or event stream to stdout with backpressure. A followed stream resumes after a leader change or
 * scheduler restart, and fails after SINK_RECONNECT_MS without a scheduler. */
#ifndef ORLOP_CLI_OUTPUT_SINK_H
#define ORLOP_CLI_OUTPUT_SINK_H

#include "cli/client/client.h"
#include "cli/core/fdio.h"

enum { SINK_RECONNECT_MS = 30000 };

struct sink {
    struct outlet out;
    struct client *client;
    struct bus_stream *stream; /* NULL: ended */
    size_t held;               /* bytes of flow-control credit withheld until OUT drains */
    struct err err;
    bool stopped; /* sink_stop */
    const struct sink_ops *ops;
};

struct sink_ops {
    void (*message)(struct sink *s, const uint8_t *body, size_t len); /* may sink_write */
    void (*last)(struct sink *s); /* at the end; may sink_write; optional */
    /* Builds the request that resumes the stream. NULL: do not resume. */
    const ProtobufCMessage *(*again)(struct sink *s);
    /* Optional: called after S->client connects and before it closes, to open and close handles on its loop. */
    void (*joined)(struct sink *s);
    void (*leaving)(struct sink *s);
    int fd; /* to write to; 0: the standard output */
};

/* Run the stream to its end and write everything out. 0 or an exit code, with the reason printed.
 * C is closed. */
must_use int sink_run(struct sink *s, struct cli *cli, struct client *c, uint32_t method,
                      const ProtobufCMessage *request, const struct sink_ops *ops);
void sink_write(struct sink *s, const void *data, size_t n);
/* Ends the stream; sink_run then finishes without an error. */
void sink_stop(struct sink *s);

#endif
