// SPDX-License-Identifier: Apache-2.0
#include "proto/base/hex.h"

#include <errno.h>
#include <stdint.h>

char *hex_encode(const void *data, size_t n, char *ret) {
    static const char digits[] = "0123456789abcdef";
    const uint8_t *bytes = data;
    for (size_t i = 0; i < n; i++) {
        ret[2 * i] = digits[bytes[i] >> 4];
        ret[2 * i + 1] = digits[bytes[i] & 15];
    }
    ret[2 * n] = 0;
    return ret;
}

int hex_digit(char c) {
    if (c >= '0' && c <= '9') return c - '0';
    if (c >= 'a' && c <= 'f') return c - 'a' + 10;
    return c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

int hex_decode(const char *text, size_t n, void *ret) {
    uint8_t *bytes = ret;
    for (size_t i = 0; i < n; i++) {
        const int high = hex_digit(text[2 * i]), low = high < 0 ? -1 : hex_digit(text[2 * i + 1]);
        if (low < 0) return -EINVAL;
        bytes[i] = (uint8_t) (high << 4 | low);
    }
    return 0;
}
