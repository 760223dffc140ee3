// SPDX-License-Identifier: Apache-2.0
#include "root.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/mount.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "grow.h"
#include "machine.h"
#include "proto/base/fd.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"
#include "runtime/fs/copy_tree.h"

enum { UMOUNT_DETACH = 2, PATH_LEN = 48, DISKS_MAX = 64 };

static const char image[] = "/image", writes[] = "/writes", root[] = "/root", files[] = "/files";

static int make_directory(const char *path, struct err *err) {
    return mkdir(path, 0755) < 0 && errno != EEXIST ? err_set(err, -errno, "cannot make %s", path)
                                                    : 0;
}

/* --- disks --- */

/* A read-only disk is detected by the failure of a writable mount. */
static int mount_disk(const Orlop__GuestDisk *d, const char *target, bool read_only,
                      struct err *err) {
    char disk[MACHINE_DISK_MAX];
    int r = machine_find_disk(d->index, disk, err);
    if (r == 0) r = make_directory(target, err);
    if (r < 0) return r;
    /* The inode tables of added block groups are holes in the node's file, so zeroing them only wastes space. */
    const char *options = str_eq(d->file_system, "ext4") ? "noinit_itable" : NULL;
    r = read_only ? -EROFS : sys_mount(disk, target, d->file_system, 0, options);
    if (r == -EROFS || r == -EACCES) r = sys_mount(disk, target, d->file_system, MS_RDONLY, NULL);
    if (r < 0) return err_set(err, r, "cannot mount disk %u, %s", d->index, d->file_system);
    r = d->size_bytes ? grow_file_system(disk, target, d->size_bytes, err) : 0;
    return r < 0 ? err_wrap(err, r, "volume at %s", d->target) : 0;
}

static const Orlop__GuestDisk *find_disk_by_use(const Orlop__GuestStart *s,
                                                Orlop__GuestDisk__Use use) {
    for (size_t i = 0; i < s->n_disks; i++)
        if (s->disks[i]->use == use) return s->disks[i];
    return NULL;
}

/* --- the root --- */

#define OVERLAY_DIRECTORIES "lowerdir=/image,upperdir=/writes/upper,workdir=/writes/work"

static int mount_tmpfs_writable_layer(uint64_t bytes, struct err *err) {
    char options[40] = "size=100%";
    if (bytes) snprintf(options, sizeof options, "size=%ju", (uintmax_t) bytes);
    int r = make_directory(writes, err);
    if (r < 0) return r;
    r = sys_mount("none", writes, "tmpfs", 0, options);
    return r < 0 ? err_set(err, r, "cannot mount a tmpfs for the writable layer") : 0;
}

/* An overlay's root has the owner and mode of the upper directory, which may already exist on a
 * disk. */
static int create_overlay_upper_dir(struct err *err) {
    struct stat st;
    if (access("/writes/upper", F_OK) == 0) return 0;
    if (stat(image, &st) < 0) return err_set(err, -errno, "the image");
    int r = make_directory("/writes/work", err);
    if (r == 0) r = make_directory("/writes/new", err);
    if (r < 0) return r;
    if (chown("/writes/new", st.st_uid, st.st_gid) < 0 ||
        chmod("/writes/new", st.st_mode & 07777) < 0 || rename("/writes/new", "/writes/upper") < 0)
        return err_set(err, -errno, "cannot set the owner of the root directory");
    return 0;
}

