// SPDX-License-Identifier: Apache-2.0
/* A secret's or config's template: each part lies in the text, and the next begins behind it. */
#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "proto/base/mem.h"
#include "proto/model/template.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    const char *text = (const char *) data;
    struct template_part p;
    struct err err = {0};
    size_t at = 0, before = 0;
    int r;
    while ((r = template_next(text, size, &at, &p, &err)) > 0) {
        ensure(at > before && at <= size);
        ensure(p.s >= text + before && p.s + p.len <= text + at);
        ensure(p.kind != TEMPLATE_VALUE || p.key < TEMPLATE__COUNT);
        before = at;
    }
    ensure(r == 0 ? at == size
                  : r == -EINVAL && at == before && strstr(err.text, "is not supported"));
    return 0;
}
