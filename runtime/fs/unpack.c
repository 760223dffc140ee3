// SPDX-License-Identifier: Apache-2.0
/* Extracts entries one at a time. Each parent directory is reopened, because it may have been replaced by a symlink. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "id_map.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/os.h"
#include "proto/platform/sys.h"
#include "tar.h"
#include "tree.h"

enum { CHUNK = 128 << 10, LATE_MODES_BYTES = 16 << 20 };
#define WHITEOUT ".wh."

struct unpacker {
    const struct tree_unpack *how;
    bool placed;
    int dir;                 /* the destination directory, used if there is no root */
    char base[TAR_PATH_MAX]; /* its path inside the root */
    char top[NAME_MAX + 1];  /* replaces the first component of each name, unless empty */
    struct tar_member m;
    struct tar_extra extra;
    char path[TAR_PATH_MAX]; /* of the member, relative to the destination */
    struct strv late_modes;  /* "MODE PATH" of directories whose mode lacks owner access */
    size_t late_bytes;
    size_t left_out;
    struct err *err;
    char chunk[CHUNK];
};

/* --- destination paths ------------------------------------------------------------------------ */

/* Removes leading slashes, "." and empty components. Returns false if PATH has a ".." component. */
static bool normalize_path(const char *path, char ret[static TAR_PATH_MAX]) {
    size_t n = 0;
    for (const char *at = path; *at;) {
        size_t len = strcspn(at, "/");
        if (len == 2 && at[0] == '.' && at[1] == '.') return false;
        if (len && !(len == 1 && *at == '.')) {
            if (n) ret[n++] = '/';
            memcpy(ret + n, at, len); /* never longer than PATH */
            n += len;
        }
        at += len;
        while (*at == '/') at++;
    }
    ret[n] = 0;
    return true;
}

