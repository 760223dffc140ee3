// SPDX-License-Identifier: Apache-2.0
#include "copy_tree.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/capability.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "id_map.h"
#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/os.h"
#include "proto/platform/sys.h"
#include "walk.h"

enum { NAMES_BYTES = 16384, VALUE_BYTES = 65536, CHUNK_BYTES = 1 << 30, KEY_MAX = 40 };
/* An image controls the number of hard links. Those beyond this much memory become separate files. */
enum { LINKS_BYTES_MAX = 32 << 20, LINK_OVERHEAD = 128 };

struct copier {
    int top;          /* of the destination */
    struct map links; /* source device and inode -> path of its first copy, relative to top */
    size_t links_bytes;
    uint32_t first_id; /* of an id-mapped source; the destination is never id-mapped */
    char path[(WALK_DEPTH_MAX + 1) * (NAME_MAX + 1)]; /* of the current entry */
    char names[NAMES_BYTES], value[VALUE_BYTES];
};

/* The destination directory that is being filled. */
struct level {
    struct copier *copier;
    int dir;
    size_t path_len;
};

/* ---- attributes ---- */

static uint32_t host_to_container_id(const struct copier *c, uint32_t id) {
    return userns_from_host(c->first_id, id);
}

static void translate_xattr_id_at(struct copier *c, size_t offset) {
    uint32_t id;
    memcpy(&id, c->value + offset, sizeof id);
    if (id != (uint32_t) ACL_UNDEFINED_ID) id = htole32(host_to_container_id(c, le32toh(id)));
    memcpy(c->value + offset, &id, sizeof id);
}

/* File capabilities and ACLs contain IDs, too. */
static void translate_xattr(struct copier *c, const char *name, size_t len) {
    const size_t entry = sizeof(struct posix_acl_xattr_entry);
    if (str_eq(name, "security.capability") && len == XATTR_CAPS_SZ_3)
        translate_xattr_id_at(c, offsetof(struct vfs_ns_cap_data, rootid));
    if (!str_starts(name, "system.posix_acl_")) return;
    for (size_t at = sizeof(struct posix_acl_xattr_header); at + entry <= len; at += entry)
        translate_xattr_id_at(c, at + offsetof(struct posix_acl_xattr_entry, e_id));
}

/* FROM and TO may be handles, which flistxattr and the like reject. */
static int copy_xattrs(struct copier *c, int from, int to) {
    char source[32], target[32];
    snprintf(source, sizeof source, OS_FD_PATH, from);
    snprintf(target, sizeof target, OS_FD_PATH, to);
    ssize_t n = listxattr(source, c->names, sizeof c->names);
    if (n < 0) return errno == ENOTSUP ? 0 : -errno;
    for (const char *p = c->names; p < c->names + n; p += strlen(p) + 1) {
        if (str_starts(p, "trusted.")) continue; /* reserved for overlayfs and the host */
        ssize_t len = getxattr(source, p, c->value, sizeof c->value);
        if (len < 0) return -errno;
        translate_xattr(c, p, (size_t) len);
        if (setxattr(target, p, c->value, (size_t) len, 0) < 0 && errno != ENOTSUP) return -errno;
    }
    return 0;
}

/* Owner before mode: chown clears the set-id bits. */
static int copy_attributes(struct copier *c, int from, int to, const struct stat *st) {
    const struct timespec times[2] = {st->st_atim, st->st_mtim};
    if (fchown(to, host_to_container_id(c, st->st_uid), host_to_container_id(c, st->st_gid)) < 0 ||
        fchmod(to, st->st_mode & 07777) < 0)
        return -errno;
    int r = copy_xattrs(c, from, to);
    return r == 0 && futimens(to, times) < 0 ? -errno : r;
}

/* ---- file types ---- */

