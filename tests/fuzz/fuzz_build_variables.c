// SPDX-License-Identifier: Apache-2.0
/* The arguments of a template's steps. Text without "$" stays as it is, and so does any text whose "$" are escaped. */
#include <string.h>

#include "proto/base/mem.h"
#include "runtime/sandbox/expand.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { TEXT_MAX = 1 << 20 };

static void expand_and_compare(const char *text, const char *expected) {
    static char full[] = "A=x$B", empty[] = "B=";
    const char *entries[] = {full, empty, NULL};
    struct buf value;
    buf_init(&value, TEXT_MAX);
    expand_variables(text, &(struct strv){.v = entries, .n = 2}, &value);
    ensure(!buf_error(&value) && strlen(buf_str(&value)) == value.len);
    ensure(expected ? str_eq(buf_str(&value), expected) : value.len <= 2 * strlen(text));
    buf_fini(&value);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    auto_free char *text = mem_printf("%.*s", (int) size, size ? (const char *) data : "");
    struct buf escaped;
    expand_and_compare(text, strchr(text, '$') ? NULL : text);

    buf_init(&escaped, TEXT_MAX);
    for (const char *c = text; *c; c++) {
        if (*c == '$') buf_putc(&escaped, '\\');
        buf_putc(&escaped, *c);
    }
    expand_and_compare(buf_str(&escaped), text);
    buf_fini(&escaped);
    return 0;
}
