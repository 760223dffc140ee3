// SPDX-License-Identifier: Apache-2.0
/* Micro-VM disks are host files: shared read-only images, and sparse writable disks.
 * A disk's directory is untrusted, since it may come from a snapshot or still be writable by a container. To avoid
 * symlink races, only the descriptor that was checked is reopened. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdckdint.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/prepare/microvm.h"
#include "agent/prepare/quota.h"
#include "agent/prepare/volume_lock.h"
#include "agent/prepare/volumes.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/defaults.h"
#include "proto/model/microvm.h"
#include "proto/model/tenant.h"
#include "proto/platform/program.h"
#include "runtime/mount/disk.h"
#include "runtime/vm/vm.h"
#include "runtime/vm/vmm.h"

enum { DISK_PATH_MAX = VOLUMES_DISK_MAX, FD_PATH_MAX = 48, MKFS_TIMEOUT_MS = 60000 };

/* --- the VM's disk list --- */

/* Returns the index of the disk backed by FILE, or n_disks if there is none. */
static uint32_t find_disk(const struct microvm *vm, const struct stat *file) {
    struct stat st;
    uint32_t i = 0;
    for (; i < vm->order.n_disks; i++) {
        int32_t at = vm->keep[vm->order.disks[i]->fd - VM_SPEC_FD];
        if (fstat(vm->out->fds[at], &st) == 0 && st.st_dev == file->st_dev &&
            st.st_ino == file->st_ino)
            break;
    }
    return i;
}

/* Takes ownership of FD. Returns the index of the new disk, or a negative errno. */
static int add_disk(struct microvm *vm, int fd, bool read_only, struct err *err) {
    Orlop__VmDisk *v = arena_alloc(&vm->out->arena, sizeof *v);
    if (!v || vm->order.n_disks == VM_DEVICES_MAX) {
        fd_close(&fd);
        return v ? err_say(err, -E2BIG, "a micro-VM has at most %d disks and networks together",
                           VM_DEVICES_MAX)
                 : err_set(err, -ENOMEM, "cannot add a micro-VM disk");
    }
    int n = microvm__add_inherited_fd(vm, fd, err);
    if (n < 0) return n;
    orlop__vm_disk__init(v);
    v->fd = n;
    v->read_only = read_only;
    vm->order.disks[vm->order.n_disks] = v;
    return (int) vm->order.n_disks++;
}

/* D is copied. */
static int add_guest_mount(struct microvm *vm, int index, Orlop__GuestDisk *d, struct err *err) {
    if (index < 0) return index;
    if (vm->start.n_disks == LIMIT_MOUNTS)
        return err_say(err, -E2BIG, "more than %d mounts", LIMIT_MOUNTS);
    d->index = (uint32_t) index;
    Orlop__GuestDisk *own = arena_copy(&vm->out->arena, &d->base);
    if (!own) return err_set(err, -ENOMEM, "cannot add a micro-VM disk");
    vm->start.disks[vm->start.n_disks++] = own;
    return 0;
}

/* --- writable disks --- */

enum {
    MIN_DISK_BYTES = 4 << 20,
    SMALL_DISK_BYTES = 64 << 20,
    TENANT_DISK_TIB = 16, /* bounds mke2fs, whose time and memory are not charged to the tenant */
};

/* As in a container with a disk quota, except that the inode tables take at most a 16th of a small disk. */
static uint64_t inode_count(uint64_t bytes) {
    enum { MIN_BYTES_PER_INODE = 4 << 10 };
    uint64_t n = quota_files(bytes);
    if (n > bytes / MIN_BYTES_PER_INODE) n = bytes / MIN_BYTES_PER_INODE;
    return n < INT32_MAX ? n : INT32_MAX; /* ext4 has 32-bit inode numbers */
}

/* Small disks get mke2fs's default journal and block size, because it rejects a journal that takes half the disk.
 * Others get blocks that still suit them after they have grown. */
