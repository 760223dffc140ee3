// SPDX-License-Identifier: Apache-2.0
/* A buffer for the last output of a console or stderr. */
#ifndef ORLOP_VM_TAIL_H
#define ORLOP_VM_TAIL_H

#include <stddef.h>

#include "proto/base/err.h"

enum { TAIL_BYTES = 4096 };

struct tail {
    char text[TAIL_BYTES];
    size_t n;
};

void tail_add(struct tail *t, const char *text, size_t n);

/* Returns the kernel panic line, or else the last line, sanitized and without its timestamp; "" if empty. */
void tail_panic_or_last_line(const struct tail *t, char ret[static ERR_TEXT_MAX]);

#endif