/* Writes at the current offset of TO. */
static int copy_range(int from, int to, off_t at, off_t end) {
    while (at < end) {
        size_t want = end - at < CHUNK_BYTES ? (size_t) (end - at) : CHUNK_BYTES;
        ssize_t n = copy_file_range(from, &at, to, NULL, want, 0);
        if (n < 0 && (errno == EXDEV || errno == EINVAL || errno == EOPNOTSUPP))
            n = sendfile(to, from, &at, want);
        if (n < 0 && errno != EINTR) return -errno;
        if (n == 0) break; /* truncated concurrently */
    }
    return 0;
}

static int copy_content(int from, int to, const struct stat *st) {
    if (st->st_blocks * 512 >= st->st_size) return copy_range(from, to, 0, st->st_size);
    for (off_t end = 0; end < st->st_size;) {
        off_t at = lseek(from, end, SEEK_DATA);
        if (at < 0 && errno == ENXIO) break; /* the rest is a hole */
        if (at < 0 || (end = lseek(from, at, SEEK_HOLE)) < 0 || lseek(to, at, SEEK_SET) < 0)
            return -errno;
        int r = copy_range(from, to, at, end);
        if (r < 0) return r;
    }
    return ftruncate(to, st->st_size) < 0 ? -errno : 0;
}

