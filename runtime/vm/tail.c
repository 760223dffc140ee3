// SPDX-License-Identifier: Apache-2.0
#include "tail.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/str.h"

void tail_add(struct tail *t, const char *text, size_t n) {
    if (n > TAIL_BYTES) {
        text += n - TAIL_BYTES;
        n = TAIL_BYTES;
    }
    size_t keep = t->n < TAIL_BYTES - n ? t->n : TAIL_BYTES - n;
    memmove(t->text, t->text + t->n - keep, keep);
    memcpy(t->text + keep, text, n);
    t->n = keep + n;
}

/* "[    0.764060] text" -> "text". */
static const char *skip_kernel_timestamp(const char *line, const char *end) {
    const char *close = *line == '[' ? memchr(line, ']', (size_t) (end - line)) : NULL;
    if (!close) return line;
    for (close++; close < end && *close == ' ';) close++;
    return close;
}

void tail_panic_or_last_line(const struct tail *t, char ret[static ERR_TEXT_MAX]) {
    static const char panic[] = "Kernel panic";
    const char *end = t->text + t->n;
    while (end > t->text && strchr("\r\n ", end[-1])) end--;
    const char *at = memmem(t->text, (size_t) (end - t->text), panic, sizeof panic - 1);
    if (at) {
        const char *stop = memchr(at, '\n', (size_t) (end - at));
        if (stop) end = stop;
    } else {
        at = memrchr(t->text, '\n', (size_t) (end - t->text));
        at = at ? at + 1 : t->text;
        at = skip_kernel_timestamp(at, end);
    }
    while (end > at && end[-1] == '\r') end--;
    snprintf(ret, ERR_TEXT_MAX, "%.*s", (int) (end - at), at);
    str_make_printable(ret, "");
}
