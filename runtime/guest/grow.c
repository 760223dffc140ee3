// SPDX-License-Identifier: Apache-2.0
#include "grow.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "proto/base/fd.h"

#define EXT4_IOC_RESIZE_FS _IOW('f', 16, uint64_t) /* not in the headers of Linux 6.1 */

enum {
    SUPERBLOCK_OFFSET = 1024,
    BLOCKS_LOW_OFFSET = 0x4,
    BLOCKS_HIGH_OFFSET = 0x150,
    UNUSED_TAIL_BYTES =
        8 << 20, /* ext4 omits a last block group that cannot hold its own metadata */
};

/* statfs(2) subtracts the metadata from the block count. */
static int read_block_count(int device, uint64_t *ret) {
    uint32_t words[BLOCKS_HIGH_OFFSET / 4 + 1];
    ssize_t n = pread(device, words, sizeof words, SUPERBLOCK_OFFSET);
    if (n != sizeof words) return n < 0 ? -errno : -EIO;
    *ret = (uint64_t) le32toh(words[BLOCKS_HIGH_OFFSET / 4]) << 32 |
           le32toh(words[BLOCKS_LOW_OFFSET / 4]);
    return 0;
}

int grow_file_system(const char *device, const char *path, uint64_t bytes, struct err *err) {
    struct statfs fs;
    uint64_t blocks = 0;
    auto_fd int root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (root < 0 || fstatfs(root, &fs) < 0) return err_set(err, -errno, "cannot open %s", path);
    auto_fd int disk = open(device, O_RDONLY | O_CLOEXEC);
    off_t capacity = disk < 0 ? -1 : lseek(disk, 0, SEEK_END);
    int r = capacity < 0 ? -errno : read_block_count(disk, &blocks);
    if (r < 0) return err_set(err, r, "cannot read %s", device);
    const uint64_t block_bytes = (uint64_t) fs.f_bsize;
    uint64_t wanted = (bytes < (uint64_t) capacity ? bytes : (uint64_t) capacity) / block_bytes;
    if (wanted <= blocks || ioctl(root, EXT4_IOC_RESIZE_FS, &wanted) == 0) return 0;
    /* The kernel refuses to resize a file system with errors, which must still start at its present size. */
    if (errno == EPERM && (wanted - blocks) * block_bytes < UNUSED_TAIL_BYTES) return 0;
    return err_set(err, -errno, "cannot grow the file system from %ju to %ju MiB",
                   (uintmax_t) (blocks * block_bytes >> 20), (uintmax_t) (bytes >> 20));
}
