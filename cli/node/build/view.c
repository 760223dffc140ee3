// SPDX-License-Identifier: Apache-2.0
#include "view.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "build_limits.h"
#include "cli/core/cli.h"
#include "cli/images/ignore.h"
#include "proto/base/fd.h"
#include "proto/base/hex.h"
#include "proto/base/mem.h"
#include "proto/platform/os.h"
#include "proto/platform/sys.h"

enum { VIEWS_MAX = 512, READ_BYTES = 64 << 10 };

static char *join(const char *a, const char *b) {
    return need(*a && *b ? mem_printf("%s/%s", a, b) : mem_strdup(*a ? a : b));
}

/* Resolves PATH of the view; the caller frees the result. NULL if it is missing, or if a symlink
 * leads out of the context. */
static char *resolve_in_context(const struct view *v, const char *path) {
    auto_free char *whole = join(v->root, path), *full = join(v->context, whole),
                   *top = realpath(v->context, NULL), *real = realpath(full, NULL);
    if (!top || !real || !str_starts(real, top)) return NULL;
    char next = real[strlen(top)];
    return !next || next == '/' || str_eq(top, "/") ? steal_ptr(&real) : NULL;
}

static bool is_excluded(const struct view *v, const char *path) {
    auto_free char *whole = join(v->root, path);
    return ignore_matches(v->patterns, whole) || (v->more && ignore_matches(v->more, path));
}

static bool dir_may_have_included_files(const struct strv *patterns, const char *dir) {
    return !ignore_matches(patterns, dir) || ignore_may_reinclude_below(patterns, dir);
}

/* Whether a "!" pattern may re-include something below the excluded directory PATH. */
static bool may_reinclude_below(const struct view *v, const char *path) {
    auto_free char *whole = join(v->root, path);
    return dir_may_have_included_files(v->patterns, whole) &&
           (!v->more || dir_may_have_included_files(v->more, path));
}

/* Sorted, so that digests are reproducible. */
static int list_dir_sorted(const char *dir, struct strv *ret) {
    DIR *d = opendir(dir);
    if (!d) return -errno;
    for (const struct dirent *e; (e = readdir(d)) != NULL;)
        if (!str_eq(e->d_name, ".") && !str_eq(e->d_name, ".."))
            ensure(strv_add(ret, e->d_name) == 0);
    (void) closedir(d);
    strv_sort(ret);
    return 0;
}

/* --- exclusions: whiteouts in the upper layer ------------------------------------------------- */

struct layer {
    const struct view *view;
    const char *real; /* the view's root, without links */
    const char *dir;  /* parent of all numbered overlay directories */
    unsigned number;
    const char *top; /* this layer's root, relative to the view */
    uint64_t mount;  /* ID of the only mount that the overlay shows */
    struct err *err;
};

enum seen { SEEN_NOTHING, SEEN_SOMETHING };

static uint64_t mount_id_of(const char *path) {
    struct statx x;
    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_MNT_ID, &x) < 0) return 0;
    return x.stx_mask & STATX_MNT_ID ? x.stx_mnt_id : 0;
}

/* Creates the next numbered overlay directory in DIR. Returns its number, or a negative errno. */
static int create_overlay_dir(const char *dir, const char *source, struct err *err) {
    for (unsigned n = 0; n < VIEWS_MAX; n++) {
        auto_free char *at = need(mem_printf("%s/%u", dir, n)), *hidden = join(at, "hidden"),
                       *work = join(at, "work"), *link = join(at, "source");
        if (access(at, F_OK) == 0) continue;
        int r = fd_mkdirs(AT_FDCWD, hidden, 0755);
        if (r == 0) r = fd_mkdirs(AT_FDCWD, work, 0755);
        if (r == 0 && symlink(source, link) < 0) r = -errno;
        return r < 0 ? err_set(err, r, "cannot create %s", at) : (int) n;
    }
    return err_say(err, -E2BIG, "the build mounts more than %d directories", VIEWS_MAX);
}

/* overlayfs shows an upper directory's attributes, so they must match the source's. */
static int copy_attributes(const char *from, const char *to) {
    struct stat st;
    if (access(to, F_OK) < 0) return 0;
    if (stat(from, &st) < 0 || chown(to, st.st_uid, st.st_gid) < 0 ||
        chmod(to, st.st_mode & 07777) < 0)
        return -errno;
    const struct timespec times[] = {st.st_atim, st.st_mtim};
    return utimensat(AT_FDCWD, to, times, 0) < 0 ? -errno : 0;
}

