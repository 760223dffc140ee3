// SPDX-License-Identifier: Apache-2.0
#include "ws_frame.h"

#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/base64.h"

enum { FINAL = 0x80, RESERVED = 0x70, KIND = 0x0f, MASKED = 0x80, MASK_LEN = 4 };
enum { SHORT_MAX = 125, LEN_16 = 126, LEN_64 = 127, KEY_LEN = 24 };

struct frame {
    enum ws_frame_kind kind;
    bool final;
    size_t head, len; /* header and payload sizes; the header ends with the mask */
};

void ws_frame_init(struct ws_frame_reader *f) {
    *f = (struct ws_frame_reader){0};
    buf_init(&f->in, (size_t) 2 * WS_FRAME_MESSAGE_MAX);
    buf_init(&f->message, WS_FRAME_MESSAGE_MAX);
}

void ws_frame_fini(struct ws_frame_reader *f) {
    buf_fini(&f->in);
    buf_fini(&f->message);
}

/* Returns 1 if P holds a complete frame, 0 if more data is needed, or a negative errno. */
static int read_frame(const uint8_t *p, size_t n, struct frame *ret) {
    if (n < 2) return 0;
    uint64_t len = p[1] & ~MASKED & 0xff;
    size_t extended_len_bytes = len == LEN_16 ? 2 : len == LEN_64 ? 8 : 0;
    unsigned kind = p[0] & KIND;
    bool final = p[0] & FINAL;
    bool known = kind <= WS_FRAME_BINARY ||
                 (kind >= WS_FRAME_CLOSE && kind <= WS_FRAME_PONG && final && len <= SHORT_MAX);
    if (!known || (p[0] & RESERVED) || !(p[1] & MASKED)) return -EPROTO;
    if (n < 2 + extended_len_bytes) return 0;
    for (size_t i = 0; i < extended_len_bytes; i++) len = (i ? len << 8 : 0) | p[2 + i];
    if (len > WS_FRAME_MESSAGE_MAX) return -EMSGSIZE;
    *ret = (struct frame){.kind = kind,
                          .final = final,
                          .head = 2 + extended_len_bytes + MASK_LEN,
                          .len = (size_t) len};
    return n >= ret->head + ret->len;
}

/* Returns 1 if PART completes a message, 0 if more fragments follow, or a negative errno. */
static int add_fragment(struct ws_frame_reader *f, const struct frame *part, const char *data,
                        struct ws_frame_message *ret) {
    if ((part->kind == WS_FRAME_MORE) == (f->begun == WS_FRAME_MORE)) return -EPROTO;
    if (part->kind != WS_FRAME_MORE) {
        f->begun = part->kind;
        buf_reset(&f->message);
    }
    int r = buf_add(&f->message, data, part->len);
    if (r < 0) return r == -EFBIG ? -EMSGSIZE : r;
    if (!part->final) return 0;
    *ret = (struct ws_frame_message){f->begun, buf_str(&f->message), f->message.len};
    f->begun = WS_FRAME_MORE;
    return 1;
}

int ws_frame_next(struct ws_frame_reader *f, struct ws_frame_message *ret) {
    struct frame one;
    int r = buf_error(&f->in) ? -EMSGSIZE : 0;
    while (!r && f->at < f->in.len &&
           (r = read_frame((uint8_t *) f->in.data + f->at, f->in.len - f->at, &one)) > 0) {
        uint8_t *data = (uint8_t *) f->in.data + f->at + one.head;
        const uint8_t *mask = data - MASK_LEN;
        for (size_t i = 0; i < one.len; i++) data[i] ^= mask[i % MASK_LEN];
        f->at += one.head + one.len;
        if (one.kind >= WS_FRAME_CLOSE)
            *ret = (struct ws_frame_message){one.kind, (char *) data, one.len};
        else
            r = add_fragment(f, &one, (char *) data, ret);
    }
    if (r == 0 && f->at) buf_consume(&f->in, f->at);
    if (r == 0) f->at = 0;
    return r;
}

size_t ws_frame_encode_header(enum ws_frame_kind kind, size_t len,
                              uint8_t ret[static WS_FRAME_HEAD_MAX]) {
    size_t extended_len_bytes = len <= SHORT_MAX ? 0 : len <= UINT16_MAX ? 2 : 8;
    ret[0] = (uint8_t) (FINAL | kind);
    ret[1] = (uint8_t) (extended_len_bytes == 2 ? LEN_16 : extended_len_bytes ? LEN_64 : len);
    for (size_t i = 0; i < extended_len_bytes; i++)
        ret[2 + i] = (uint8_t) ((uint64_t) len >> 8 * (extended_len_bytes - 1 - i));
    return 2 + extended_len_bytes;
}

bool ws_frame_accept_key(const char *key, char ret[static WS_FRAME_ACCEPT_MAX]) {
    char text[64];
    uint8_t digest[EVP_MAX_MD_SIZE];
    unsigned len;
    if (!key || strlen(key) != KEY_LEN) return false;
    snprintf(text, sizeof text, "%s258EAFA5-E914-47DA-95CA-C5AB0DC85B11", key);
    if (EVP_Digest(text, strlen(text), digest, &len, EVP_sha1(), NULL) != 1) return false;
    base64_encode(digest, len, 0, ret);
    return true;
}