static int open_in_root_or_host(const struct unpacker *u, const char *path, int flags) {
    if (u->how->root >= 0) return sys_open_in_root(u->how->root, path, (uint64_t) flags, 0);
    int fd = open(path, flags | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

/* TO is not a directory: extracts into its parent, and renames the top entry to TO's base name. */
static int set_renamed_destination(struct unpacker *u, const char *to) {
    size_t len = strlen(to);
    while (len > 1 && to[len - 1] == '/') len--;
    size_t at = len;
    while (at > 0 && to[at - 1] != '/') at--;
    if (len - at > NAME_MAX || at + 2 > sizeof u->base)
        return err_say(u->err, -ENAMETOOLONG, "%.200s is too long", to);
    memcpy(u->top, to + at, len - at);
    u->top[len - at] = 0;
    if (str_eq(u->top, "") || str_eq(u->top, ".") || str_eq(u->top, ".."))
        return err_say(u->err, -ENOENT, "no such directory: %s", to);
    memcpy(u->base, to, at);
    u->base[at] = 0;
    if (!at) memcpy(u->base, ".", 2);
    u->dir = open_in_root_or_host(u, u->base, OS_OPEN_HANDLE | O_DIRECTORY);
    return u->dir < 0 ? err_set(u->err, u->dir, "cannot open directory %s", u->base) : 0;
}

/* Follows the rules of `cp`, based on the type of the first member and of the existing
 * destination. */
static int resolve_destination(struct unpacker *u) {
    const char *to = u->how->to;
    bool folder = u->m.type == '5', slash = str_ends(to, "/");
    u->placed = true;
    auto_fd int fd = open_in_root_or_host(u, to, OS_OPEN_HANDLE);
    struct stat st = {0};
    if (fd < 0 && fd != -ENOENT) return err_set(u->err, fd, "cannot open %s", to);
    if (fd >= 0 && fstat(fd, &st) < 0) return err_set(u->err, -errno, "cannot stat %s", to);
    if (S_ISDIR(st.st_mode)) {
        if (strlen(to) >= sizeof u->base)
            return err_say(u->err, -ENAMETOOLONG, "the path is too long");
        memcpy(u->base, to, strlen(to) + 1);
        u->dir = steal_fd(&fd);
        return 0;
    }
    if (u->how->into || (slash && !folder))
        return err_say(u->err, -ENOTDIR, "no such directory: %s", to);
    if (fd >= 0 && folder) return err_say(u->err, -EEXIST, "%s is a file, not a directory", to);
    return set_renamed_destination(u, to);
}

/* Maps the member NAME to a path relative to the destination. "" is the destination itself. */
static int destination_path(struct unpacker *u, const char *name, char ret[static TAR_PATH_MAX]) {
    char own[TAR_PATH_MAX];
    if (!normalize_path(name, own))
        return err_say(u->err, -EBADMSG, "'%.200s' points outside the destination", name);
    const char *rest = own + strcspn(own, "/");
    bool whole = !u->top[0]; /* names stay as they are */
    bool contents = str_starts(name, "./") || str_eq(name, ".");
    if (!whole && contents) rest = own;
    int n = whole
                ? snprintf(ret, TAR_PATH_MAX, "%s", own)
                : snprintf(ret, TAR_PATH_MAX, "%s%s%s", u->top, contents && *rest ? "/" : "", rest);
    if (n < 0 || n >= TAR_PATH_MAX)
        return err_say(u->err, -ENAMETOOLONG, "'%.200s...' is too long", name);
    return 0;
}

/* Opens the directory named by the first LEN bytes of PATH. */
static int open_destination_dir(const struct unpacker *u, const char *path, int len) {
    char folder[2 * TAR_PATH_MAX];
    if (u->how->root >= 0) {
        snprintf(folder, sizeof folder, "%s/%.*s", u->base, len, path);
        return sys_open_in_root(u->how->root, folder, OS_OPEN_HANDLE | O_DIRECTORY, 0);
    }
    snprintf(folder, sizeof folder, "%.*s", len ? len : 1, len ? path : ".");
    return sys_openat2(u->dir, folder, OS_OPEN_HANDLE | O_DIRECTORY | O_CLOEXEC, 0,
                       RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_MAGICLINKS);
}

static bool is_forbidden_memory_fs(const struct unpacker *u, int dir) {
    return u->how->disks_only && os_is_memory_fs(dir);
}

/* `tar c a/b/file` has no member for a and b. */
static int make_parents(const struct unpacker *u, const char *path, int len) {
    auto_fd int fd = open_destination_dir(u, path, 0);
    for (int at = 0, n; fd >= 0 && at < len; at += n + 1) {
        char name[NAME_MAX + 1];
        n = (int) strcspn(path + at, "/");
        if (snprintf(name, sizeof name, "%.*s", n, path + at) > NAME_MAX) return -ENAMETOOLONG;
        if (is_forbidden_memory_fs(u, fd)) return -EMEDIUMTYPE;
        if (mkdirat(fd, name, 0755) < 0 && errno != EEXIST) return -errno;
        fd_close(&fd);
        fd = open_destination_dir(u, path, at + n);
    }
    return steal_fd(&fd);
}

/* Opens the parent directory of PATH, and sets *RET_NAME to the base name. */
static int open_parent(struct unpacker *u, const char *path, bool make, const char **ret_name) {
    const char *slash = strrchr(path, '/');
    int len = slash ? (int) (slash - path) : 0;
    *ret_name = slash ? slash + 1 : path;
    int fd = open_destination_dir(u, path, len);
    if (fd == -ENOENT && make) fd = make_parents(u, path, len);
    if (fd == -EMEDIUMTYPE || (fd >= 0 && is_forbidden_memory_fs(u, fd))) {
        if (fd >= 0) fd_close(&fd);
        return err_say(u->err, -EPERM,
                       "cannot copy %s into a tmpfs of a tenant's container: pipe it to `orlop "
                       "exec ... tar x`",
                       path);
    }
    return fd < 0 ? err_set(u->err, fd, "cannot open the directory of %s", path) : fd;
}

/* --- members ---------------------------------------------------------------------------------- */

static int fail_on_member(struct unpacker *u, int code, const char *what) {
    return err_set(u->err, code, "cannot %s %s", what, u->path);
}

static int read_archive_exact(struct unpacker *u, void *to, size_t n) {
    ssize_t got = fd_read_full(u->how->in, to, n);
    if (got < 0) return err_set(u->err, (int) got, "cannot read the tar archive");
    return (size_t) got == n ? 0 : err_say(u->err, -ENODATA, "the tar archive is truncated");
}

/* Discards the content if OUT is -1. */
static int copy_content(struct unpacker *u, int out) {
    uint64_t left = u->m.size;
    while (left > 0) {
        size_t n = left < CHUNK ? (size_t) left : CHUNK;
        int r = read_archive_exact(u, u->chunk, n);
        if (r == 0 && out >= 0 && (r = fd_write_all(out, u->chunk, n)) < 0)
            r = fail_on_member(u, r, "write");
        if (r < 0) return r;
        left -= n;
    }
    size_t padding = tar_padding(u->m.size);
    return padding ? read_archive_exact(u, u->chunk, padding) : 0;
}

static uint32_t container_to_host_id(const struct unpacker *u, uint32_t id) {
    return userns_to_host(u->how->first_id, id);
}

/* A container must not be able to give a user of the host a setuid file. */
static mode_t permitted_member_mode(const struct unpacker *u) {
    bool all = u->how->owners || u->m.type == '5' || (u->how->root >= 0 && !u->how->first_id);
    return (mode_t) (u->m.mode & (all ? 07777 : 01777));
}

static int set_file_attributes(struct unpacker *u, int fd) {
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT},
                                      {.tv_sec = u->m.mtime, .tv_nsec = u->m.mtime_ns}};
    if (u->how->owners &&
        fchown(fd, container_to_host_id(u, u->m.uid), container_to_host_id(u, u->m.gid)) < 0)
        return fail_on_member(u, -errno, "set the owner of");
    if (fchmod(fd, permitted_member_mode(u)) < 0)
        return fail_on_member(u, -errno, "set the mode of");
    if (u->m.mtime) (void) futimens(fd, times); /* best effort */
    return 0;
}

