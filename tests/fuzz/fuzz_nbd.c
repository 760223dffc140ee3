// SPDX-License-Identifier: Apache-2.0
/* What QEMU sends to the NBD server. No request reads or changes the file beyond the disk's size. */
#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "runtime/vm/nbd.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
typeof(fd_write_all) __real_fd_write_all, __wrap_fd_write_all;

enum { DISK_BYTES = 130 << 10 }; /* more than the server's buffer */

static const char guard[] = "beyond the disk";
static int client;
static bool input_has_guard;

/* The client is a file with the input, so responses must not be written to it. */
int __wrap_fd_write_all(int fd, const void *data, size_t len) {
    if (fd != client) return __real_fd_write_all(fd, data, len);
    ensure(input_has_guard || !memmem(data, len, guard, sizeof guard));
    return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    auto_fd int input = memfd_create("client", MFD_CLOEXEC),
                disk = memfd_create("disk", MFD_CLOEXEC);
    char tail[sizeof guard + 1];
    client = input;
    input_has_guard = memmem(data, size, guard, strlen("beyond"));
    ensure(fd_pwrite_all(input, data, size, 0) == 0);
    ensure(fd_pwrite_all(disk, guard, sizeof guard, DISK_BYTES) == 0);
    int r = nbd_serve(input, disk, DISK_BYTES);
    ensure(r == 0 || r == -EPROTO);
    ensure(pread(disk, tail, sizeof tail, DISK_BYTES) == sizeof guard);
    ensure(memcmp(tail, guard, sizeof guard) == 0);
    return 0;
}