static int add_whiteout(const struct layer *l, const char *path) {
    auto_free char *at = need(mem_printf("%s/%u/hidden/%s", l->dir, l->number,
                                         path + strlen(l->top) + (*l->top ? 1 : 0)));
    char *slash = strrchr(at, '/');
    *slash = 0;
    int r = fd_mkdirs(AT_FDCWD, at, 0755);
    *slash = '/';
    if (r == 0 && mknod(at, S_IFCHR, 0) < 0) r = -errno;
    return r < 0 ? err_set(l->err, r, "cannot exclude %s", path) : 0;
}

static int whiteout_excluded_entries(const struct layer *l, const char *path, enum seen *ret);

/* An overlay does not include submounts, so each gets its own overlay on top. */
static int scan_submount(const struct layer *l, const char *path, const char *full,
                         enum seen *ret) {
    auto_free char *source = join(l->real, path);
    int number = create_overlay_dir(l->dir, source, l->err);
    if (number < 0) return number;
    const struct layer inner = {l->view, l->real,           l->dir, (unsigned) number,
                                path,    mount_id_of(full), l->err};
    auto_free char *seen = need(mem_printf("%s/%d/seen", l->dir, number)),
                   *to = need(mem_printf("../%u/seen/%s", l->number,
                                         path + strlen(l->top) + (*l->top ? 1 : 0)));
    if (symlink(to, seen) < 0) return err_set(l->err, -errno, "cannot create %s", seen);
    return whiteout_excluded_entries(&inner, path, ret);
}

static int scan_entry(const struct layer *l, const char *path, const char *full, enum seen *ret) {
    struct stat st;
    bool out = is_excluded(l->view, path);
    *ret = out ? SEEN_NOTHING : SEEN_SOMETHING;
    if (lstat(full, &st) < 0)
        return errno == ENOENT ? 0 : err_set(l->err, -errno, "cannot access %s", full);
    if (out && !(S_ISDIR(st.st_mode) && may_reinclude_below(l->view, path))) return 0;
    if (!S_ISLNK(st.st_mode) && mount_id_of(full) != l->mount)
        return scan_submount(l, path, full, ret);
    return S_ISDIR(st.st_mode) ? whiteout_excluded_entries(l, path, ret) : 0;
}

/* Creates whiteouts for the excluded entries of directory PATH. *RET: whether any stay visible. */
static int whiteout_excluded_entries(const struct layer *l, const char *path, enum seen *ret) {
    auto_strv struct strv names = {0}, out = {0};
    auto_free char *whole = join(l->view->root, path), *dir = join(l->view->context, whole);
    struct stat st;
    *ret = *path && is_excluded(l->view, path) ? SEEN_NOTHING : SEEN_SOMETHING;
    if (stat(dir, &st) == 0 && !S_ISDIR(st.st_mode)) return 0; /* a bind-mounted file */
    int r = list_dir_sorted(dir, &names);
    if (r < 0) (void) err_set(l->err, r, "cannot read directory %s", dir);
    for (size_t i = 0; r == 0 && i < names.n; i++) {
        auto_free char *below = join(path, names.v[i]), *full = join(dir, names.v[i]);
        enum seen one;
        r = scan_entry(l, below, full, &one);
        if (one == SEEN_SOMETHING)
            *ret = one;
        else
            ensure(strv_add(&out, below) == 0);
    }
    for (size_t i = 0; r == 0 && *ret == SEEN_SOMETHING && i < out.n; i++)
        r = add_whiteout(l, out.v[i]);
    auto_free char *upper =
        need(mem_printf("%s/%u/hidden/%s", l->dir, l->number, path + strlen(l->top)));
    if (r == 0 && (r = copy_attributes(dir, upper)) < 0)
        (void) err_set(l->err, r, "cannot create %s", upper);
    return r;
}

int view_prepare(const struct view *v, const char *dir, char **ret_seen, struct err *err) {
    auto_free char *source = resolve_in_context(v, "");
    enum seen any;
    if (!source && !*v->root) return err_say(err, -ENOENT, "no such directory: %s", v->context);
    if (!source) return err_say(err, -ENOENT, "%s has no directory %s", v->context, v->root);
    int number = create_overlay_dir(dir, source, err);
    if (number < 0) return number;
    char *seen = need(mem_printf("%s/%d/seen", dir, number));
    int r = fd_mkdirs(AT_FDCWD, seen, 0755);
    if (r < 0) (void) err_set(err, r, "cannot create %s", seen);
    const struct layer l = {v, source, dir, (unsigned) number, "", mount_id_of(source), err};
    if (r == 0) r = whiteout_excluded_entries(&l, "", &any);
    if (r == 0)
        *ret_seen = seen;
    else
        mem_free(seen);
    return r;
}

