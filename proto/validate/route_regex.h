// SPDX-License-Identifier: Apache-2.0
/* Validates a route's regular expression by compiling it for agent/ingress/regex.lua. The syntax is Go's, for ASCII. Pure.
 *
 * A program has no NUL bytes, and matches when it reaches its end. Its instructions are:
 *   c BYTE     consume this byte
 *   [ SET      consume a byte of the set: 19 bytes with 7 bits each. Bit 128 stands for all non-ASCII bytes
 *   ^ $ b B    assert the start, the end, a word boundary, or no word boundary
 *   s SLOT     save the position. Group N has the slots 2N+1 and 2N+2
 *   j OFFSET   jump: 2 bytes with 7 bits each, minus 8192, relative to the next instruction
 *   p OFFSET   try the next instruction, and then the jump
 *   q OFFSET   try the jump, and then the next instruction */
#ifndef ORLOP_PROTO_VALIDATE_ROUTE_REGEX_H
#define ORLOP_PROTO_VALIDATE_ROUTE_REGEX_H

#include "proto/base/err.h"

enum { ROUTE_REGEX_TEXT_MAX = 1024, ROUTE_REGEX_PROGRAM_MAX = 8192 };

struct route_regex {
    char program[ROUTE_REGEX_PROGRAM_MAX];
    char replacement[ROUTE_REGEX_TEXT_MAX + 1]; /* the byte N+1 stands for group N */
};

/* REPLACEMENT may be empty. Returns 0 or -EINVAL. */
must_use int route_regex_compile(const char *regex, const char *replacement,
                                 struct route_regex *ret, struct err *err);

#endif