static int make_file_system(char *path, uint64_t bytes, struct err *err) {
    static const char name[] = "mke2fs", quiet[] = "-qF", type[] = "-text4", reserved[] = "-m0",
                      journal[] = "-Jsize=16", blocks[] = "-b4096", extended[] = "-E",
                      empty[] = "nodiscard,assume_storage_prezeroed=1";
    char program[] = "/sbin/mke2fs", output[ERR_TEXT_MAX] = "", inodes[24];
    const bool small = bytes < SMALL_DISK_BYTES;
    snprintf(inodes, sizeof inodes, "-N%llu", (unsigned long long) inode_count(bytes));
    const char *argv[] = {
        name,     quiet, type, reserved, inodes, small ? quiet : journal, small ? quiet : blocks,
        extended, empty, path, NULL};
    int r = program_run(program, argv, "", MKFS_TIMEOUT_MS, output, sizeof output);
    if (r == -ENOENT) return err_say(err, r, "mke2fs is missing on this node: install e2fsprogs");
    if (r < 0) return err_set(err, r, "cannot run mke2fs");
    output[strcspn(output, "\n")] = 0;
    return r ? err_say(err, -EIO, "mke2fs exited with code %d: %s", r, output) : 0;
}

/* A path by which another process can open FD. getpid() would be wrong if /proc belongs to another
 * PID namespace. */
static int proc_path_of_fd(int fd, char ret[static FD_PATH_MAX]) {
    char self[16] = "";
    if (readlink("/proc/self", self, sizeof self - 1) < 0) return -errno;
    snprintf(ret, FD_PATH_MAX, "/proc/%s/fd/%d", self, fd);
    return 0;
}

/* Uses O_TMPFILE, so that PATH appears only once the disk is complete. */
static int create_disk(const char *path, uint64_t bytes, struct err *err) {
    char other[DISK_PATH_MAX + 8], fresh[FD_PATH_MAX];
    snprintf(other, sizeof other, "%s.new", path); /* an earlier release may have left one */
    if (unlink(other) < 0 && errno != ENOENT)
        return err_set(err, -errno, "cannot remove %s", other);
    snprintf(other, sizeof other, "%.*s", (int) (strrchr(path, '/') - path), path);
    auto_fd int fd = open(other, O_RDWR | O_TMPFILE | O_CLOEXEC, 0600);
    int r = fd < 0 || ftruncate(fd, (off_t) bytes) < 0 ? -errno : proc_path_of_fd(fd, fresh);
    if (r < 0) return err_set(err, r, "cannot create disk %s", path);
    r = make_file_system(fresh, bytes, err);
    if (r == 0 &&
        (fdatasync(fd) < 0 || linkat(AT_FDCWD, fresh, AT_FDCWD, path, AT_SYMLINK_FOLLOW) < 0))
        r = err_set(err, -errno, "cannot create disk %s", path);
    return r;
}

/* Does not follow symlinks, which would let a tenant probe for files on the host. */
static bool is_missing(const char *path) {
    return faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) < 0;
}

/* Returns an O_PATH descriptor of the regular file PATH. The lock is per disk, because creating a
 * large one takes seconds and tenants choose the size. */
static int open_or_create_disk(const char *path, uint64_t bytes, struct stat *ret,
                               struct err *err) {
    struct volume_lock lock;
    int r = volume_lock(&lock, path, err);
    if (r < 0) return r;
    r = is_missing(path) ? create_disk(path, bytes, err) : 0;
    volume_unlock(&lock);
    if (r < 0) return r;
    auto_fd int fd = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, ret) < 0) return err_set(err, -errno, "cannot open the disk %s", path);
    return S_ISREG(ret->st_mode) ? steal_fd(&fd)
                                 : err_say(err, -EINVAL, "disk %s is not a regular file", path);
}

static bool has_quota(const struct microvm *vm) {
    return vm->in->owner.set && vm->in->task->disk_bytes;
}

/* Returns 0 if the file does not exist. */
static uint64_t file_size(const char *dir, const char *name) {
    char path[PATH_MAX];
    struct stat st;
    snprintf(path, sizeof path, "%s/%s", dir, name);
    return lstat(path, &st) < 0 ? 0 : (uint64_t) st.st_size;
}

static bool disk_fits(uint64_t bytes, uint64_t root_bytes) {
    return bytes <= root_bytes || bytes <= MIN_DISK_BYTES || bytes == MICROVM_UNLIMITED_BYTES;
}

/* Allows for the overhead of saved state: eight bytes per page, plus the device state. */
static bool saved_memory_fits_limit(const char *dir, uint64_t limit) {
    static const char *const names[] = VM_SAVED_FILES;
    uint64_t bytes = limit ? limit : (uint64_t) DEFAULT_MICROVM_MIB << 20;
    uint64_t left = bytes + bytes / 256 + VMM_STATE_MAX;
    for (size_t i = 0; i < array_len(names); i++)
        if (ckd_sub(&left, left, file_size(dir, names[i]))) return false;
    return true;
}