/* --- in the sandbox --------------------------------------------------------------------------- */

/* Opens the mount point. It may be inside another view, so symlinks on the way are rejected. */
static int open_view_mount_point(void) {
    char to[4096];
    ssize_t n = readlink("seen", to, sizeof to - 1);
    if (n > 0) to[n] = 0;
    return sys_openat2(AT_FDCWD, n > 0 ? to : "seen", O_PATH | O_CLOEXEC, 0, RESOLVE_NO_SYMLINKS);
}

/* Leaves no mount through which the source could be written, or excluded files read. */
static int mount_source_as_overlay(int source, bool folder, int seen) {
    static const struct mount_attr read_only = {.attr_set = MOUNT_ATTR_RDONLY};
    auto_free char *to = need(mem_printf("/proc/self/fd/%d", seen));
    auto_fd int tree =
        sys_open_tree(source, "", AT_EMPTY_PATH | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    int r = tree < 0 ? tree : sys_mount_setattr(tree, "", AT_EMPTY_PATH, &read_only);
    if (r < 0) return r;
    if (!folder)
        return sys_move_mount(tree, "", seen, "",
                              MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH);
    if (mkdir("below", 0755) < 0 && errno != EEXIST) return -errno;
    r = sys_move_mount(tree, "", AT_FDCWD, "below", MOVE_MOUNT_F_EMPTY_PATH);
    /* Without "volatile", the unmount syncs the whole file system. It leaves a marker that prevents the next mount. */
    if (r == 0) r = fd_remove_tree(AT_FDCWD, "work/work");
    auto_free char *options =
        need(mem_printf("lowerdir=below,upperdir=hidden,workdir=work,volatile,%s",
                        build_is_unprivileged() ? "userxattr" : "metacopy=on"));
    if (r == 0) r = sys_mount("overlay", to, "overlay", 0, options);
    return r < 0 ? r : sys_umount2("below", MNT_DETACH);
}

/* Uses relative paths, because overlay options cannot contain characters such as "," and ":". */
static int mount_view(const char *at, struct err *err) {
    char source[4096];
    struct stat st;
    ssize_t n = -1;
    if (chdir(at) == 0) n = readlink("source", source, sizeof source - 1);
    if (n < 0) return err_set(err, -errno, "cannot access %s", at);
    source[n] = 0;
    /* The path was resolved during the scan, so any symlink in it was planted since. */
    auto_fd int fd = sys_openat2(AT_FDCWD, source, O_PATH | O_CLOEXEC, 0, RESOLVE_NO_SYMLINKS);
    if (fd < 0 || fstat(fd, &st) < 0)
        return err_set(err, fd < 0 ? fd : -errno, "cannot access %s", source);
    auto_fd int seen = open_view_mount_point();
    int r = seen < 0 ? seen : mount_source_as_overlay(fd, S_ISDIR(st.st_mode), seen);
    if (r == -EINVAL)
        return err_say(err, r, "%s is on a file system that builds cannot use: copy it elsewhere",
                       source);
    return r < 0 ? err_set(err, r, "cannot mount %s in the build sandbox", source) : 0;
}

int views_mount(const char *dir, struct err *err) {
    int r = 0;
    for (unsigned n = 0; r == 0 && n < VIEWS_MAX; n++) {
        auto_free char *at = need(mem_printf("%s/%u", dir, n));
        if (access(at, F_OK) < 0) break;
        r = mount_view(at, err);
    }
    return r;
}

/* ---- digests ---- */

static int hash_file_content(EVP_MD_CTX *md, const char *path) {
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) return -errno;
    auto_free char *piece = need(mem_alloc(READ_BYTES));
    ssize_t n;
    while ((n = fd_read_full(fd, piece, READ_BYTES)) > 0)
        ensure(EVP_DigestUpdate(md, piece, (size_t) n) == 1);
    return (int) n;
}

struct hash {
    const struct view *view;
    EVP_MD_CTX *md;
    size_t entries; /* hashed so far */
    bool times_only;
    bool copied;     /* for view_digest_copy_source */
    bool whole_view; /* the source can lead to any file of the view */
    int64_t changed_ns;
    struct err *err;
};

static void hash_text(struct hash *h, const char *text) {
    ensure(EVP_DigestUpdate(h->md, text, strlen(text) + 1) == 1);
}

