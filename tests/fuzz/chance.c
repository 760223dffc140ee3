// SPDX-License-Identifier: Apache-2.0
/* What the kernel would give a fuzz target by chance, the same in each run: the key of the maps decides which branches are
 * taken, and those decide which input comes next. Linked with --wrap. */
#include <stddef.h>
#include <stdint.h>
#include <sys/auxv.h>
#include <sys/types.h>

unsigned long __real_getauxval(unsigned long type);
unsigned long __wrap_getauxval(unsigned long type);
ssize_t __wrap_getrandom(void *p, size_t n, unsigned flags);

unsigned long __wrap_getauxval(unsigned long type) {
    static const uint8_t key[16] = {1};
    return type == AT_RANDOM ? (uintptr_t) key : __real_getauxval(type);
}

ssize_t __wrap_getrandom(void *p, size_t n, unsigned) {
    static uint32_t state = 1;
    for (size_t i = 0; i < n; i++) {
        state = state * 1664525 + 1013904223;
        ((uint8_t *) p)[i] = (uint8_t) (state >> 24);
    }
    return (ssize_t) n;
}
