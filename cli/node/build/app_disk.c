// SPDX-License-Identifier: Apache-2.0
#include "app_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/disk.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"

/* <linux/fs.h> conflicts with <sys/mount.h>, and <linux/ext4.h> needs the headers of Linux 6.4. */
struct trim_range {
    uint64_t start, len, min_len;
};
#define IOCTL_TRIM _IOWR('X', 121, struct trim_range)
#define IOCTL_SHUTDOWN _IOR('X', 125, uint32_t)

enum {
    SHUTDOWN_WITHOUT_FLUSH = 2,
    MKFS_TIMEOUT_MS = 120000,
    MODPROBE_TIMEOUT_MS = 30000,
    LOOP_ATTEMPTS = 100
};

static const char closed_name[] = "disk", open_name[] = "disk.open";

static uint64_t allocated_bytes(const struct stat *st) {
    return (uint64_t) st->st_blocks * 512;
}

/* --- opening --------------------------------------------------------------------------------- */

/* A build that needs less than half of the limit never fails because of what earlier ones have cached. */
static bool is_reusable(int directory, uint64_t size, uint64_t limit_bytes) {
    struct stat st;
    return fstatat(directory, closed_name, &st, 0) == 0 && (uint64_t) st.st_size == size &&
           allocated_bytes(&st) < limit_bytes / 2;
}

static int make_file_system(const char *directory, uint32_t owner, struct err *err) {
    char output[ERR_TEXT_MAX] = "";
    auto_free char *path = need(mem_printf("%s/%s", directory, open_name));
    auto_free char *extended =
        need(mem_printf("-Enodiscard,lazy_itable_init=1,root_owner=%u:%u", owner, owner));
    const char *argv[] = {(char[]){"mke2fs"},
                          (char[]){"-qF"},
                          (char[]){"-text4"},
                          (char[]){"-m0"},
                          (char[]){"-b4096"},
                          (char[]){"-i8192"},
                          (char[]){"-O^has_journal,^resize_inode"},
                          extended,
                          path,
                          NULL};
    const int r = program_run("/sbin/mke2fs", argv, "", MKFS_TIMEOUT_MS, output, sizeof output);
    if (r == -ENOENT) return err_say(err, r, "mke2fs is missing on this node: install e2fsprogs");
    if (r < 0) return err_set(err, r, "cannot run mke2fs");

    output[strcspn(output, "\n")] = '\0';
    return r ? err_say(err, -EIO, "mke2fs exited with code %d: %s", r, output) : 0;
}

static int open_or_create_file(struct app_disk *d, const char *directory, uint64_t limit_bytes,
                               uint32_t owner, struct err *err) {
    /* Builds stop at the reserve of any disk (build_sandbox.h), and the inode tables take a 32nd. */
    const uint64_t size = (limit_bytes + DISK_IMAGE_RESERVE_BYTES) / 31 * 32;
    const bool reuses = is_reusable(d->directory, size, limit_bytes);
    (void) unlinkat(d->directory, open_name,
                    0); /* a killed builder's; creating it reports a failure */
    if (!reuses) (void) unlinkat(d->directory, closed_name, 0);
    if (reuses && (renameat(d->directory, closed_name, d->directory, open_name) < 0 ||
                   fsync(d->directory) < 0))
        return err_set(err, -errno, "cannot rename the disk in %s", directory);

    d->file =
        openat(d->directory, open_name, O_RDWR | O_CLOEXEC | (reuses ? 0 : O_CREAT | O_EXCL), 0600);
    if (d->file < 0 || (!reuses && ftruncate(d->file, (off_t) size) < 0))
        return err_set(err, -errno, "cannot create a disk in %s", directory);
    return reuses ? 0 : make_file_system(directory, owner, err);
}

/* The file exists without its module only if the server had kmod when it booted. A minimal one gets kmod with Orlop. */
static int open_loop_control(void) {
    static const char path[] = "/dev/loop-control";
    if (access(path, F_OK) < 0) {
        const char *const argv[] = {(char[]){"/sbin/modprobe"}, (char[]){"-b"}, (char[]){"loop"},
                                    NULL};
        char output[ERR_TEXT_MAX];
        /* open() reports the result. */
        (void) program_run(argv[0], argv, "", MODPROBE_TIMEOUT_MS, output, sizeof output);
    }
    return open(path, O_RDWR | O_CLOEXEC);
}

