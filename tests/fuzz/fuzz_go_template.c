// SPDX-License-Identifier: Apache-2.0
/* Templates of --format, on a row with a list and an object in it. */
#include <stddef.h>
#include <stdint.h>

#include "cli/output/go_template.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size > 512) return 0;
    auto_free char *text = mem_strndup((const char *) data, size);
    json_t *row = json_loads("{\"Name\": \"a-b\", \"N\": 3, \"P\": [{\"Q\": 1}, {\"Q\": null}], "
                             "\"Label\": {\"k\": \"v\"}}",
                             0, NULL);
    struct buf out;
    struct err err;
    buf_init(&out, GO_TEMPLATE_OUT_MAX);
    if (text && row) {
        int r = go_template_run(text, row, &out, &err);
        ensure((r < 0) == !str_empty(err.text) && out.len <= GO_TEMPLATE_OUT_MAX);
    }
    buf_fini(&out);
    json_decref(row);
    return 0;
}
