// SPDX-License-Identifier: Apache-2.0
/* An HTTP request body that may be compressed. The result does not depend on how the network splits it. */
#include <string.h>
#include <sys/param.h>

#include "cli/node/gateway/server/body_decoder.h"
#include "proto/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { BODY_MAX = 1 << 20 };

static int decode(const uint8_t *data, size_t size, size_t step, struct buf *out) {
    struct body_decoder *d = body_decoder_new(BODY_MAX);
    int r = 0;
    ensure(d);
    buf_init(out, BODY_MAX);
    for (size_t at = 0, n = 1, before; r == 0 && n; at += n) {
        n = MIN(step, size - at);
        body_decoder_write(d, (const char *) data + at, n);
        do {
            before = out->len;
            r = body_decoder_read(d, out);
        } while (r == 0 && out->len > before);
    }
    body_decoder_free(d);
    return r;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    struct buf whole, split;
    bool valid = decode(data, size, size, &whole) == 0;
    ensure(valid == (decode(data, size, 1 + size % 7, &split) == 0));
    if (valid)
        ensure(whole.len == split.len && !memcmp(buf_str(&whole), buf_str(&split), whole.len));
    if (size && data[0] != 0x1f) ensure(whole.len == size && !memcmp(whole.data, data, size));
    buf_fini(&whole);
    buf_fini(&split);
    return 0;
}