static int hash_xattrs(struct hash *h, const char *full) {
    ssize_t n = llistxattr(full, NULL, 0);
    if (n <= 0) return n == 0 || errno == ENOTSUP ? 0 : -errno;
    auto_free char *names = need(mem_alloc(XATTR_LIST_MAX)),
                   *value = need(mem_alloc(XATTR_SIZE_MAX));
    if ((n = llistxattr(full, names, XATTR_LIST_MAX)) < 0) return -errno;
    for (const char *name = names; name < names + n; name += strlen(name) + 1) {
        char sum[FILES_HEX];
        ssize_t len = lgetxattr(full, name, value, XATTR_SIZE_MAX);
        if (len < 0) return -errno;
        files_sha256(value, (size_t) len, sum);
        hash_text(h, name);
        hash_text(h, sum);
    }
    return 0;
}

static void hash_owner_and_hard_link(struct hash *h, const struct stat *st) {
    const bool linked = !S_ISDIR(st->st_mode) && st->st_nlink > 1;
    auto_free char *text =
        need(mem_printf("%u %u %ju %ju", st->st_uid, st->st_gid, (uintmax_t) st->st_rdev,
                        linked ? (uintmax_t) st->st_ino : 0));
    hash_text(h, text);
}

/* A file system without sub-second timestamps rounds the ctime down, by up to two seconds. */
static void record_ctime(struct hash *h, const struct stat *st) {
    const int64_t seconds = (int64_t) st->st_ctim.tv_sec + (st->st_ctim.tv_nsec ? 0 : 2),
                  ns = seconds * 1000000000 + st->st_ctim.tv_nsec;
    if (ns > h->changed_ns) h->changed_ns = ns;
}

static int hash_inode(struct hash *h, const char *path, const char *full, const struct stat *st) {
    char target[PATH_MAX] = "";
    h->entries++;
    if (h->times_only) return 0;
    auto_free char *facts = need(
        mem_printf("%o %lld", st->st_mode, S_ISREG(st->st_mode) ? (long long) st->st_size : 0));
    if (S_ISLNK(st->st_mode) && readlink(full, target, sizeof target - 1) < 0) return -errno;
    hash_text(h, path);
    hash_text(h, facts);
    hash_text(h, target);
    if (h->copied) hash_owner_and_hard_link(h, st);
    int r = hash_xattrs(h, full);
    return r == 0 && S_ISREG(st->st_mode) ? hash_file_content(h->md, full) : r;
}

/* PATH has matched the start of the source, and REST remains of it. REST is NULL below the source, where symlinks are not
 * followed. */
static int hash_entry(struct hash *h, const char *path, const char *rest) {
    const struct view *v = h->view;
    struct stat st;
    /* The root itself may be a symlink. */
    auto_free char *whole = join(v->root, *path ? path : "."), *full = join(v->context, whole);
    bool out = *path && is_excluded(v, path);
    if (lstat(full, &st) < 0)
        return errno == ENOENT ? 0 : err_set(h->err, -errno, "cannot access %s", full);
    if (out && !(S_ISDIR(st.st_mode) && may_reinclude_below(v, path))) return 0;
    h->whole_view |= rest && S_ISLNK(st.st_mode);
    const size_t before = h->entries;
    auto_free char *part = str_empty(rest) ? NULL : need(mem_strndup(rest, strcspn(rest, "/")));
    const char *next = part ? rest + strlen(part) + (strchr(rest, '/') != NULL) : NULL;
    auto_strv struct strv names = {0};
    int r = S_ISDIR(st.st_mode) ? list_dir_sorted(full, &names) : 0;
    if (r < 0) (void) err_set(h->err, r, "cannot read directory %s", full);
    for (size_t i = 0; r == 0 && i < names.n; i++) {
        if (part && !(h->copied ? ignore_glob_matches(part, names.v[i]) : str_eq(part, names.v[i])))
            continue;
        auto_free char *below = join(path, names.v[i]);
        r = hash_entry(h, below, next);
    }
    /* The root's other entries do not matter to a literal name, whose own ctime shows a rename. */
    if (*path || !part || strchr(part, '*') || !strv_has(&names, part)) record_ctime(h, &st);
    /* An excluded directory is in the view only if something below it is. */
    if (r < 0 || (out && h->entries == before) || (part && !h->copied)) return r;
    r = hash_inode(h, path, full, &st);
    return r < 0 ? err_set(h->err, r, "cannot read %s", full) : 0;
}

static int hash_source(struct hash *h, const char *source, char ret[static FILES_HEX]) {
    unsigned char sum[EVP_MAX_MD_SIZE];
    h->md = need(EVP_MD_CTX_new());
    ensure(EVP_DigestInit_ex(h->md, EVP_sha256(), NULL) == 1);
    int r = h->whole_view ? 0 : hash_entry(h, "", source);
    if (r == 0 && h->whole_view) r = hash_entry(h, "", NULL);
    ensure(EVP_DigestFinal_ex(h->md, sum, NULL) == 1);
    EVP_MD_CTX_free(h->md);
    hex_encode(sum, (FILES_HEX - 1) / 2, ret);
    return r;
}

