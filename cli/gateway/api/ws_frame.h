// SPDX-License-Identifier: Apache-2.0
/* Server-side WebSocket framing (RFC 6455) without extensions, for messages up to FRAMES_MESSAGE_MAX. No I/O. */
#ifndef ORLOP_CLI_GATEWAY_API_WS_FRAME_H
#define ORLOP_CLI_GATEWAY_API_WS_FRAME_H

#include <stdbool.h>

#include "proto/base/buf.h"

enum { FRAMES_MESSAGE_MAX = 1 << 20, FRAMES_HEAD_MAX = 10, FRAMES_ACCEPT_MAX = 29 };
enum frames_kind {
    FRAMES_MORE = 0,
    FRAMES_TEXT = 1,
    FRAMES_BINARY = 2,
    FRAMES_CLOSE = 8,
    FRAMES_PING = 9,
    FRAMES_PONG = 10
};

struct frames {
    struct buf in; /* the caller appends received bytes */
    size_t at;     /* bytes of IN consumed */
    struct buf message;
    enum frames_kind begun; /* FRAMES_MORE: no message in progress */
};

struct frames_message {
    enum frames_kind kind;
    const char *data; /* until the next frames_next, or until more is added */
    size_t len;
};

void frames_init(struct frames *f);
void frames_fini(struct frames *f);
/* 1: a complete message; 0: more input is needed. -EPROTO, -EMSGSIZE and -ENOMEM are fatal. */
must_use int frames_next(struct frames *f, struct frames_message *ret);
/* Writes the header of an outgoing frame of LEN bytes, and returns the header's length. */
size_t frames_head(enum frames_kind kind, size_t len, uint8_t ret[static FRAMES_HEAD_MAX]);
/* Computes Sec-WebSocket-Accept from Sec-WebSocket-Key. False if KEY is invalid. */
must_use bool frames_accept(const char *key, char ret[static FRAMES_ACCEPT_MAX]);

#endif
