// SPDX-License-Identifier: Apache-2.0
#include "str.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>

#include "hex.h"
#include "mem.h"
#include "vec.h"

bool str_starts(const char *s, const char *prefix) {
    return strncmp(s, prefix, strlen(prefix)) == 0;
}

bool str_ends(const char *s, const char *suffix) {
    size_t n = strlen(s), m = strlen(suffix);
    return n >= m && memcmp(s + n - m, suffix, m) == 0;
}

int str_to_u64(const char *s, uint64_t max, uint64_t *ret) {
    uint64_t v = 0;
    if (!*s) return -EINVAL;
    for (; *s; s++) {
        if (*s < '0' || *s > '9') return -EINVAL;
        uint64_t digit = (uint64_t) (*s - '0');
        if (ckd_mul(&v, v, (uint64_t) 10) || ckd_add(&v, v, digit)) return -ERANGE;
    }
    if (v > max) return -ERANGE;
    *ret = v;
    return 0;
}

int str_to_u32(const char *s, uint32_t max, uint32_t *ret) {
    uint64_t v;
    int r = str_to_u64(s, max, &v);
    if (r == 0) *ret = (uint32_t) v;
    return r;
}

size_t str_utf8(const char *s, size_t n, uint32_t *ret) {
    static const struct {
        unsigned char mask, lead;
        uint32_t min;
    } forms[] = {{0x80, 0, 1}, {0xe0, 0xc0, 0x80}, {0xf0, 0xe0, 0x800}, {0xf8, 0xf0, 0x10000}};
    const unsigned char *p = (const unsigned char *) s;
    *ret = 0;
    for (size_t i = 0; i < array_len(forms) && i < n; i++) {
        if ((p[0] & forms[i].mask) != forms[i].lead) continue;
        uint32_t c = p[0] & (unsigned char) ~forms[i].mask;
        for (size_t k = 1; k <= i; k++) {
            if ((p[k] & 0xc0) != 0x80) return 0;
            c = c << 6 | (p[k] & 0x3fu);
        }
        bool surrogate = c >= 0xd800 && c <= 0xdfff;
        if (c < forms[i].min || c > 0x10ffff || surrogate) return 0;
        *ret = c;
        return i + 1;
    }
    return 0;
}

bool str_is_utf8(const char *s, size_t n) {
    uint32_t ch;
    while (n) {
        bool ascii = *s && (unsigned char) *s < 0x80; /* nearly all of each message's strings */
        size_t len = ascii ? 1 : str_utf8(s, n, &ch);
        if (!len) return false;
        s += len;
        n -= len;
    }
    return true;
}

void str_make_printable(char *s, const char *keep) {
    char *to = s;
    for (size_t n; *s; s += n ? n : 1) {
        uint32_t ch;
        n = str_utf8(s, strnlen(s, 4), &ch);
        bool c0 = ch < 0x20 || ch == 0x7f,
             c1 = ch >= 0x80 && ch < 0xa0; /* U+009B is ESC [ in one */
        if (n == 0 || c1 || (c0 && !strchr(keep, *s))) {
            *to++ = '?';
            continue;
        }
        if (to != s) memmove(to, s, n); /* a message may point to a string literal */
        to += n;
    }
    if (*to) *to = 0; /* "" may be a constant: an unset text of a message is */
}

int str_to_ipv4(const char *s, uint32_t *ret) {
    uint32_t addr = 0;
    for (int i = 0; i < 4; i++) {
        unsigned v = 0;
        int digits = 0;
        for (; *s >= '0' && *s <= '9'; s++, digits++) {
            if (digits && v == 0) return -EINVAL;
            v = v * 10 + (unsigned) (*s - '0');
            if (v > 255) return -EINVAL;
        }
        if (!digits) return -EINVAL;
        addr = addr << 8 | v;
        if (*s != (i < 3 ? '.' : 0)) return -EINVAL;
        if (i < 3) s++;
    }
    *ret = addr;
    return 0;
}

int str_to_mac(const char *s, uint64_t *ret) {
    uint64_t mac = 0;
    char between = 0;
    for (int i = 0; i < 6; i++, s += 3) {
        uint8_t byte;
        if (hex_decode(s, 1, &byte) < 0) return -EINVAL;
        mac = mac << 8 | byte;
        if (i == 0) between = s[2];
        if (i < 5 ? (between != ':' && between != '-') || s[2] != between : s[2] != 0)
            return -EINVAL;
    }
    *ret = mac;
    return 0;
}

const char *str_from_ipv4(uint32_t a, char buf[static STR_IPV4_MAX]) {
    snprintf(buf, STR_IPV4_MAX, "%u.%u.%u.%u", a >> 24, a >> 16 & 255, a >> 8 & 255, a & 255);
    return buf;
}

int str_to_cidr4(const char *s, uint32_t *ret_addr, uint32_t *ret_prefix) {
    const char *slash = strchr(s, '/');
    char quad[STR_IPV4_MAX];
    uint32_t addr, prefix;
    if (!slash || (size_t) (slash - s) >= sizeof quad) return -EINVAL;
    memcpy(quad, s, (size_t) (slash - s));
    quad[slash - s] = 0;
    if (str_to_ipv4(quad, &addr) < 0 || str_to_u32(slash + 1, 32, &prefix) < 0) return -EINVAL;
    if (prefix < 32 && (addr & (UINT32_MAX >> prefix)) != 0) return -EINVAL;
    *ret_addr = addr;
    *ret_prefix = prefix;
    return 0;
}

void strv_fini(struct strv *l) {
    for (size_t i = 0; i < l->n; i++) mem_free(str_writable(l->v[i]));
    mem_free(l->v);
    *l = (struct strv){0};
}

int strv_take(struct strv *l, char *s) {
    if (vec_reserve(l, 2) < 0) return -ENOMEM; /* S and the NULL */
    l->v[l->n++] = s;
    l->v[l->n] = NULL;
    return 0;
}

int strv_add(struct strv *l, const char *s) {
    char *copy = mem_strdup(s);
    if (!copy) return -ENOMEM;
    int r = strv_take(l, copy);
    if (r < 0) mem_free(copy);
    return r;
}

bool strv_has(const struct strv *l, const char *s) {
    for (size_t i = 0; i < l->n; i++)
        if (str_eq(l->v[i], s)) return true;
    return false;
}

static int compare(const void *a, const void *b) {
    return strcmp(*(char *const *) a, *(char *const *) b);
}

void strv_sort(struct strv *l) {
    if (l->n) qsort(l->v, l->n, sizeof *l->v, compare);
}

uint64_t str_hash(const void *p, size_t n) {
    const unsigned char *s = p;
    uint64_t h = 0xcbf29ce484222325u;
    for (size_t i = 0; i < n; i++) h = (h ^ s[i]) * 0x100000001b3u;
    return h;
}

void str_join(const char *const *v, size_t n, char *ret, size_t size) {
    size_t len = 0;
    for (size_t i = 0; i < n && len + 1 < size; i++) {
        int r = snprintf(ret + len, size - len, "%s%s", i ? " " : "", v[i]);
        len += r > 0 ? (size_t) r : 0;
    }
    if (len >= size) { /* it was cut */
        len = size - 1;
        while (len && !str_is_utf8(ret, len)) len--;
    }
    ret[len] = 0;
}