/* Only a plain container's root has a quota project. A file named "disk" there is ordinary
 * container data. */
static bool restored_root_fits_quota(const Orlop__Service *s, const char *dir) {
    uint32_t project = 0;
    if (quota_project_at(dir, &project) == 0 && project) return !microvm_wanted(s);
    return disk_fits(file_size(dir, "disk"), s->resources->root_bytes);
}

int microvm_check_restored_size(const Orlop__TaskSpec *task, const char *part, const char *dir,
                                struct err *err) {
    const Orlop__Resources *r = task->spec->resources;
    if (!tenant_of(task->app).set || !task->disk_bytes || !r || !r->root_bytes) return 0;
    bool fits = str_eq(part, PREPARE_MEMORY)
                    ? saved_memory_fits_limit(dir, r->memory_limit_bytes)
                    : !str_eq(part, PREPARE_ROOT) || restored_root_fits_quota(task->spec, dir);
    return fits ? 0
                : err_say(err, -EFBIG,
                          "the restored files need a different isolation, a larger `size` or more "
                          "memory: revert that setting until the container has started once");
}

/* The quota counts the disk in DIR at the configured root size, but one from an earlier revision or
 * a restore may be larger. */
static int check_disk_within_root_size(const struct microvm *vm, const char *dir, struct err *err) {
    const Orlop__Resources *r = vm->in->task->spec->resources;
    if (!has_quota(vm) || !r || !r->root_bytes) return 0;
    uint64_t bytes = file_size(dir, "disk");
    if (disk_fits(bytes, r->root_bytes)) return 0;
    return err_say(err, -EFBIG,
                   "cannot shrink a disk of %llu MiB: set that `size` in `storage_opt`, or discard "
                   "the disk with `up -V --force-recreate`",
                   (unsigned long long) ((bytes + (1 << 20) - 1) >> 20));
}

/* Returns the index of the disk at PATH, adding it if necessary. Two VMs would corrupt its file
 * system, so it is locked until the VM closes it. Returns -EBUSY if another VM has the lock.
 * With GROW, a smaller file is extended to BYTES. Its contents are untrusted, so only the guest resizes the file system. */
static int add_writable_disk(struct microvm *vm, const char *path, uint64_t bytes, bool grow,
                             struct err *err) {
    char name[FD_PATH_MAX];
    struct stat st;
    if (vm->in->owner.set && bytes > (uint64_t) TENANT_DISK_TIB << 40 && (grow || is_missing(path)))
        return err_say(err, -EFBIG, "a tenant's micro-VM has disks of at most %d TiB",
                       TENANT_DISK_TIB);
    if (has_quota(vm) && bytes == MICROVM_UNLIMITED_BYTES) bytes -= 4096;
    auto_fd int path_fd = open_or_create_disk(path, bytes, &st, err);
    if (path_fd < 0) return path_fd;
    uint32_t known = find_disk(vm, &st);
    if (known < vm->order.n_disks) return (int) known;
    snprintf(name, sizeof name, "/proc/self/fd/%d", path_fd);
    auto_fd int fd = open(name, O_RDWR | O_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "cannot open the disk %s", path);
    if (flock(fd, LOCK_EX | LOCK_NB) < 0)
        return err_say(err, errno == EWOULDBLOCK ? -EBUSY : -errno,
                       "the disk is in use by another micro-VM");
    if (grow &&
        (fstat(fd, &st) < 0 || ((uint64_t) st.st_size < bytes && ftruncate(fd, (off_t) bytes) < 0)))
        return err_set(err, -errno, "cannot grow the disk to %llu MiB",
                       (unsigned long long) (bytes >> 20));
    return add_disk(vm, steal_fd(&fd), false, err);
}

/* --- the root --- */

static int add_image_disk(struct microvm *vm, const char *digest, int root, Orlop__GuestDisk *d,
                          struct err *err) {
    struct stat st;
    d->file_system = "erofs";
    d->read_only = true;
    const Orlop__TaskSpec *task = vm->in->task;
    char tenant[TENANT_FULL_MAX];
    tenant_beside(task->app, "", tenant);
    const struct image_quota share = {.tenant = tenant, .bytes = task->image_bytes};
    auto_fd int fd =
        image_open_vm_root_disk(vm->in->images, digest, root, *tenant ? &share : NULL, err);
    if (fd < 0) return fd;
    if (fstat(fd, &st) < 0) return err_set(err, -errno, "the image's disk");
    uint32_t known = find_disk(vm, &st);
    return add_guest_mount(
        vm, known < vm->order.n_disks ? (int) known : add_disk(vm, steal_fd(&fd), true, err), d,
        err);
}