static int make_file(struct unpacker *u, int folder, const char *name) {
    struct stat st;
    if (fstatat(folder, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISDIR(st.st_mode))
        return err_say(u->err, -EISDIR, "%s is a directory, not a file", u->path);
    (void) unlinkat(folder, name, 0); /* openat reports a failure */
    auto_fd int fd =
        openat(folder, name, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) return fail_on_member(u, -errno, "create");
    int r = copy_content(u, fd);
    return r < 0 ? r : set_file_attributes(u, fd);
}

static int defer_directory_mode(struct unpacker *u) {
    auto_free char *entry = mem_printf("%o %s", (unsigned) permitted_member_mode(u), u->path);
    u->late_bytes += strlen(u->path) + 64;
    if (u->late_bytes > LATE_MODES_BYTES)
        return err_say(u->err, -E2BIG, "the archive has too many read-only directories");
    return !entry || strv_add(&u->late_modes, entry) < 0
               ? fail_on_member(u, -ENOMEM, "set the mode of")
               : 0;
}

/* In reverse order, so that each parent is still accessible. */
static int apply_deferred_directory_modes(struct unpacker *u) {
    for (size_t i = u->late_modes.n; i--;) {
        char *space;
        const char *name;
        mode_t mode = (mode_t) strtoul(u->late_modes.v[i], &space, 8);
        auto_fd int parent = open_parent(u, space + 1, false, &name);
        if (parent < 0) return parent;
        auto_fd int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (fd < 0 || fchmod(fd, mode) < 0)
            return err_set(u->err, -errno, "cannot set the mode of %s", space + 1);
    }
    return 0;
}

/* The directory stays writable until the end of the archive. */
static int make_directory(struct unpacker *u, int folder, const char *name) {
    if (!*name) return 0;
    bool made = mkdirat(folder, name, 0700) == 0;
    if (!made && errno != EEXIST) return fail_on_member(u, -errno, "create directory");
    auto_fd int fd = openat(folder, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 && u->how->root >= 0 && !made) return 0; /* NAME may be a symlink; checked on use */
    if (fd < 0) return fail_on_member(u, -errno, "open directory");
    if (u->how->owners &&
        fchown(fd, container_to_host_id(u, u->m.uid), container_to_host_id(u, u->m.gid)) < 0)
        return fail_on_member(u, -errno, "set the owner of");
    bool ours = made || u->how->owners;
    if (ours && fchmod(fd, permitted_member_mode(u) | 0700) < 0)
        return fail_on_member(u, -errno, "set the mode of");
    return ours && (permitted_member_mode(u) & 0700) != 0700 ? defer_directory_mode(u) : 0;
}

static int make_symlink(struct unpacker *u, int folder, const char *name) {
    (void) unlinkat(folder, name, 0);
    if (symlinkat(u->m.link, folder, name) < 0) return fail_on_member(u, -errno, "create symlink");
    if (u->how->owners && fchownat(folder, name, container_to_host_id(u, u->m.uid),
                                   container_to_host_id(u, u->m.gid), AT_SYMLINK_NOFOLLOW) < 0)
        return fail_on_member(u, -errno, "set the owner of");
    return 0;
}

/* Hard-links to an earlier member. The target's path gets the same checks as any other. */
static int make_hard_link(struct unpacker *u, int folder, const char *name) {
    char path[TAR_PATH_MAX];
    const char *of;
    struct stat there, old;
    int r = destination_path(u, u->m.link, path);
    if (r < 0) return r;
    auto_fd int from = open_parent(u, path, false, &of);
    if (from < 0) return from;
    if (fstatat(from, of, &there, AT_SYMLINK_NOFOLLOW) < 0)
        return err_set(u->err, -errno, "cannot link %s to %s", u->path, path);
    if (fstatat(folder, name, &old, AT_SYMLINK_NOFOLLOW) == 0 && old.st_ino == there.st_ino &&
        old.st_dev == there.st_dev)
        return 0;
    (void) unlinkat(folder, name, 0);
    return linkat(from, of, folder, name, 0) < 0
               ? err_set(u->err, -errno, "cannot link %s to %s", u->path, path)
               : 0;
}

/* The kernel protects only the mount points of the caller's namespace. Replacing one of a container would detach the
 * mount, and the next start would hide the new file. */
static int check_not_mounted(struct unpacker *u, int folder, const char *name) {
    if (u->how->root < 0) return 0;
    auto_fd int fd = sys_openat2(folder, name, OS_OPEN_HANDLE | O_NOFOLLOW, 0, RESOLVE_NO_XDEV);
    if (fd != -EXDEV) return 0;
    return err_say(u->err, -EBUSY, "cannot replace %s: it is a mount point", u->path);
}

static int extract_member(struct unpacker *u) {
    const char *name;
    int r = u->placed ? 0 : resolve_destination(u);
    if (r == 0) r = destination_path(u, u->m.path, u->path);
    if (r < 0) return r;
    if (u->m.type == 'S')
        return err_say(u->err, -EBADMSG, "%s is a sparse entry: use tar without --sparse", u->path);
    if (!strchr("0125", u->m.type)) {
        u->left_out++;
        return copy_content(u, -1);
    }
    auto_fd int folder = open_parent(u, u->path, !u->how->changes, &name);
    if (folder < 0) return folder;
    if (u->how->changes && str_starts(name, WHITEOUT)) {
        const char *gone = name + sizeof WHITEOUT - 1;
        if (str_eq(gone, ".") || str_eq(gone, ".."))
            return err_say(u->err, -EBADMSG, "'%.200s' points outside the destination", u->path);
        r = fd_remove_tree(folder, gone);
        return r < 0 && r != -ENOENT ? fail_on_member(u, r, "apply whiteout") : copy_content(u, -1);
    }
    if (u->m.type == '5') r = make_directory(u, folder, name);
    if (u->m.type != '5' && !*name) return err_say(u->err, -EBADMSG, "a file has no name");
    if (u->m.type != '5' && (r = check_not_mounted(u, folder, name)) < 0) return r;
    if (u->m.type == '0') return make_file(u, folder, name);
    if (u->m.type == '1') r = make_hard_link(u, folder, name);
    if (u->m.type == '2') r = make_symlink(u, folder, name);
    return r < 0 ? r : copy_content(u, -1);
}

static int read_extended_header(struct unpacker *u) {
    if (u->m.size > TAR_EXTRA_MAX) return err_say(u->err, -EBADMSG, "a tar header is too long");
    size_t n = (size_t) u->m.size;
    int r = read_archive_exact(u, u->chunk, n + tar_padding(n));
    u->chunk[n] = 0;
    return r < 0 ? r : tar_parse_extended_header(&u->extra, u->m.type, u->chunk, n, u->err);
}

/* The sender may be an untrusted guest or a compromised node, so it may write only below the
 * requested name. */
static int check_below_requested_name(struct unpacker *u, const char *path) {
    const char *name = u->how->name;
    char own[TAR_PATH_MAX];
    if (!name || str_eq(name, ".")) return 0;
    if (normalize_path(path, own) && strcspn(own, "/") == strlen(name) && str_starts(own, name))
        return 0;
    return err_say(u->err, -EBADMSG, "unexpected entry '%.100s' in the tar archive", path);
}

static int check_and_extract(struct unpacker *u) {
    int r = check_below_requested_name(u, u->m.path);
    if (r == 0 && u->m.type == '1') r = check_below_requested_name(u, u->m.link);
    return r < 0 ? r : extract_member(u);
}

/* Returns 1 after a member, 0 at the end of the archive, or a negative errno. */
static int extract_next(struct unpacker *u) {
    uint8_t block[TAR_BLOCK];
    ssize_t n = fd_read_full(u->how->in, block, sizeof block);
    int r = n < 0 ? err_set(u->err, (int) n, "cannot read the tar archive") : 0;
    if (n == 0 && !u->placed) return err_say(u->err, -ENODATA, "the tar archive is empty");
    if (r == 0 && (size_t) n < sizeof block)
        r = err_say(u->err, -ENODATA, "the tar archive is truncated");
    if (r == 0) r = tar_parse_header(block, &u->m, u->err);
    if (r <= 0) return r;
    if (strchr("xgLK", u->m.type)) {
        r = read_extended_header(u);
    } else {
        tar_apply_extended_header(&u->extra, &u->m);
        r = check_and_extract(u);
    }
    return r < 0 ? r : 1;
}

int tree_unpack(const struct tree_unpack *how, size_t *ret_left_out, struct err *err) {
    struct unpacker *u = mem_zalloc(sizeof *u);
    if (!u) return err_set(err, -ENOMEM, "copy");
    u->how = how;
    u->err = err;
    u->dir = -1;
    int r;
    while ((r = extract_next(u)) > 0) continue;
    while (r == 0 && read(how->in, u->chunk, CHUNK) > 0) continue; /* drain the sender */
    if (r == 0) r = apply_deferred_directory_modes(u);
    strv_fini(&u->late_modes);
    *ret_left_out = u->left_out;
    fd_close(&u->dir);
    mem_free(u);
    return r;
}