static int copy_file(const struct level *l, const struct walk_entry *e) {
    auto_fd int from = os_reopen_to_read(e->handle);
    if (from < 0) return from;
    auto_fd int to =
        openat(l->dir, e->name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    int r = to < 0 ? -errno : copy_content(from, to, &e->st);
    return r < 0 ? r : copy_attributes(l->copier, from, to, &e->st);
}

static int copy_symlink(const struct level *l, const struct walk_entry *e) {
    char *target = l->copier->value;
    ssize_t n = readlinkat(e->handle, "", target, PATH_MAX - 1);
    if (n < 0) return -errno;
    target[n] = 0;
    if (symlinkat(target, l->dir, e->name) < 0) return -errno;
    return fchownat(l->dir, e->name, host_to_container_id(l->copier, e->st.st_uid),
                    host_to_container_id(l->copier, e->st.st_gid), AT_SYMLINK_NOFOLLOW) < 0
               ? -errno
               : 0;
}

/* Uses only handles, because a container can make the opening of a FIFO block (keeper/fifo_watchdog.h). */
static int copy_fifo(const struct level *l, const struct walk_entry *e) {
    const struct timespec times[2] = {e->st.st_atim, e->st.st_mtim};
    struct stat created;
    char path[32];
    if (mkfifoat(l->dir, e->name, 0600) < 0) /* CIFS, for example, has no FIFOs */
        return errno == EPERM || errno == EOPNOTSUPP || errno == ENOSYS ? 0 : -errno;
    auto_fd int to = openat(l->dir, e->name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (to < 0 || fstat(to, &created) < 0) return -errno;
    if (!S_ISFIFO(created.st_mode)) return -EEXIST; /* replaced concurrently */
    snprintf(path, sizeof path, OS_FD_PATH, to);
    if (chown(path, host_to_container_id(l->copier, e->st.st_uid),
              host_to_container_id(l->copier, e->st.st_gid)) < 0 ||
        chmod(path, e->st.st_mode & 07777) < 0 || utimensat(AT_FDCWD, path, times, 0) < 0)
        return -errno;
    return copy_xattrs(l->copier, e->handle, to);
}

static int copy_inode(const struct level *l, const struct walk_entry *e) {
    if (S_ISREG(e->st.st_mode)) return copy_file(l, e);
    if (S_ISLNK(e->st.st_mode)) return copy_symlink(l, e);
    return S_ISFIFO(e->st.st_mode) ? copy_fifo(l, e) : 0;
}

/* ---- hard links ---- */

/* A container that shares the volume may have replaced any component of FIRST. */
static bool hard_link_to_first_copy(const struct level *l, const char *first, const char *name) {
    char path[32];
    auto_fd int fd = sys_openat2(l->copier->top, first, O_PATH | O_NOFOLLOW | O_CLOEXEC, 0,
                                 RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
    snprintf(path, sizeof path, OS_FD_PATH, fd);
    return fd >= 0 && linkat(AT_FDCWD, path, l->dir, name, AT_SYMLINK_FOLLOW) == 0;
}

/* Falls back to a copy, because some file systems limit or lack hard links. */
static int link_or_copy(const struct level *l, const struct walk_entry *e) {
    struct copier *c = l->copier;
    char key[KEY_MAX];
    snprintf(key, sizeof key, "%jx:%jx", (uintmax_t) e->st.st_dev, (uintmax_t) e->st.st_ino);
    const char *first = map_get(&c->links, key);
    if (first && hard_link_to_first_copy(l, first, e->name)) return 0;
    int r = copy_inode(l, e);
    if (r < 0 || first || c->links_bytes > LINKS_BYTES_MAX) return r;
    c->links_bytes += strlen(c->path) + LINK_OVERHEAD;
    char *path = mem_strdup(c->path);
    r = path ? map_set(&c->links, key, path) : -ENOMEM;
    if (r < 0) mem_free(path);
    return r;
}

/* ---- the tree ---- */

static int copy_entry(const struct walk_entry *e, void *ctx) {
    const struct level *l = ctx;
    struct copier *c = l->copier;
    size_t n = strlen(e->name);
    if (e->error) return e->error;
    if (l->path_len + n >= sizeof c->path) return -ENAMETOOLONG;
    memcpy(c->path + l->path_len, e->name, n + 1);
    if (!S_ISDIR(e->st.st_mode)) return e->st.st_nlink > 1 ? link_or_copy(l, e) : copy_inode(l, e);

    if (mkdirat(l->dir, e->name, 0700) < 0) return -errno;
    auto_fd int to = openat(l->dir, e->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (to < 0) return -errno;
    c->path[l->path_len + n] = '/';
    int r = walk_children(e, WALK_HANDLES, copy_entry, &(struct level){c, to, l->path_len + n + 1});
    return r < 0 ? r : copy_attributes(c, e->handle, to, &e->st);
}

static int copy_entries(struct copier *c, int from, int to) {
    void *path;
    c->top = to;
    c->links = (struct map){0};
    c->links_bytes = 0;
    int r = walk_dir(from, WALK_HANDLES, copy_entry, &(struct level){c, to, 0});
    for (size_t i = 0; map_next(&c->links, &i, NULL, &path);) mem_free(path);
    map_fini(&c->links);
    return r;
}

int copy_image_directory(int root, const char *path, int to, struct err *err) {
    auto_fd int from = sys_open_in_root(root, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);
    if (from == -ENOENT || from == -ENOTDIR || from == -ELOOP) return 0;
    if (from < 0) return err_set(err, from, "cannot open %s of the image", path);
    struct stat st;
    if (fstat(from, &st) < 0) return err_set(err, -errno, "cannot stat %s of the image", path);
    auto_free struct copier *c = mem_alloc(sizeof *c);
    if (c) c->first_id = userns_of_root(root);
    int r = c ? copy_entries(c, from, to) : -ENOMEM;
    if (r < 0) return err_set(err, r, "cannot copy the image's content into a volume");
    r = copy_attributes(c, from, to, &st);
    return r < 0 ? err_set(err, r, "cannot set the owner and mode of %s", path) : 0;
}

bool copy_directory_is_empty(const char *folder) {
    auto_fd int fd = open(folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd >= 0 && fd_is_empty_dir(fd);
}

int copy_image_dir_if_volume_empty(int root, const char *path, const char *to, struct err *err) {
    auto_fd int data = open(to, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (data < 0) return err_set(err, -errno, "cannot open volume %s", to);
    return root >= 0 && fd_is_empty_dir(data) ? copy_image_directory(root, path, data, err) : 0;
}