/* Returns the descriptor of the device, which the kernel detaches after its last use. */
static int attach_loop_device(int file, char ret_path[static 32]) {
    const struct loop_config config = {.fd = (uint32_t) file, .info.lo_flags = LO_FLAGS_AUTOCLEAR};
    auto_fd int control = open_loop_control();
    if (control < 0) return -errno;

    for (int attempt = 0; attempt < LOOP_ATTEMPTS; attempt++) {
        const int number = ioctl(control, LOOP_CTL_GET_FREE);
        if (number < 0) return -errno;
        snprintf(ret_path, 32, "/dev/loop%d", number);
        auto_fd int device = open(ret_path, O_RDWR | O_CLOEXEC);
        if (device >= 0 && ioctl(device, LOOP_CONFIGURE, &config) == 0) return steal_fd(&device);
        if (errno != EBUSY) return -errno; /* EBUSY: another process has taken it */
    }
    return -EBUSY;
}

static void measure(const struct app_disk *d, uint64_t *ret_used, uint64_t *ret_allocated) {
    struct disk_space space;
    struct stat st;
    *ret_used = disk_space_read(d->mount_point, &space) == 0 ? space.bytes - space.free_bytes : 0;
    *ret_allocated = fstat(d->file, &st) == 0 ? allocated_bytes(&st) : 0;
}

int app_disk_open(struct app_disk *d, const char *directory, uint64_t limit_bytes, uint32_t owner,
                  const char *mount_point, struct err *err) {
    char device_path[32];
    *d = (struct app_disk){.directory = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
                           .file = -1};
    if (d->directory < 0) return err_set(err, -errno, "cannot open %s", directory);
    int r = open_or_create_file(d, directory, limit_bytes, owner, err);
    if (r < 0) return r;

    auto_fd int device = attach_loop_device(d->file, device_path);
    if (device < 0) return err_set(err, device, "a build without root needs a loop device");
    r = sys_mount(device_path, mount_point, "ext4", 0, "nobarrier,noinit_itable");
    if (r < 0) return err_set(err, r, "cannot mount the app's build cache");

    snprintf(d->mount_point, sizeof d->mount_point, "%s", mount_point);
    measure(d, &d->used_at_start, &d->allocated_at_start);
    return 0;
}

/* --- in use ---------------------------------------------------------------------------------- */

bool app_disk_endangers_node(const struct app_disk *d) {
    uint64_t used, allocated;
    measure(d, &used, &allocated);
    const int64_t written = (int64_t) (used - d->used_at_start);
    const int64_t flushed = (int64_t) (allocated - d->allocated_at_start);
    const uint64_t in_memory = written > flushed ? (uint64_t) (written - flushed) : 0;
    return disk_has_less_than(d->file, DISK_IMAGE_RESERVE_BYTES + in_memory);
}

/* --- closing --------------------------------------------------------------------------------- */

/* Returns whether the file is complete. Without KEEP, what is still in memory is dropped: the node may have no room for it. */
static bool unmount(const struct app_disk *d, bool keep) {
    int root = open(d->mount_point, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (keep) keep = syncfs(root) == 0;
    if (keep)
        (void) ioctl(root, IOCTL_TRIM,
                     &(struct trim_range){.len = UINT64_MAX}); /* only saves space */
    else
        (void) ioctl(root, IOCTL_SHUTDOWN, &(uint32_t){SHUTDOWN_WITHOUT_FLUSH});
    fd_close(&root);

    /* A mount in a namespace that is still being destroyed would delay the final writes. */
    if (keep) keep = sys_mount(NULL, d->mount_point, NULL, MS_REMOUNT | MS_RDONLY, NULL) == 0;
    (void) sys_umount2(d->mount_point, MNT_DETACH); /* ends with the namespace anyway */
    return keep && fsync(d->file) == 0;
}

void app_disk_close(struct app_disk *d, bool keep) {
    const bool is_complete = *d->mount_point && unmount(d, keep);
    if (!is_complete || renameat(d->directory, open_name, d->directory, closed_name) < 0)
        (void) unlinkat(d->directory, open_name, 0); /* the next build retries */
    fd_close(&d->file);
    fd_close(&d->directory);
}
