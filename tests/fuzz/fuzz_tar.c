// SPDX-License-Identifier: Apache-2.0
/* Headers of a tar that somebody else has made: names end, sizes are possible. */
#include <stdint.h>
#include <string.h>

#include "proto/base/mem.h"
#include "runtime/fs/tar.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static struct tar_member m;
    static struct tar_extra x;
    struct err err = {0};
    x = (struct tar_extra){0};
    if (size < TAR_BLOCK) {
        auto_free char *text = mem_zalloc(size + 1);
        if (size) memcpy(text, data, size);
        for (const char *t = "xLKg"; *t; t++)
            (void) tar_parse_extended_header(&x, *t, text, size, &err);
    } else if (tar_parse_header(data, &m, &err) != 1) {
        return 0;
    }
    tar_apply_extended_header(&x, &m);
    ensure(strnlen(m.path, sizeof m.path) < sizeof m.path);
    ensure(strnlen(m.link, sizeof m.link) < sizeof m.link);
    ensure(m.size <= INT64_MAX / 2 && m.mode <= 07777);
    return 0;
}
