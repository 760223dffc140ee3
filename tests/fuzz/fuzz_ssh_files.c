// SPDX-License-Identifier: Apache-2.0
/* Pasted SSH keys and host keys. A repaired text needs no further repair. */
#include <string.h>

#include "cli/core/ssh_files.h"
#include "proto/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { TEXT_MAX = 16 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    static typeof(ssh_files_read_private_key) *const readers[] = {ssh_files_read_private_key,
                                                                  ssh_files_read_known_hosts};
    auto_free char *text = mem_zalloc(size + 1);
    memcpy(text, data, size);
    for (size_t i = 0; i < array_len(readers); i++) {
        struct buf once, twice;
        buf_init(&once, TEXT_MAX);
        buf_init(&twice, TEXT_MAX);
        if (!readers[i](text, &once))
            ensure(!readers[i](buf_str(&once), &twice) && !strcmp(buf_str(&once), buf_str(&twice)));
        buf_fini(&once);
        buf_fini(&twice);
    }
    return 0;
}
