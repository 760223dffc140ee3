// SPDX-License-Identifier: Apache-2.0
#include "sanitize.h"

#include "proto/base/str.h"

struct cursor {
    uint8_t *at;
    size_t left;
};

static bool skip(struct cursor *c, uint64_t n) {
    if (n > c->left) return false;
    c->at += n;
    c->left -= n;
    return true;
}

static bool read_varint(struct cursor *c, uint64_t *ret) {
    *ret = 0;
    for (unsigned shift = 0; shift < 64 && skip(c, 1); shift += 7) {
        *ret |= (uint64_t) (c->at[-1] & 0x7f) << shift;
        if (c->at[-1] < 0x80) return true;
    }
    return false;
}

/* Advances C past one field. *RET_LEN is the payload size if it is length-delimited, otherwise
 * 0. */
static bool read_field(struct cursor *c, uint64_t *ret_key, uint64_t *ret_len) {
    uint64_t number;
    *ret_len = 0;
    if (!read_varint(c, ret_key)) return false;
    switch (*ret_key & 7) {
    case PROTOBUF_C_WIRE_TYPE_VARINT:
        return read_varint(c, &number);
    case PROTOBUF_C_WIRE_TYPE_64BIT:
        return skip(c, 8);
    case PROTOBUF_C_WIRE_TYPE_32BIT:
        return skip(c, 4);
    case PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED:
        return read_varint(c, ret_len) && skip(c, *ret_len);
    default:
        return false;
    }
}

static size_t replace_invalid_utf8(uint8_t *text, size_t len) {
    size_t replaced = 0;
    for (size_t i = 0, n; i < len; i += n ? n : 1) {
        uint32_t ch;
        n = text[i] < 0x80 ? 1 : str_utf8((const char *) text + i, len - i, &ch);
        if (!n) text[i] = '?';
        replaced += !n;
    }
    return replaced;
}

/* No message type is recursive, so the schema bounds the recursion depth. */
size_t sanitize_strings(const ProtobufCMessageDescriptor *desc, uint8_t *data, size_t len) {
    struct cursor c = {data, len};
    size_t replaced = 0;
    for (uint64_t key, n; read_field(&c, &key, &n);) {
        const ProtobufCFieldDescriptor *f =
            n ? protobuf_c_message_descriptor_get_field(desc, (unsigned) (key >> 3) & 0x1fffffff)
              : NULL;
        if (f && f->type == PROTOBUF_C_TYPE_STRING) replaced += replace_invalid_utf8(c.at - n, n);
        if (f && f->type == PROTOBUF_C_TYPE_MESSAGE)
            replaced += sanitize_strings(f->descriptor, c.at - n, n);
    }
    return replaced;
}
