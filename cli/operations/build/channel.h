// SPDX-License-Identifier: Apache-2.0
/* The client's end of a BUILD_RUN stream: sends and receives BuildFrames. Calls run the client's event loop until
 * they are done. The first error is kept in `err`, and fails all later calls. */
#ifndef ORLOP_CLI_OPERATIONS_BUILD_CHANNEL_H
#define ORLOP_CLI_OPERATIONS_BUILD_CHANNEL_H

#include "build.pb-c.h"
#include "cli/client/client.h"
#include "proto/base/buf.h"

enum { BUILD_FRAME_MAX = 32 << 20 };

struct build_channel {
    struct client *client;
    struct bus_stream *stream; /* NULL: closed */
    struct buf in, out;
    size_t credit; /* withheld until IN has no complete frame */
    uint64_t sent_bytes;
    struct err err;
};

void build_channel_open(struct build_channel *ch, struct client *c, const Orlop__BuildNode *node);
/* Also ends a build that is still running. */
void build_channel_close(struct build_channel *ch);
/* May buffer F until the next receive. */
must_use int build_channel_send(struct build_channel *ch, const Orlop__BuildFrame *f);
/* NULL on failure. */
const Orlop__BuildFrame *build_channel_receive(struct build_channel *ch, struct arena *a);

#endif
