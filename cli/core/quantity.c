// SPDX-License-Identifier: Apache-2.0
#include "quantity.h"

#include <errno.h>
#include <stdlib.h>

#include "cli/compose/schema.h"

int quantity_cpus(const char *s, uint64_t *ret_millis) {
    char *end;
    double v = strtod(s, &end);
    if (end == s || *end || !(v >= 0 && v <= 1e6)) return -EINVAL;
    *ret_millis = (uint64_t) (v * 1000 + 0.5);
    return 0;
}

int quantity_bytes(const char *s, uint64_t *ret) {
    int64_t bytes;
    if (cf_parse_size(s, &bytes) || bytes < 0) return -EINVAL;
    *ret = (uint64_t) bytes;
    return 0;
}
