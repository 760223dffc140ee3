// SPDX-License-Identifier: Apache-2.0
/* Error reporting. A fallible function returns a negative errno on failure, and puts a message in its last argument,
 * a caller-provided `struct err *` that may be NULL. Use err_set() at the origin and err_wrap() to add context.
 * Uses no heap, locks or locale, so it is safe in any thread and between clone and exec. */
#ifndef ORLOP_PROTO_BASE_ERR_H
#define ORLOP_PROTO_BASE_ERR_H

#include <stdarg.h>
#include <stddef.h>

#define must_use [[nodiscard]]
#define printf_like(fmt, args) __attribute__((format(printf, fmt, args)))

enum { ERR_TEXT_MAX = 240 };

struct err {
    int code; /* negative errno; 0 = none */
    char text[ERR_TEXT_MAX];
};

/* Stores CODE (a negative errno) and the message, with ": <errno text>" appended unless CODE is -EINVAL or -EBADMSG.
 * Returns CODE. */
int err_set(struct err *err, int code, const char *fmt, ...) printf_like(3, 4);

/* The same without the errno's text. */
int err_say(struct err *err, int code, const char *fmt, ...) printf_like(3, 4);

/* Prefixes the message with FMT and ": ", truncating its end if necessary. Returns CODE. */
int err_wrap(struct err *err, int code, const char *fmt, ...) printf_like(3, 4);

/* Text of a negative or positive errno; never NULL, static. */
const char *err_text(int code);

/* Abort with file and line: for our own bugs only, never for what input, kernel or peers did. */
#define ensure(x) ((x) ? (void) 0 : err_ensure_failed(#x, __FILE__, __LINE__))
[[noreturn]] void err_ensure_failed(const char *what, const char *file, int line);

#endif
