// SPDX-License-Identifier: Apache-2.0
#include "runtime/mount/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <stdio.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "runtime/container/prepare.h"
#include "runtime/image/archive/erofs.h"

static int reopen_read_only(int fd, struct err *err) {
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int r = open(path, O_RDONLY | O_CLOEXEC);
    return r < 0 ? err_set(err, -errno, "cannot open it") : r;
}

/* A saved VM resumes only if the last block of each read-only disk is unchanged (runtime/vm/checkpoint.c). */
static int append_checksum(int disk) {
    static struct {
        uint64_t sum;
        char data[64 << 10];
    } chunk;
    ssize_t n;
    chunk.sum = 0;
    while ((n = fd_read_full(disk, chunk.data, sizeof chunk.data)) > 0)
        chunk.sum = str_hash(&chunk, sizeof chunk.sum + (size_t) n);
    const uint64_t block[4096 / sizeof(uint64_t)] = {chunk.sum};
    return n < 0 ? (int) n : fd_write_all(disk, block, sizeof block);
}

static int write_temporary_erofs_disk(int source, const char *dir, struct err *err) {
    struct image_limits limits = image__limits_default;
    struct image_budget budget;
    auto_fd int disk = open(dir, O_RDWR | O_TMPFILE | O_CLOEXEC, 0400);
    if (disk < 0) return err_set(err, -errno, "cannot create a disk in %s", dir);
    limits.bytes = (uint64_t) MOUNT_DISK_GIB << 30;
    limits.entries = MOUNT_DISK_FILES;
    image__budget_init(&budget, &limits, disk);
    int r = image__write_erofs_single_entry(source, MOUNT_DISK_ENTRY, disk, &budget, err);
    if (r == -EFBIG)
        return err_say(err, r, "it exceeds %d GiB or %d files: use an image or a volume",
                       MOUNT_DISK_GIB, MOUNT_DISK_FILES);
    if (r < 0) return r;
    r = append_checksum(disk);
    return r < 0 ? err_set(err, r, "cannot finish the disk") : reopen_read_only(disk, err);
}

static int open_source(int tree, struct err *err) {
    struct stat st;
    if (fstat(tree, &st) < 0) return err_set(err, -errno, "cannot stat it");
    if (S_ISDIR(st.st_mode) || S_ISREG(st.st_mode)) return reopen_read_only(tree, err);
    return err_say(err, -EINVAL, "it is not a regular file or a directory");
}

int mount_copy_to_erofs_disk(const struct mount_how *how, struct err *err) {
    /* NODEV: a container that can write to the source could replace a file with a device while it is copied. */
    const struct prepare_bind bind = {.source = how->source,
                                      .recursive = how->recursive,
                                      .read_only = true,
                                      .attributes = MOUNT_ATTR_NODEV};
    bool file;
    auto_fd int tree = prepare_bind_as(&bind, &file, err);
    if (tree < 0) return tree;
    auto_fd int source = open_source(tree, err);
    int disk = source < 0 ? source : write_temporary_erofs_disk(source, how->disk_dir, err);
    return disk < 0 ? err_wrap(err, disk, "cannot copy %s into the micro-VM", how->source) : disk;
}
