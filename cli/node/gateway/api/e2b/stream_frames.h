// SPDX-License-Identifier: Apache-2.0
/* Follows the frames of a stream of the Connect protocol, to tell its end from a broken connection. Pure. */
#ifndef ORLOP_CLI_GATEWAY_API_E2B_STREAM_FRAMES_H
#define ORLOP_CLI_GATEWAY_API_E2B_STREAM_FRAMES_H

#include <stddef.h>
#include <stdint.h>

/* Starts zeroed. */
struct stream_frames {
    uint8_t flags;     /* of the current frame */
    unsigned head_len; /* how much of its head has arrived */
    uint32_t left;     /* of its payload */
    bool has_ended;
};

void stream_frames_feed(struct stream_frames *s, const char *data, size_t n);

#endif
