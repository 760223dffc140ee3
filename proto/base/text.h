// SPDX-License-Identifier: Apache-2.0
/* Reads the text that users supply in files and on the standard input. The encoding is never guessed: a byte order
 * mark selects UTF-16 or UTF-8 and is removed, and text without one is UTF-8. Thread-safe. */
#ifndef ORLOP_PROTO_BASE_TEXT_H
#define ORLOP_PROTO_BASE_TEXT_H

#include <stddef.h>

#include "proto/base/err.h"

#define TEXT_BOM "\xef\xbb\xbf"

/* The lenient modes are for formats that another program defines, and keep the line endings. */
enum text_mode {
    TEXT_STRICT,          /* invalid UTF-8 and NUL are errors, and CRLF becomes LF */
    TEXT_KEEP_INVALID,    /* they are left to the parser: Docker accepts any bytes in a comment */
    TEXT_REPLACE_INVALID, /* they become U+FFFD, as in Go */
};

/* Reads PATH ("-": the standard input) into *RET (mem_free). Returns 0, -EFBIG above MAX bytes, -EILSEQ or another
 * negative errno. ERR has only the cause, because a mistyped PATH can be a secret. */
must_use int text_read(const char *path, size_t max, enum text_mode mode, char **ret,
                       struct err *err);

/* The same for *N bytes and a NUL at *TEXT, which may be wiped and replaced. The caller frees *TEXT (mem_free), also
 * after a failure. Returns 1 if invalid bytes were replaced. */
must_use int text_decode(char **text, size_t *n, enum text_mode mode, struct err *err);

/* For text that was not read from a file, such as a stored secret or an argument. */
const char *text_skip_bom(const char *text);

/* Call it before entering a sandbox, in which glibc could not load its UTF-16 converter. */
void text_preload(void);

#endif
