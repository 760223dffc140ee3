// SPDX-License-Identifier: Apache-2.0
/* Kernels as they are found in /boot. */
#include "proto/base/mem.h"
#include "runtime/vm/boot/kernel.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n) {
    char version[KERNEL_VERSION_MAX];
    uint8_t *out = NULL;
    size_t length;
    (void) kernel_version(data, n, version, NULL);
    if (kernel_unpack(data, n, &out, &length, NULL) == 0) mem_free(out);
    return 0;
}