int root_mount_overlay(const Orlop__GuestStart *s, struct err *err) {
    const Orlop__GuestDisk *own = find_disk_by_use(s, ORLOP__GUEST_DISK__USE__ROOT),
                           *upper = find_disk_by_use(s, ORLOP__GUEST_DISK__USE__ROOT_WRITES);
    if (!own) return err_say(err, -EINVAL, "no root disk specified");
    int r = mount_disk(own, image, true, err);
    if (r == 0)
        r = upper ? mount_disk(upper, writes, false, err)
                  : mount_tmpfs_writable_layer(s->root_bytes, err);
    if (r == 0) r = create_overlay_upper_dir(err);
    if (r == 0) r = make_directory(root, err);
    if (r < 0) return r;
    /* Without redirect_dir, a directory of the image cannot be renamed. */
    r = sys_mount("none", root, "overlay", 0,
                  s->sandbox ? OVERLAY_DIRECTORIES ",redirect_dir=on" : OVERLAY_DIRECTORIES);
    if (r < 0) return err_set(err, r, "cannot mount the writable layer over the image");
    auto_fd int m = sys_open_tree(AT_FDCWD, root, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (m < 0) return err_set(err, m, "the micro-VM's root file system");
    r = sys_umount2(root, UMOUNT_DETACH); /* keep only the sandbox's mount */
    return r < 0 ? err_set(err, r, "the micro-VM's root file system") : steal_fd(&m);
}

/* --- volumes, files --- */

static void volume_path(unsigned index, char ret[static PATH_LEN]) {
    snprintf(ret, PATH_LEN, "/volume%u", index);
}

static int clone_mount(int at, const char *path, bool read_only, struct err *err) {
    unsigned flags = OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | (*path ? 0 : AT_EMPTY_PATH);
    auto_fd int m = sys_open_tree(at, path, flags);
    struct mount_attr a = {.attr_set = read_only ? MOUNT_ATTR_RDONLY : 0};
    int r = m < 0 ? m : sys_mount_setattr(m, "", AT_EMPTY_PATH, &a);
    return r < 0 ? err_set(err, r, "cannot clone a mount") : steal_fd(&m);
}

/* This directory exists while a volume is populated, so that an interrupted copy starts again. */
static const char unfinished[] = ".orlop-unfinished";

static int clear_volume(int directory) {
    auto_dir DIR *d = fd_entries(directory);
    int r = d ? 0 : -errno;
    for (struct dirent *e; r == 0 && (e = fd_next_entry(d));)
        if (!str_eq(e->d_name, unfinished)) r = fd_remove_tree(directory, e->d_name);
    return r;
}

/* As in Docker, an empty volume receives the image's files at its mount point. */
static int populate_volume(int volume, const char *target, int image_root, struct err *err) {
    bool begun = faccessat(volume, unfinished, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
    if (!begun && !fd_is_empty_dir(volume)) return 0;
    int r = begun ? clear_volume(volume) : mkdirat(volume, unfinished, 0700) < 0 ? -errno : 0;
    if (r < 0) return err_set(err, r, "cannot initialize the volume at %s", target);
    r = copy_image_directory(image_root, target, volume, err);
    if (r == 0 && (syncfs(volume) < 0 || unlinkat(volume, unfinished, AT_REMOVEDIR) < 0))
        r = err_set(err, -errno, "cannot finish the volume at %s", target);
    return r;
}

/* Removes mke2fs's lost+found, because databases refuse to initialize a non-empty directory. */
static int prepare_volume(const Orlop__GuestDisk *d, const char *path, int image_root,
                          struct err *err) {
    auto_fd int volume = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (volume < 0) return err_set(err, -errno, "cannot open volume %u", d->index);
    (void) unlinkat(volume, "lost+found", AT_REMOVEDIR); /* fails if not empty or missing */
    if (d->no_copy || d->read_only || *d->sub_path) return 0;
    return populate_volume(volume, d->target, image_root, err);
}

/* One disk may be mounted at several places: its file system is mounted once. */
int root_create_volume_mount(const Orlop__GuestDisk *d, int image_root, struct err *err) {
    char path[PATH_LEN];
    if (d->index >= DISKS_MAX)
        return err_say(err, -EINVAL, "the micro-VM has more than %d disks", DISKS_MAX);
    volume_path(d->index, path);
    int r = access(path, F_OK) < 0 ? mount_disk(d, path, false, err) : 0;
    if (r == 0) r = prepare_volume(d, path, image_root, err);
    if (r < 0) return r;
    auto_fd int all = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (all < 0) return err_set(err, -errno, "cannot open volume %u", d->index);
    if (str_empty(d->sub_path)) return clone_mount(all, "", d->read_only, err);
    auto_fd int sub = sys_open_in_root(all, d->sub_path, O_PATH, 0);
    return sub < 0 ? err_set(err, sub, "%s of the volume", d->sub_path)
                   : clone_mount(sub, "", d->read_only, err);
}

int root_create_file_mount(const Orlop__GuestFile *f, size_t n, struct err *err) {
    char path[PATH_LEN];
    int r = make_directory(files, err);
    if (r < 0) return r;
    snprintf(path, sizeof path, "%s/%zu", files, n);
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) return err_set(err, -errno, "cannot make a file");
    r = fd_write_all(fd, f->content.data, f->content.len);
    if (r < 0) return err_set(err, r, "cannot write a file to mount in the micro-VM");
    if (fchown(fd, f->uid, f->gid) < 0 || fchmod(fd, f->mode & 0777) < 0)
        return err_set(err, -errno, "cannot set the owner of a file to mount in the micro-VM");
    return clone_mount(AT_FDCWD, path, true, err);
}

int root_clone_init_binary_mount(struct err *err) {
    return clone_mount(AT_FDCWD, "/init", true, err);
}

/* Writes in place, because this inode is bind-mounted into the workload. */
int root_rewrite_file(const Orlop__GuestFile *f, size_t n, struct err *err) {
    char path[PATH_LEN];
    snprintf(path, sizeof path, "%s/%zu", files, n);
    auto_fd int fd = open(path, O_WRONLY | O_CLOEXEC);
    int r = fd < 0 ? -errno : fd_write_all(fd, f->content.data, f->content.len);
    if (r == 0 && ftruncate(fd, (off_t) f->content.len) < 0) r = -errno;
    return r < 0 ? err_set(err, r, "cannot write %s", f->target) : 0;
}

/* A busy mount stays mounted, but sync(2) and the journal keep it consistent. */
void root_sync_and_unmount_disks(void) {
    char path[PATH_LEN];
    sync();
    for (unsigned i = 0; i < DISKS_MAX; i++) {
        volume_path(i, path);
        (void) sys_umount2(path, 0);
    }
    (void) sys_umount2(writes, 0);
}
