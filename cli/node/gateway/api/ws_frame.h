// SPDX-License-Identifier: Apache-2.0
/* Server-side WebSocket framing (RFC 6455) without extensions, for messages up to WS_FRAME_MESSAGE_MAX. No I/O. */
#ifndef ORLOP_CLI_GATEWAY_API_WS_FRAME_H
#define ORLOP_CLI_GATEWAY_API_WS_FRAME_H

#include "proto/base/buf.h"

enum { WS_FRAME_MESSAGE_MAX = 1 << 20, WS_FRAME_HEAD_MAX = 10, WS_FRAME_ACCEPT_MAX = 29 };
enum ws_frame_kind {
    WS_FRAME_MORE = 0,
    WS_FRAME_TEXT = 1,
    WS_FRAME_BINARY = 2,
    WS_FRAME_CLOSE = 8,
    WS_FRAME_PING = 9,
    WS_FRAME_PONG = 10
};

struct ws_frame_reader {
    struct buf in; /* the caller appends received bytes */
    size_t at;     /* bytes of IN consumed */
    struct buf message;
    enum ws_frame_kind begun; /* WS_FRAME_MORE: no message in progress */
};

struct ws_frame_message {
    enum ws_frame_kind kind;
    const char *data; /* until the next ws_frame_next, or until more is added */
    size_t len;
};

void ws_frame_init(struct ws_frame_reader *f);
void ws_frame_fini(struct ws_frame_reader *f);
/* 1: a complete message; 0: more input is needed. -EPROTO, -EMSGSIZE and -ENOMEM are fatal. */
must_use int ws_frame_next(struct ws_frame_reader *f, struct ws_frame_message *ret);
/* Writes the header of an outgoing frame of LEN bytes, and returns the header's length. */
size_t ws_frame_encode_header(enum ws_frame_kind kind, size_t len,
                              uint8_t ret[static WS_FRAME_HEAD_MAX]);
/* Computes Sec-WebSocket-Accept from Sec-WebSocket-Key. False if KEY is invalid. */
must_use bool ws_frame_accept_key(const char *key, char ret[static WS_FRAME_ACCEPT_MAX]);

#endif
