// SPDX-License-Identifier: Apache-2.0
/* Converts text files to UTF-8. UTF-16 with a byte order mark, as Windows tools write it, is converted, and the mark
 * is removed. Invalid sequences become U+FFFD, as in Go. Thread-safe. */
#ifndef ORLOP_PROTO_BASE_TEXT_H
#define ORLOP_PROTO_BASE_TEXT_H

#include <stddef.h>

#include "proto/base/err.h"

/* Replaces *TEXT (mem_free, *N bytes) if needed, and wipes the original. Returns 1 if it had invalid sequences, else
 * 0. On -ENOMEM it is unchanged. */
must_use int text_to_utf8(char **text, size_t *n);
/* Converts only UTF-16; other text is left unchanged. */
must_use int text_from_utf16(char **text, size_t *n);

#endif
