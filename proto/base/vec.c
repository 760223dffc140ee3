// SPDX-License-Identifier: Apache-2.0
#include "vec.h"

#include <string.h>

int vec__grow(void *array_ptr, size_t *cap, size_t n, size_t size) {
    if (n <= *cap) return 0;
    size_t want = *cap + *cap / 2 + 4;
    if (want < n) want = n;
    void *items;
    memcpy(&items, array_ptr, sizeof items); /* the caller's pointer has another type */
    items = mem_resize(items, want, size);
    if (!items) return -ENOMEM;
    memcpy(array_ptr, &items, sizeof items);
    *cap = want;
    return 0;
}
