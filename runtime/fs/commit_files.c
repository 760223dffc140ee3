// SPDX-License-Identifier: Apache-2.0
#include "commit_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/hex.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/subpath.h"
#include "proto/base/timestamp.h"
#include "proto/platform/os.h"
#include "proto/platform/sys.h"
#include "walk.h"

/* The record has entries of a version and a path, each ending with a NUL. A path with a final slash marks a writable mount. */
static const char record_name[] = "commit-files";

enum { HEX_LEN = 64, VERSION_LEN = 1 + HEX_LEN, RECORD_MAX = 256 << 20, ASIDE_ATTEMPTS = 1000 };
enum { FILE_VERSION = 'f', PROGRAM_VERSION = 'x', LINK_VERSION = 'l', OTHER_VERSION = '?' };

/* One of those letters, and the SHA-256 of the content; "": there is no such file. */
struct version {
    char text[VERSION_LEN + 1];
};

struct update {
    const struct commit_files *how;
    struct map recorded; /* path -> its entry in the record */
    struct map wanted;   /* path -> struct version, for the commit's files */
    bool takes_over, changed;
    struct commit_files_displaced *displaced;
    struct err *err;
};

/* --- versions -------------------------------------------------------------------------------- */

static int hash_content(int handle, const struct stat *st, EVP_MD_CTX *md) {
    char piece[8 << 10];
    if (S_ISLNK(st->st_mode)) {
        const ssize_t n = readlinkat(handle, "", piece, sizeof piece);
        return n < 0 ? -errno : EVP_DigestUpdate(md, piece, (size_t) n) == 1 ? 0 : -ENOMEM;
    }

    auto_fd int file = os_reopen_to_read(handle);
    ssize_t n = file;
    while (n >= 0 && (n = fd_read_full(file, piece, sizeof piece)) > 0)
        if (EVP_DigestUpdate(md, piece, (size_t) n) != 1) return -ENOMEM;
    return (int) n;
}

