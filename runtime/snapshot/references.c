// SPDX-License-Identifier: Apache-2.0
#include "runtime/snapshot/references.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/platform/os.h"
#include "proto/platform/sys.h"

#define SOURCE_SUFFIX ".source"

enum { SOURCE_NAME_MAX = SNAPSTORE_HEX_MAX + sizeof SOURCE_SUFFIX };

static const char *source_name(const struct snapstore_id *tree, char buf[static SOURCE_NAME_MAX]) {
    char hex[SNAPSTORE_HEX_MAX];
    snprintf(buf, SOURCE_NAME_MAX, "%s" SOURCE_SUFFIX, snapstore_id_hex(tree, hex));
    return buf;
}

int references_clear(const struct snapdir *s) {
    auto_strv struct strv names = {0};
    ensure(s->options.references);
    int r = snapdir_list_sorted_names(s->trees, SIZE_MAX, &names);
    for (size_t i = 0; r == 0 && i < names.n; i++) r = fd_remove_tree(s->trees, names.v[i]);
    return r;
}

int references_set_source(const struct snapdir *s, const struct snapstore_id *tree, int dir) {
    char link[32], path[PATH_MAX], name[SOURCE_NAME_MAX];
    snprintf(link, sizeof link, "/proc/self/fd/%d", dir);
    ssize_t len = readlink(link, path, sizeof path - 1);
    if (len < 0) return -errno;
    path[len] = 0;
    /* EEXIST: another source has the same contents. */
    return symlinkat(path, s->trees, source_name(tree, name)) < 0 && errno != EEXIST ? -errno : 0;
}

static int find_in_source(int source, const struct listing *l, uint32_t entry) {
    const struct listing_entry *e = &l->entries[entry];
    auto_fd int parent = e->parent ? find_in_source(source, l, e->parent) : -1;
    if (e->parent && parent < 0) return parent;
    return sys_openat2(e->parent ? parent : source, e->name, O_PATH | O_CLOEXEC, 0,
                       RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
}

static int classify_open_error(int r) {
    bool changed = r == -ENOENT || r == -ENOTDIR || r == -ELOOP || r == -EXDEV || r == -EWOULDBLOCK;
    return changed ? -ETXTBSY : r;
}

int references_open_file_in(int dir, const struct listing *l, uint32_t entry) {
    struct stat st;
    auto_fd int found = find_in_source(dir, l, entry);
    if (found >= 0 && (fstat(found, &st) < 0 || !S_ISREG(st.st_mode))) return -ETXTBSY;
    return classify_open_error(found < 0 ? found : os_reopen_to_read(found));
}

int references_open_source_file(const struct snapdir *s, const struct snapstore_id *tree,
                                const struct listing *l, uint32_t entry) {
    char name[SOURCE_NAME_MAX];
    auto_fd int source = openat(s->trees, source_name(tree, name), O_PATH | O_CLOEXEC);
    return source < 0 ? classify_open_error(-errno) : references_open_file_in(source, l, entry);
}

int references_read_file_chunk(const struct snapdir *s, int fd, const struct listing_head *h,
                               const struct listing_chunk *p, uint8_t *data) {
    struct stat st;
    int r = snapdir_read_file_chunk(fd, h, p, data);
    if (r != -EBADMSG) return r;
    if (fstat(fd, &st) < 0) return -errno;
    /* If the file changed but its mtime did not, the stat cache would make every later capture fail too. */
    bool hidden = st.st_mtim.tv_sec == h->mtime_s && st.st_mtim.tv_nsec == h->mtime_ns;
    r = hidden ? references_clear(s) : 0;
    return r < 0 ? r : -ETXTBSY;
}

static bool any_source_dir_exists(int all, const char *name) {
    auto_strv struct strv files = {0};
    auto_fd int dir = openat(all, name, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0 || snapdir_list_sorted_names(dir, SIZE_MAX, &files) < 0) return false;
    for (size_t i = 0; i < files.n; i++)
        if (str_ends(files.v[i], SOURCE_SUFFIX) && faccessat(dir, files.v[i], F_OK, 0) == 0)
            return true;
    return false;
}

int references_sweep(const struct snapdir *s) {
    auto_strv struct strv names = {0};
    auto_fd int all = openat(s->top, REFERENCES_DIR, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (all < 0) return errno == ENOENT ? 0 : -errno;
    int r = snapdir_list_sorted_names(all, SIZE_MAX, &names);
    for (size_t i = 0; r == 0 && i < names.n; i++)
        if (!any_source_dir_exists(all, names.v[i])) r = fd_remove_tree(all, names.v[i]);
    return r;
}