int microvm_add_root_disks(struct microvm *vm, int root, struct err *err) {
    const Orlop__Resources *r = vm->in->task->spec->resources;
    uint64_t bytes = r && r->root_bytes ? r->root_bytes : MICROVM_UNLIMITED_BYTES;
    char path[DISK_PATH_MAX];
    Orlop__GuestDisk image = ORLOP__GUEST_DISK__INIT, own = ORLOP__GUEST_DISK__INIT;
    image.use = ORLOP__GUEST_DISK__USE__ROOT;
    own.use = ORLOP__GUEST_DISK__USE__ROOT_WRITES;
    own.file_system = "ext4";
    int e = add_image_disk(vm, vm->out->images.v[0], root, &image, err);
    if (e < 0) return e;
    snprintf(path, sizeof path, "%s/" PREPARE_ROOT, vm->task_dir);
    int i = check_disk_within_root_size(vm, path, err);
    snprintf(path, sizeof path, "%s/" PREPARE_ROOT "/disk", vm->task_dir);
    if (i == 0) i = add_writable_disk(vm, path, bytes, false, err);
    return i < 0 ? err_wrap(err, i, "root file system") : add_guest_mount(vm, i, &own, err);
}

/* --- mounts --- */

static void init_guest_disk(Orlop__GuestDisk *d, const Orlop__Mount *m) {
    orlop__guest_disk__init(d);
    d->use = ORLOP__GUEST_DISK__USE__VOLUME;
    d->target = m->target;
    d->sub_path = m->subpath;
    d->read_only = m->read_only;
    d->no_copy = m->nocopy;
}

int microvm_add_image(struct microvm *vm, const char *digest, int root, const Orlop__Mount *m,
                      struct err *err) {
    Orlop__GuestDisk d;
    init_guest_disk(&d, m);
    return add_image_disk(vm, digest, root, &d, err);
}

int microvm_add_bind(struct microvm *vm, const Orlop__Mount *m, struct err *err) {
    static const char erofs[] = "erofs", entry[] = MOUNT_DISK_ENTRY;
    struct prepared *out = vm->out;
    if (!m->read_only || *m->source != '/')
        return err_say(err, -EINVAL, "a micro-VM's bind mounts must be read-only and absolute");
    Orlop__SandboxMount *slot = arena_alloc(&out->arena, sizeof *slot);
    const char *dir = arena_strdup(&out->arena, vm->task_dir),
               *source = arena_strdup(&out->arena, m->source);
    if (!slot || !dir || !source) return err_set(err, -ENOMEM, "cannot mount %s", m->target);
    orlop__sandbox_mount__init(slot);
    slot->fd = (int32_t) out->n_fds; /* add_disk() reserves it */
    int index = add_disk(vm, -1, true, err);
    if (index < 0) return index;
    const struct mount_how how = {.type = "",
                                  .source = source,
                                  .options = "",
                                  .subpath = "",
                                  .propagation = "",
                                  .target = "",
                                  .disk_dir = dir,
                                  .creates = m->create_host_path,
                                  .recursive = !str_eq(m->recursive, "disabled")};
    out->places[out->n_places++] =
        (struct prepared_mount){.name = source, .how = how, .mount = slot};
    Orlop__GuestDisk d;
    init_guest_disk(&d, m);
    d.file_system = erofs;
    d.sub_path = entry;
    return add_guest_mount(vm, index, &d, err);
}

/* The `size` of the named volume at M; 0: none. The quota does not count an external volume's size. */
static uint64_t declared_volume_bytes(const Orlop__TaskSpec *task, const Orlop__Mount *m) {
    for (size_t i = 0; *m->source && i < task->n_volumes; i++)
        if (str_eq(task->volumes[i]->key, m->source) && !task->volumes[i]->external)
            return task->volumes[i]->size_bytes;
    return 0;
}

/* A tenant's anonymous volume gets the size of the root, which is how the quota counts it. Volumes
 * that the image declares are unknown to the quota, and share one such size. */