static int read_version(int directory, const char *name, struct version *ret) {
    struct stat st;
    *ret = (struct version){0};
    auto_fd int handle = openat(directory, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (handle < 0 || fstat(handle, &st) < 0) return errno == ENOENT ? 0 : -errno;
    ret->text[0] = S_ISLNK(st.st_mode)    ? LINK_VERSION
                   : !S_ISREG(st.st_mode) ? OTHER_VERSION
                   : st.st_mode & S_IXUSR ? PROGRAM_VERSION
                                          : FILE_VERSION;
    if (ret->text[0] == OTHER_VERSION) return 0;

    unsigned char sum[EVP_MAX_MD_SIZE] = {0};
    EVP_MD_CTX *md = EVP_MD_CTX_new();
    int r = md && EVP_DigestInit_ex(md, EVP_sha256(), NULL) == 1 ? hash_content(handle, &st, md)
                                                                 : -ENOMEM;
    if (r == 0 && EVP_DigestFinal_ex(md, sum, NULL) != 1) r = -ENOMEM;
    EVP_MD_CTX_free(md);
    hex_encode(sum, HEX_LEN / 2, ret->text + 1);
    return r;
}

/* An app that only changes the mode has not changed the file. OTHER may be NULL. */
static bool has_content_of(const struct version *v, const char *other) {
    return other && (v->text[0] == LINK_VERSION) == (other[0] == LINK_VERSION) &&
           strncmp(v->text + 1, other + 1, HEX_LEN) == 0;
}

/* --- the volume's files ---------------------------------------------------------------------- */

static const char *last_name(const char *path) {
    const char *slash = strrchr(path, '/');
    return slash ? slash + 1 : path;
}

static int open_parent(const struct update *u, const char *path) {
    auto_free char *parent = mem_printf("./%.*s", (int) (last_name(path) - path), path);
    if (!parent) return -ENOMEM;
    return sys_openat2(u->how->volume, parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0,
                       RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
}

/* Finds a free name for another version of NAME. */
static int choose_aside_name(int directory, const char *name, char ret[static NAME_MAX + 1]) {
    char stamp[TIMESTAMP_MAX];
    time_t when = time(NULL);
    for (int attempt = 0; attempt < ASIDE_ATTEMPTS; attempt++, when++) {
        snprintf(ret, NAME_MAX + 1, "%.200s.orlop-%s", name,
                 timestamp_utc(when, "%Y%m%dT%H%M%SZ", stamp));
        if (faccessat(directory, ret, F_OK, AT_SYMLINK_NOFOLLOW) < 0)
            return errno == ENOENT ? 0 : -errno;
    }
    return -EEXIST;
}

static void note_displaced(const struct update *u, const char *path, const char *aside) {
    if (u->displaced->n++) return;
    snprintf(u->displaced->first, sizeof u->displaced->first, "%.*s%s",
             (int) (last_name(path) - path), path, aside);
}

/* Returns the directory PATH in PARENT, after creating it if necessary. */
static int make_directory(struct update *u, int parent, const char *path) {
    const int flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    const char *name = last_name(path);
    char aside[NAME_MAX + 1];
    auto_fd int directory = openat(parent, name, flags);
    if (directory >= 0) return steal_fd(&directory);
    if (errno != ENOENT && errno != ENOTDIR && errno != ELOOP) return -errno;

    if (errno != ENOENT) {
        const int r = choose_aside_name(parent, name, aside);
        if (r < 0 || renameat2(parent, name, parent, aside, RENAME_NOREPLACE) < 0)
            return r < 0 ? r : -errno;
        note_displaced(u, path, aside);
    }
    u->changed = true;
    if (mkdirat(parent, name, 0755) < 0 || (directory = openat(parent, name, flags)) < 0 ||
        fchmod(directory, 0755) < 0 || fchown(directory, u->how->uid, u->how->gid) < 0)
        return -errno;
    return steal_fd(&directory);
}

/* Returns the directory that the first LEN bytes of PATH name. */
static int make_directories(struct update *u, const char *path, size_t len) {
    auto_fd int directory = fcntl(u->how->volume, F_DUPFD_CLOEXEC, 0);
    if (directory < 0) return -errno;
    for (size_t at = 0; directory >= 0 && at < len; at++) {
        at += strcspn(path + at, "/");
        auto_free char *part = mem_strndup(path, at);
        auto_fd int parent = steal_fd(&directory);
        directory = part ? make_directory(u, parent, part) : -ENOMEM;
    }
    return directory < 0 ? directory : steal_fd(&directory);
}

static int copy_file(const struct walk_entry *from, int directory, const char *name,
                     const struct stat *like) {
    if (S_ISLNK(from->st.st_mode)) {
        char target[PATH_MAX] = "";
        if (readlinkat(from->handle, "", target, sizeof target - 1) < 0 ||
            symlinkat(target, directory, name) < 0)
            return -errno;
        return fchownat(directory, name, like->st_uid, like->st_gid, AT_SYMLINK_NOFOLLOW) < 0
                   ? -errno
                   : 0;
    }

    auto_fd int source = os_reopen_to_read(from->handle);
    if (source < 0) return source;
    auto_fd int file = openat(directory, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t n = file < 0 ? -1 : 1;
    while (n > 0) n = sendfile(file, source, NULL, 1 << 30);

    const mode_t readable = like->st_mode & 0666;
    const mode_t executable = from->st.st_mode & S_IXUSR ? (readable & 0444) >> 2 : 0;
    const bool done = n == 0 && fchown(file, like->st_uid, like->st_gid) == 0 &&
                      fchmod(file, readable | executable) == 0;
    return done ? 0 : -errno;
}

static bool has_version_of_a_commit(const struct update *u, int directory, const char *name,
                                    const char *path) {
    struct version v;
    return read_version(directory, name, &v) == 0 &&
           (has_content_of(&v, map_get(&u->recorded, path)) ||
            has_content_of(&v, map_get(&u->wanted, path)));
}

/* Puts the file ASIDE in the place of NAME. Returns 1 if NAME has the app's data, and stays. */
static int install_file(const struct update *u, int directory, const char *aside, const char *name,
                        const char *path) {
    (void) unlinkat(directory, name, AT_REMOVEDIR); /* an empty directory is not data */
    if (renameat2(directory, aside, directory, name, RENAME_NOREPLACE) == 0) return 0;
    if (errno != EEXIST) return -errno;
    if (!has_version_of_a_commit(u, directory, name, path)) return 1;

    /* A running container may write between that comparison and the exchange. */
    if (renameat2(directory, aside, directory, name, RENAME_EXCHANGE) < 0) return -errno;
    if (has_version_of_a_commit(u, directory, aside, path))
        return unlinkat(directory, aside, 0) < 0;
    (void) renameat2(directory, aside, directory, name,
                     RENAME_EXCHANGE); /* either way, both versions exist */
    return 1;
}
static int replace_file(struct update *u, const struct walk_entry *from, const char *path) {
    const char *name = last_name(path);
    char aside[NAME_MAX + 1];
    auto_fd int directory = make_directories(u, path, (size_t) (name - path));
    int r = directory < 0 ? directory : choose_aside_name(directory, name, aside);
    if (r < 0) return r;

    struct stat like;
    const bool exists = fstatat(directory, name, &like, AT_SYMLINK_NOFOLLOW) == 0;
    if (!exists || !S_ISREG(like.st_mode))
        like = (struct stat){.st_uid = u->how->uid, .st_gid = u->how->gid, .st_mode = 0644};
    u->changed = true;
    r = copy_file(from, directory, aside, &like);
    if (r == 0) r = install_file(u, directory, aside, name, path);
    if (r < 0) (void) unlinkat(directory, aside, 0); /* the unfinished copy, if there is one */
    if (r > 0) note_displaced(u, path, aside);
    return r < 0 ? r : 0;
}

static bool is_in_volume(const struct update *u, const char *path) {
    auto_fd int parent = open_parent(u, path);
    return parent >= 0 && faccessat(parent, last_name(path), F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

static void take_over(const struct update *u, const char *path) {
    struct stat st;
    auto_fd int parent = open_parent(u, path);
    auto_fd int handle =
        parent < 0 ? -1 : openat(parent, last_name(path), O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (handle >= 0 && fstat(handle, &st) == 0 && st.st_uid == 0 && st.st_gid == 0)
        (void) !fchownat(handle, "", u->how->uid, u->how->gid,
                         AT_EMPTY_PATH); /* the app's write reports a failure */
}

/* --- the steps ------------------------------------------------------------------------------- */

struct visit {
    struct update *update;
    const char *parent; /* in the volume; NULL: the entry is the top */
    int (*handle)(struct update *u, const struct walk_entry *e, const char *path);
};

static int visit_commit_entry(const struct walk_entry *e, void *ctx) {
    const struct visit *v = ctx;
    struct update *u = v->update;
    auto_free char *path =
        v->parent ? mem_printf("%s/%s", v->parent, e->name) : mem_strdup(u->how->subpath);
    if (!path) return -ENOMEM;

    const int r = e->error ? e->error : v->handle(u, e, path);
    if (r < 0) return err_set(u->err, r, "cannot update %.200s", path);
    return S_ISDIR(e->st.st_mode) ? walk_children(e, WALK_HANDLES, visit_commit_entry,
                                                  &(struct visit){u, path, v->handle})
                                  : 0;
}

static int for_each_commit_entry(struct update *u,
                                 int (*handle)(struct update *u, const struct walk_entry *e,
                                               const char *path)) {
    if (!u->how->source) return 0;
    return walk_path(AT_FDCWD, u->how->source, WALK_HANDLES, visit_commit_entry,
                     &(struct visit){u, NULL, handle});
}

static int list_wanted_file(struct update *u, const struct walk_entry *e, const char *path) {
    if (!S_ISREG(e->st.st_mode) && !S_ISLNK(e->st.st_mode)) return 0;
    auto_free struct version *version = mem_alloc(sizeof *version);
    int r = version ? read_version(e->parent, e->name, version) : -ENOMEM;
    if (r == 0) r = map_set(&u->wanted, path, version);
    if (r == 0) (void) steal_ptr(&version);
    return r;
}

static void remove_empty_parents(const struct update *u, const char *file) {
    auto_free char *path = mem_strdup(file);
    for (char *slash; path && (slash = strrchr(path, '/')) != NULL;) {
        *slash = '\0';
        auto_fd int parent =
            str_empty(subpath_of(path, u->how->subpath)) ? -1 : open_parent(u, path);
        if (parent < 0 || unlinkat(parent, last_name(path), AT_REMOVEDIR) < 0) return;
    }
}

static bool is_mount_mark(const char *path) {
    return str_ends(path, "/");
}

/* A file that the app has changed stays, as its data. */
static int remove_dropped_files(struct update *u) {
    const char *path;
    void *recorded;
    for (size_t i = 0; map_next(&u->recorded, &i, &path, &recorded);) {
        if (!subpath_of(path, u->how->subpath) || is_mount_mark(path) || map_get(&u->wanted, path))
            continue;
        struct version now;
        u->changed = true;
        auto_fd int parent = open_parent(u, path);
        if (parent < 0 || read_version(parent, last_name(path), &now) < 0 ||
            !has_content_of(&now, recorded))
            continue;
        if (unlinkat(parent, last_name(path), 0) < 0)
            return err_set(u->err, -errno, "cannot remove %.200s", path);
        remove_empty_parents(u, path);
    }
    return 0;
}

static int write_wanted_file(struct update *u, const struct walk_entry *e, const char *path) {
    const struct version *wanted = map_get(&u->wanted, path);
    const char *recorded = map_get(&u->recorded, path);
    if (u->takes_over) take_over(u, path);
    if (!wanted) return 0;

    const bool is_unchanged = recorded && strncmp(recorded, wanted->text, VERSION_LEN) == 0;
    const bool lacks_mount_point = str_eq(path, u->how->subpath) && !is_in_volume(u, path);
    return is_unchanged && !lacks_mount_point ? 0 : replace_file(u, e, path);
}

static int ensure_mount_point(struct update *u) {
    const char *path = u->how->subpath;
    if (u->takes_over && !u->how->source) take_over(u, path);
    if (is_in_volume(u, path)) return 0;
    auto_fd int directory = make_directories(u, path, strlen(path));
    return directory < 0 ? err_set(u->err, directory, "cannot create %.200s", path) : 0;
}

/* --- the record ------------------------------------------------------------------------------ */

static int parse_record(struct update *u, char *text, size_t len) {
    int r = 0;
    for (char *entry = text; r == 0 && entry < text + len; entry += strlen(entry) + 1)
        if (strlen(entry) > VERSION_LEN) r = map_set(&u->recorded, entry + VERSION_LEN, entry);
    return r;
}

/* A volume can also be mounted whole, so the record is untrusted too. */
static int read_record(int volume, char **ret, size_t *ret_len) {
    char path[32];
    struct stat st;
    auto_fd int handle = openat(volume, record_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (handle < 0 || fstat(handle, &st) < 0) return errno == ENOENT ? 0 : -errno;
    snprintf(path, sizeof path, OS_FD_PATH, handle);
    return S_ISREG(st.st_mode) ? fd_read_file(AT_FDCWD, path, RECORD_MAX, ret, ret_len) : -EINVAL;
}

static void add_entry(struct buf *record, const char *version, const char *path) {
    buf_printf(record, "%-*.*s%s", VERSION_LEN, VERSION_LEN, version, path);
    buf_putc(record, '\0');
}

/* The files reach the disk first. After a crash in between, they are only written again. */
static int write_record(const struct update *u, const char *mark) {
    struct buf record;
    const char *path;
    void *version;
    buf_init(&record, RECORD_MAX);
    for (size_t i = 0; map_next(&u->recorded, &i, &path, &version);)
        if (!subpath_of(path, u->how->subpath) || is_mount_mark(path))
            add_entry(&record, version, path);
    for (size_t i = 0; map_next(&u->wanted, &i, &path, &version);)
        add_entry(&record, version, path);
    if (u->takes_over) add_entry(&record, "", mark);

    int r = buf_error(&record);
    if (r == 0 && syncfs(u->how->volume) < 0) r = -errno;
    if (r == 0)
        r = fd_replace_file(u->how->volume, record_name, buf_str(&record), record.len, 0600);
    buf_fini(&record);
    return r < 0 ? err_set(u->err, r, "cannot write %s", record_name) : 0;
}

static int run_steps(struct update *u, const char *mark) {
    u->takes_over = u->how->writable && !map_get(&u->recorded, mark);
    int r = for_each_commit_entry(u, list_wanted_file);
    if (r == 0) r = remove_dropped_files(u);
    if (r == 0) r = for_each_commit_entry(u, write_wanted_file);
    if (r == 0) r = ensure_mount_point(u);
    return r == 0 && (u->changed || u->takes_over) ? write_record(u, mark) : r;
}

int commit_files_update(const struct commit_files *how, struct commit_files_displaced *ret,
                        struct err *err) {
    struct update u = {.how = how, .displaced = ret, .err = err};
    auto_free char *mark = mem_printf("%s/", how->subpath), *record = NULL;
    size_t len = 0;
    *ret = (struct commit_files_displaced){0};
    int r = mark ? read_record(how->volume, &record, &len) : -ENOMEM;
    if (r == 0) r = parse_record(&u, record, len);
    r = r < 0 ? err_set(err, r, "cannot read %s", record_name) : run_steps(&u, mark);

    void *version;
    for (size_t i = 0; map_next(&u.wanted, &i, NULL, &version);) mem_free(version);
    map_fini(&u.wanted);
    map_fini(&u.recorded);
    return r < 0 && !err->code ? err_set(err, r, "cannot read the commit's files") : r;
}
