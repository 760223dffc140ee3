// SPDX-License-Identifier: Apache-2.0
/* cli/http/api/frames.h - the frames of a WebSocket (RFC 6455), on the server's side and without extensions. Pure.
 *
 * Limits   FRAMES_MESSAGE_MAX a message.
 */
#ifndef ORLOP_CLI_HTTP_API_FRAMES_H
#define ORLOP_CLI_HTTP_API_FRAMES_H

#include <stdbool.h>

#include "runtime/base/buf.h"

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
    struct buf in; /* add here what comes */
    size_t at;     /* in it: what was read */
    struct buf message;
    enum frames_kind begun; /* FRAMES_MORE: no message is */
};

struct frames_message {
    enum frames_kind kind;
    const char *data; /* until the next frames_next, or until more is added */
    size_t len;
};

void frames_init(struct frames *f);
void frames_fini(struct frames *f);
/* 1: a whole message; 0: more has to come; -EPROTO, -EMSGSIZE, -ENOMEM: nothing can be read any more. */
must_use int frames_next(struct frames *f, struct frames_message *ret);
/* What stands before LEN bytes of KIND that we send; how long that is. */
size_t frames_head(enum frames_kind kind, size_t len, uint8_t ret[static FRAMES_HEAD_MAX]);
/* Sec-WebSocket-Accept for Sec-WebSocket-Key. False: KEY is none. */
must_use bool frames_accept(const char *key, char ret[static FRAMES_ACCEPT_MAX]);

#endif
