// SPDX-License-Identifier: Apache-2.0
/* A bidirectional TCP relay with backpressure and RELAY_BUFFER bytes per direction. Event loop only. */
#ifndef ORLOP_CLI_NODE_DEV_RELAY_H
#define ORLOP_CLI_NODE_DEV_RELAY_H

#include <netinet/in.h>
#include <uv.h>

enum { RELAY_BUFFER = 16 << 10 };

/* Accepts LISTENER's next connection and connects FD to TO. TAKES FD, also on failure; a negative FD disconnects the
 * client. ON_END is called once, asynchronously. */
void relay_start(uv_stream_t *listener, int fd, const struct sockaddr_in *to,
                 void (*on_end)(void *ctx), void *ctx);

#endif