static uint64_t volume_disk_bytes(const struct microvm *vm, const Orlop__Mount *m) {
    const Orlop__TaskSpec *task = vm->in->task;
    const Orlop__Resources *r = task->spec->resources;
    uint64_t bytes = !*m->source && vm->in->owner.set && r ? r->root_bytes : 0;
    if (bytes && vm->image_volumes)
        bytes =
            bytes / vm->image_volumes > MIN_DISK_BYTES ? bytes / vm->image_volumes : MIN_DISK_BYTES;
    if (*m->source) bytes = declared_volume_bytes(task, m);
    return bytes ? bytes : MICROVM_UNLIMITED_BYTES;
}

struct microvm_disks microvm_measure_anonymous_disks(const char *parent) {
    char disk[NAME_MAX + sizeof "/disk"];
    struct microvm_disks all = {0};
    struct stat st;
    DIR *d = opendir(parent);
    if (!d) return all;
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        snprintf(disk, sizeof disk, "%s/disk", e->d_name);
        if (str_eq(e->d_name, ".") || str_eq(e->d_name, "..")) continue;
        if (fstatat(dirfd(d), disk, &st, AT_SYMLINK_NOFOLLOW) < 0) continue;
        all.n++;
        all.bytes += (uint64_t) st.st_size;
        if ((uint64_t) st.st_size != MICROVM_UNLIMITED_BYTES)
            all.taken += (uint64_t) st.st_blocks * 512;
    }
    closedir(d);
    return all;
}

/* The allowance for anonymous volumes, in multiples of the root size: one per volume in the
 * service, one for the image's volumes, and one for unused volumes that are kept for a rollback. */
uint64_t microvm_anonymous_quota_factor(const Orlop__Service *s) {
    uint64_t roots = 2;
    for (size_t i = 0; i < s->n_mounts; i++)
        roots += s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && !*s->mounts[i]->source;
    return roots;
}

/* A new disk must fit the allowance together with all existing disks. Reused disks must fit it too:
 * they may date from a revision with a larger allowance, and are sparse until the guest fills
 * them. */
int microvm_check_anonymous_quota(struct microvm *vm, const char *parent, const char *dir,
                                  struct err *err) {
    static const Orlop__Mount anonymous = ORLOP__MOUNT__INIT;
    const Orlop__Service *s = vm->in->task->spec;
    uint64_t root = vm->in->owner.set && s->resources ? s->resources->root_bytes : 0;
    int r = check_disk_within_root_size(vm, dir, err);
    if (r < 0 || !root) return r;
    uint64_t has = file_size(dir, "disk");
    if (has_quota(vm) && has != MICROVM_UNLIMITED_BYTES) vm->inherited_bytes += has;
    uint64_t bytes =
        has ? vm->inherited_bytes
            : microvm_measure_anonymous_disks(parent).bytes + volume_disk_bytes(vm, &anonymous);
    if (bytes / microvm_anonymous_quota_factor(s) <= root) return 0;
    return err_say(err, -EFBIG,
                   "the micro-VM has anonymous volumes of earlier revisions that its quota does "
                   "not cover: replace them with `up -V`");
}

/* A tenant's quota counts an external volume at the size set by the app that owns it, which is
 * unknown here. */
static bool is_volume_of_another_app(const Orlop__TaskSpec *task, const Orlop__Mount *m,
                                     const char *dir) {
    const Orlop__Resources *r = task->spec->resources;
    bool external = false;
    for (size_t i = 0; i < task->n_volumes; i++)
        external |= task->volumes[i]->external && str_eq(task->volumes[i]->key, m->source);
    return external && tenant_of(task->app).set && r && r->root_bytes && !volumes_is_made(dir, ".");
}

int microvm_add_volume(struct microvm *vm, const char *dir, const Orlop__Mount *m,
                       struct err *err) {
    char path[DISK_PATH_MAX];
    Orlop__GuestDisk d;
    init_guest_disk(&d, m);
    d.file_system = "ext4";
    int r = volumes_make_disk(dir, *m->source ? vm->in->task->app : "", path, err);
    if (r < 0) return r;
    if (is_volume_of_another_app(vm->in->task, m, dir) && is_missing(path))
        return err_say(err, -EINVAL,
                       "external volume %s has no disk yet: first mount it in a micro-VM of the "
                       "app that owns it",
                       m->source);
    d.size_bytes = declared_volume_bytes(vm->in->task, m);
    int i = add_writable_disk(vm, path, volume_disk_bytes(vm, m), d.size_bytes != 0, err);
    return i < 0 ? err_wrap(err, i, "volume %s", *m->source ? m->source : m->target)
                 : add_guest_mount(vm, i, &d, err);
}
