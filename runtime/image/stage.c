// SPDX-License-Identifier: Apache-2.0
#include "runtime/image/stage.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"

enum { STAGED_NAME_MAX = IMAGE_HEX_MAX + 2 };

static const char *staged(char kind, const char *hex, char buf[static STAGED_NAME_MAX]) {
    (void) snprintf(buf, STAGED_NAME_MAX, "%c.%s", kind, hex);
    return buf;
}

int image__stage_open(struct image_store *s, struct image_stage *ret, struct err *err) {
    struct image_stage g = {.store = s, .dir = -1};
    pthread_mutex_lock(&s->mutex);
    (void) snprintf(g.name, sizeof g.name, "%" PRIu64, s->next_stage++);
    pthread_mutex_unlock(&s->mutex);
    if (mkdirat(s->tmp, g.name, 0700) < 0 ||
        (g.dir = openat(s->tmp, g.name, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        return err_set(err, -errno, "cannot make %s/tmp/%s", s->path, g.name);
    *ret = g;
    return 0;
}

void image__stage_discard(struct image_stage *g) {
    if (g->dir < 0) return;
    fd_close(&g->dir);
    int r = fd_remove_tree(g->store->tmp, g->name);
    if (r < 0)
        log_debug("image.discard", "err=\"%s\"", err_text(r)); /* the next open clears tmp/ */
}

void image__stage_budget(const struct image_stage *g, struct image_budget *ret) {
    image__budget_init(ret, &g->store->limits, g->store->dir);
    if (g->room) image__limits_narrow(&ret->left, g->room);
}

int image__stage_index(struct image_stage *g, struct image_index *ret, struct err *err) {
    struct stat st;
    if (fstatat(g->dir, "index.json", &st, AT_SYMLINK_NOFOLLOW) == 0 && !S_ISREG(st.st_mode))
        return err_set(err, -EBADMSG, "cannot read the staged index");
    return image__index_load(g->dir, ret, err);
}

int image__stage_file(struct image_stage *g, const char *name, struct err *err) {
    int fd = openat(g->dir, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return fd < 0 ? err_set(err, -errno, "cannot make a file in the image store") : fd;
}

int image__stage_adopt(struct image_stage *g, const char *name, const char *hex, struct err *err) {
    char to[STAGED_NAME_MAX];
    if (renameat(g->dir, name, g->dir, staged('b', hex, to)) < 0)
        return err_set(err, -errno, "cannot add a blob to the image store");
    return 0;
}

int image__stage_link(struct image_stage *g, int fd, const char *hex) {
    char to[STAGED_NAME_MAX];
    return linkat(fd, "", g->dir, staged('b', hex, to), AT_EMPTY_PATH) < 0 ? -errno : 0;
}

int image__stage_document(struct image_stage *g, const char *text, size_t n,
                          char ret_hex[static IMAGE_HEX_MAX], struct err *err) {
    static const char part[] = "document";
    int r = image__hash_bytes(text, n, ret_hex);
    if (r < 0) return err_set(err, r, "cannot hash an image manifest or config");
    auto_fd int fd = image__stage_file(g, part, err);
    if (fd < 0) return fd;
    r = fd_write_all(fd, text, n);
    if (r < 0) return err_set(err, r, "cannot write to the image store");
    return image__stage_adopt(g, part, ret_hex, err);
}

int image__stage_blob(struct image_stage *g, const char *hex) {
    char name[STAGED_NAME_MAX];
    int flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC; /* whatever its reader has made */
    int fd = openat(g->dir, staged('b', hex, name), flags);
    if (fd < 0 && errno == ENOENT) fd = openat(g->store->blobs, hex, O_RDONLY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

bool image__stage_has_own_blob(struct image_stage *g, const char *hex) {
    char name[STAGED_NAME_MAX];
    return faccessat(g->dir, staged('b', hex, name), F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

int image__stage_open_layer(struct image_stage *g, const char *hex) {
    char name[STAGED_NAME_MAX];
    int flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
    int fd = openat(g->dir, staged('l', hex, name), flags);
    if (fd < 0 && errno == ENOENT) fd = openat(g->store->layers, hex, flags);
    return fd < 0 ? -errno : fd;
}

bool image__stage_has_layer(struct image_stage *g, const char *hex) {
    auto_fd int fd = image__stage_open_layer(g, hex);
    return fd >= 0;
}

uint64_t image__stage_layer_bytes(struct image_stage *g, const char *hex) {
    char name[STAGED_NAME_MAX];
    int fd =
        openat(g->dir, staged('l', hex, name), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? 0 : image__tree_bytes(fd, IMAGE_ENTRY_BYTES);
}

int image__stage_layer(struct image_stage *g, const char *hex, struct err *err) {
    char name[STAGED_NAME_MAX];
    if (mkdirat(g->dir, staged('l', hex, name), 0755) < 0)
        return err_set(err, -errno, "cannot make a layer");
    int fd = openat(g->dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fchmod(fd, 0755) < 0) { /* whatever the umask is */
        int r = err_set(err, -errno, "cannot make a layer");
        fd_close(&fd);
        return r;
    }
    return fd;
}

static int check_digest(struct image_stage *g, const char *name, const char *hex) {
    char chunk[8 << 10], got[IMAGE_HEX_MAX];
    struct image_hash h = {0};
    auto_fd int fd = openat(g->dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    int r = fd < 0 ? -errno : image__hash_init(&h);
    for (ssize_t n = 1; r == 0 && n > 0;) {
        n = fd_read_full(fd, chunk, sizeof chunk);
        r = n < 0 ? (int) n : image__hash_add(&h, chunk, (size_t) n);
    }
    if (r == 0) r = image__hash_end(&h, got);
    image__hash_fini(&h);
    return r < 0 || str_eq(got, hex) ? r : -EBADMSG;
}

int image__stage_check(struct image_stage *g, const char *hex) {
    char name[STAGED_NAME_MAX];
    return check_digest(g, staged('b', hex, name), hex);
}

/* A pull holds on to what it found there. A tenant's large blob replaces none: all would wait while it is hashed. */
static bool may_stay(struct image_stage *g, const char *name, const char *hex) {
    struct stat ours, there;
    if (fstatat(g->dir, name, &ours, AT_SYMLINK_NOFOLLOW) < 0) return false;
    if (fstatat(g->store->blobs, hex, &there, AT_SYMLINK_NOFOLLOW) < 0) return false;
    if (ours.st_ino == there.st_ino) return true;
    return g->foreign && ours.st_size > IMAGE_JSON_MAX && ours.st_size == there.st_size;
}

/* The manifest of a tenant's image may come again as another image's config or layer: it is still the tenant's. */
static int pass_mark_on(struct image_stage *g, const char *name, const char *hex) {
    const int flags = O_RDONLY | O_NOFOLLOW | O_CLOEXEC;
    char whose[IMAGE_TENANT_XATTR_MAX];
    auto_fd int old = openat(g->store->blobs, hex, flags);
    ssize_t n = old < 0 ? -1 : fgetxattr(old, IMAGE_TENANT_XATTR, whose, sizeof whose);
    if (n < 0) return 0;
    auto_fd int fd = openat(g->dir, name, flags);
    if (fd < 0 || fsetxattr(fd, IMAGE_TENANT_XATTR, whose, (size_t) n, XATTR_CREATE) < 0)
        return errno == EEXIST ? 0 : -errno;
    return fsync(fd) < 0 ? -errno : 0;
}

/* The one that is there may be damaged, or another image's and good: the new one must be good. */
static int move_blob(struct image_stage *g, const char *name, const char *hex) {
    if (renameat2(g->dir, name, g->store->blobs, hex, RENAME_NOREPLACE) == 0) return 0;
    int r = errno == EEXIST ? 0 : -errno;
    if (r == 0 && may_stay(g, name, hex)) return 0;
    if (r == 0) r = check_digest(g, name, hex);
    if (r == 0) r = pass_mark_on(g, name, hex);
    return r < 0 || renameat(g->dir, name, g->store->blobs, hex) == 0 ? r : -errno;
}

/* Before others see it in DIR. What is everybody's there stays so. */
static int make_private(struct image_stage *g, const char *name, int dir, const char *hex) {
    if (faccessat(dir, hex, F_OK, AT_SYMLINK_NOFOLLOW) == 0 && !image__is_private(dir, hex))
        return 0;
    auto_fd int fd = openat(g->dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 || fsetxattr(fd, IMAGE_PRIVATE_XATTR, "y", 1, 0) < 0 ? -errno : 0;
}

/* One staged thing to its place; a layer that is there may be in use and stays. Whoever read the
 * archive may have been taken over by it: what is moved is of the kind that all others expect. */
static int move(struct image_stage *g, const char *name) {
    const char *hex = name + 2;
    struct stat st;
    if (fstatat(g->dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0) return -errno;
    if (strlen(hex) != IMAGE_HEX_MAX - 1 || !image_is_hex(hex, IMAGE_HEX_MAX - 1)) return -EBADMSG;
    bool blob = name[0] == 'b';
    if (blob ? !S_ISREG(st.st_mode) : !S_ISDIR(st.st_mode)) return -EBADMSG;
    int r = g->foreign ? make_private(g, name, blob ? g->store->blobs : g->store->layers, hex) : 0;
    if (r < 0) return r;
    if (blob) return move_blob(g, name, hex);
    if (renameat2(g->dir, name, g->store->layers, hex, RENAME_NOREPLACE) < 0)
        return errno == EEXIST ? 0 : -errno;
    return 0;
}

static int move_all(struct image_stage *g) {
    auto_dir DIR *d = fd_entries(g->dir);
    int r = d ? 0 : -errno;
    for (struct dirent *e; r == 0 && (e = fd_next_entry(d)) != NULL;)
        if (str_starts(e->d_name, "b.") || str_starts(e->d_name, "l.")) r = move(g, e->d_name);
    return r;
}

/* syncfs, not an fsync for each of the many thousand files: one pass over the journal. */
int image__stage_commit(struct image_stage *g, struct err *err) {
    if (syncfs(g->dir) < 0) return err_set(err, -errno, "cannot write the image to the disk");
    int r = move_all(g);
    if (r == 0 && (fsync(g->store->blobs) < 0 || fsync(g->store->layers) < 0)) r = -errno;
    return r < 0 ? err_set(err, r, "cannot move the image into the store") : 0;
}