static bool is_visible(const struct view *v, const char *path) {
    struct stat st;
    auto_free char *whole = join(v->root, path), *full = join(v->context, whole);
    if (lstat(full, &st) < 0) return errno != ENOENT && errno != ENOTDIR;
    return !*path || !is_excluded(v, path) || (S_ISDIR(st.st_mode) && may_reinclude_below(v, path));
}

/* A symlink out of the context dangles in the sandbox, and an old Buildah would then run the step
 * without the mount. */
static bool symlink_leaves_context(const struct view *v, const char *path) {
    auto_free char *whole = join(v->root, path), *full = join(v->context, whole),
                   *real = resolve_in_context(v, path);
    return !real && access(full, F_OK) == 0;
}

int view_digest_mount_source(const struct view *v, const char *path, char ret[static FILES_HEX],
                             struct err *err) {
    if (!is_visible(v, path))
        return err_say(err, -ENOENT, "%s does not contain the mount source %s", v->context, path);
    if (symlink_leaves_context(v, path))
        return err_say(err, -EPERM, "the mount of %s resolves to a host path outside the build",
                       path);
    return hash_source(&(struct hash){.view = v, .err = err}, path, ret);
}

int view_digest_copy_source(const struct view *v, const char *glob, char *ret, int64_t *changed_ns,
                            struct err *err) {
    auto_free char *cleaned = ignore_normalize_path(glob);
    /* Buildah may match more than ignore_glob_matches does, except for a plain "*". */
    struct hash h = {.view = v,
                     .copied = true,
                     .times_only = !ret,
                     .changed_ns = *changed_ns,
                     .err = err,
                     .whole_view =
                         strpbrk(glob, "?[\\") || strstr(glob, "**") || strstr(glob, "..")};
    int r = hash_source(&h, cleaned, ret ? ret : (char[FILES_HEX]){0});
    *changed_ns = h.changed_ns;
    return r;
}

/* ---- patterns of COPY ---- */

/* AT is the path matched so far, and GLOB the rest of the pattern. */
static int match_glob(const struct view *v, const char *at, const char *glob, struct strv *ret,
                      struct err *err) {
    size_t n = strcspn(glob, "/");
    auto_free char *part = need(mem_strndup(glob, n)), *whole = join(v->root, at),
                   *dir = join(v->context, whole);
    const char *rest = glob + n + strspn(glob + n, "/");
    auto_strv struct strv names = {0};
    if (!view_is_dir(v, at)) return 0;
    int r = list_dir_sorted(dir, &names);
    if (r < 0) (void) err_set(err, r, "cannot read directory %s", dir);
    for (size_t i = 0; r == 0 && i < names.n; i++) {
        auto_free char *below = join(at, names.v[i]);
        if (!ignore_glob_matches(part, names.v[i])) continue;
        if (*rest)
            r = match_glob(v, below, rest, ret, err);
        else if (!is_excluded(v, below) || may_reinclude_below(v, below))
            ensure(strv_add(ret, below) == 0);
    }
    return r;
}

int view_find(const struct view *v, const char *glob, struct strv *ret, struct err *err) {
    auto_free char *cleaned = ignore_normalize_path(glob);
    return *cleaned ? match_glob(v, "", cleaned, ret, err) : 0;
}

bool view_is_dir(const struct view *v, const char *path) {
    struct stat st;
    auto_free char *real = resolve_in_context(v, path);
    return real && stat(real, &st) == 0 && S_ISDIR(st.st_mode);
}

bool view_may_be_archive(const struct view *v, const char *path) {
    enum { TAR_CHECKSUM = 148 };
    static const char *const compressed[] = {"\x1f\x8b", "BZh", "\3757zXZ", "\x28\xb5\x2f\xfd"};
    char head[513] = "";
    struct stat st;
    auto_free char *real = resolve_in_context(v, path);
    auto_fd int found = real ? open(real, O_PATH | O_CLOEXEC) : -1;
    if (found < 0 || fstat(found, &st) < 0 || !S_ISREG(st.st_mode)) return false;
    auto_fd int fd = os_reopen_to_read(found);
    if (fd < 0 || fd_read_full(fd, head, sizeof head - 1) < 0) return true; /* Buildah reports it */
    for (size_t i = 0; i < array_len(compressed); i++)
        if (str_starts(head, compressed[i])) return true;
    return strspn(head + TAR_CHECKSUM, " 01234567") >=
           5; /* the oldest format has no magic number */
}
