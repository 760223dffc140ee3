// SPDX-License-Identifier: Apache-2.0
/* String helpers: strict parsing, UTF-8 and string vectors. Thread-safe. */
#ifndef ORLOP_PROTO_BASE_STR_H
#define ORLOP_PROTO_BASE_STR_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "err.h"

static inline bool str_eq(const char *a, const char *b) {
    return strcmp(a, b) == 0;
}
static inline bool str_empty(const char *s) {
    return !s || !*s;
}
/* Casts const away. protobuf-c declares all strings const, although those of an unpacked message are writable unless
 * they are empty. */
static inline char *str_writable(const char *s) {
    return (char *) (uintptr_t) s;
}
bool str_starts(const char *s, const char *prefix);
bool str_ends(const char *s, const char *suffix);

/* Decimal digits only, the whole string, at most MAX. 0; -EINVAL (also empty, signs, blanks);
 * -ERANGE. *ret is untouched on failure. */
must_use int str_to_u64(const char *s, uint64_t max, uint64_t *ret);
must_use int str_to_u32(const char *s, uint32_t max, uint32_t *ret);

/* Decodes the UTF-8 character at S and returns its length. If it is invalid or exceeds N bytes, the result and *ret
 * are 0. */
size_t str_utf8(const char *s, size_t n, uint32_t *ret);
/* Valid UTF-8 without NUL, surrogates or overlong forms. */
bool str_is_utf8(const char *s, size_t n);
/* Joins V with spaces, truncating at a character boundary. */
void str_join(const char *const *v, size_t n, char *ret, size_t size);

/* Replaces invalid UTF-8 and control characters (C0, DEL, C1) not in KEEP with '?', so that untrusted text cannot
 * control a terminal. Works in place; S may shrink. */
void str_make_printable(char *s, const char *keep);

/* Dotted quad, strict (four decimal numbers, no leading zeros). Host byte order. */
must_use int str_to_ipv4(const char *s, uint32_t *ret);
enum { STR_IPV4_MAX = 16 };
const char *str_from_ipv4(uint32_t addr, char buf[static STR_IPV4_MAX]); /* returns BUF */
/* Six pairs of hexadecimal digits with ":" or "-" between them; the first one highest. */
must_use int str_to_mac(const char *s, uint64_t *ret);
/* "a.b.c.d/n" with no host bits set. */
must_use int str_to_cidr4(const char *s, uint32_t *ret_addr, uint32_t *ret_prefix);

/* A NULL-terminated string vector. */
struct strv {
    const char **v;
    size_t n;
    size_t cap;
};
void strv_fini(struct strv *l);
#define auto_strv __attribute__((cleanup(strv_fini)))
must_use int strv_add(struct strv *l, const char *s); /* copies */
must_use int strv_take(struct strv *l, char *s);      /* TAKES S on success */
bool strv_has(const struct strv *l, const char *s);
void strv_sort(struct strv *l);
/* Casts const away for exec and main-like functions, whose prototypes lack const. */
static inline char **str_argv(const char *const *v) {
    return (char **) (uintptr_t) v;
}

/* FNV-1a. Not collision-resistant. */
uint64_t str_hash(const void *p, size_t n);

#endif
