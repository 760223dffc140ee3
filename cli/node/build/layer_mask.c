// SPDX-License-Identifier: Apache-2.0
#include "layer_mask.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/image_name.h"
#include "proto/base/mem.h"
#include "runtime/fs/walk.h"

enum { LIST_MAX = 16 << 20 };

static bool is_opaque(int directory) {
    char value[4];
    return fgetxattr(directory, IMAGE_OPAQUE_XATTR, value, sizeof value) == 1 && *value == 'y';
}

bool layer_mask_has_opaque_root(const char *path) {
    auto_free char *mark = need(mem_printf("%s" LAYER_MASK_ROOT_SUFFIX, path));
    auto_fd int root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return is_opaque(root) || access(mark, F_OK) == 0;
}

struct scan {
    const char *path; /* of the directory whose entries are visited: "" or "/usr" */
    struct buf *list; /* each path ends with a NUL */
};

static int list_opaque_directories(const struct walk_entry *e, void *ctx) {
    const struct scan *s = ctx;
    if (e->error || !S_ISDIR(e->st.st_mode)) return e->error;
    auto_fd int directory =
        openat(e->parent, e->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (directory < 0) return -errno;

    auto_free char *path = need(mem_printf("%s/%s", s->path, e->name));
    if (is_opaque(directory)) return buf_add(s->list, path, strlen(path) + 1);
    return walk_children(e, 0, list_opaque_directories, &(struct scan){path, s->list});
}

/* Layers never change, so each is scanned once. */
static int read_list(const char *path, const char *cache, char **ret, size_t *ret_len) {
    auto_free char *saved = need(mem_printf("%s%s", cache, strrchr(path, '/')));
    if (fd_read_file(AT_FDCWD, saved, LIST_MAX, ret, ret_len) == 0) return 0;
    auto_fd int root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (root < 0) return -errno;

    struct buf list;
    buf_init(&list, LIST_MAX);
    const int r = walk_dir(root, 0, list_opaque_directories, &(struct scan){"", &list});
    if (r == 0 && fd_mkdirs(AT_FDCWD, cache, 0700) == 0)
        (void) fd_replace_file(AT_FDCWD, saved, buf_str(&list), list.len, 0600); /* only a cache */
    *ret_len = list.len;
    *ret = r < 0 ? NULL : need(mem_dup(buf_str(&list), list.len + 1));
    buf_fini(&list);
    return r;
}

static int create_whiteout(const char *shown_as, const char *directory) {
    auto_free char *path = need(mem_printf("%s" LAYER_MASK_SUFFIX "%s", shown_as, directory));
    auto_free char *parent = need(mem_strndup(path, (size_t) (strrchr(path, '/') - path)));
    const int r = fd_mkdirs(AT_FDCWD, parent, 0755);
    return r == 0 && mknod(path, S_IFCHR, 0) < 0 ? -errno : r;
}

static int create_mask(const char *path, const char *shown_as, const char *cache) {
    if (layer_mask_has_opaque_root(path)) {
        auto_free char *mark = need(mem_printf("%s" LAYER_MASK_ROOT_SUFFIX, shown_as));
        return mknod(mark, S_IFREG | 0444, 0) < 0 ? -errno : 0;
    }

    auto_free char *list = NULL;
    size_t len = 0;
    int r = read_list(path, cache, &list, &len);
    for (size_t at = 0; r == 0 && at < len; at += strlen(list + at) + 1)
        r = create_whiteout(shown_as, list + at);
    return r;
}

int layer_mask_create(const char *path, const char *shown_as, const char *cache, struct err *err) {
    const int r = create_mask(path, shown_as, cache);
    return r < 0 ? err_set(err, r, "cannot list the replaced directories of %s", path) : 0;
}
