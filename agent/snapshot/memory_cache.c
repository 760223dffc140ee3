// SPDX-License-Identifier: Apache-2.0
/* The cache is a directory in the store, with one subdirectory for each tree. Each file in it is complete, because it
 * was synced before it was linked. So an entry that lacks a file after a crash is merely a miss. */
#include "agent/snapshot/memory_cache.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/snapshot/dirs.h"
#include "proto/base/fd.h"
#include "runtime/vm/vm.h"

static const char *const names[] = VM_SAVED_FILES;

static int open_directory(int dir, const char *name, bool create) {
    if (create && mkdirat(dir, name, 0700) < 0 && errno != EEXIST) return -errno;
    int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static int open_cache(const struct snapstore *store, bool create) {
    char path[SNAPDIR_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/memory", store->path);
    return open_directory(AT_FDCWD, path, create);
}

static bool link_files(int from, int to) {
    for (size_t i = 0; i < VM_SAVED__COUNT; i++)
        if (linkat(from, names[i], to, names[i], 0) < 0 && errno != EEXIST) return false;
    return true;
}

bool memory_cache_link_if_cached(const struct snapstore *store, const struct snapstore_id *tree,
                                 int to) {
    char hex[SNAPSTORE_HEX_MAX];
    auto_fd int cache = open_cache(store, false);
    auto_fd int entry = cache < 0 ? -1 : open_directory(cache, snapstore_id_hex(tree, hex), false);
    if (entry < 0) return false;
    (void) futimens(entry, NULL); /* the time of its last use */
    if (link_files(entry, to) && fsync(to) == 0) return true;
    for (size_t i = 0; i < VM_SAVED__COUNT; i++) (void) unlinkat(to, names[i], 0);
    return false;
}

static bool is_earlier(struct timespec a, struct timespec b) {
    return a.tv_sec < b.tv_sec || (a.tv_sec == b.tv_sec && a.tv_nsec < b.tv_nsec);
}

/* Returns whether it removed an entry. */
static bool evict_least_recent(int cache) {
    char oldest[SNAPSTORE_HEX_MAX];
    struct timespec used = {0};
    struct stat st;
    size_t n = 0;
    DIR *d = fd_entries(cache);
    if (!d) return false;
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        if (*e->d_name == '.' || fstatat(cache, e->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0) continue;
        if (n++ && !is_earlier(st.st_mtim, used)) continue;
        used = st.st_mtim;
        snprintf(oldest, sizeof oldest, "%.*s", (int) sizeof oldest - 1, e->d_name);
    }
    closedir(d);
    return n > MEMORY_CACHE_MAX && fd_remove_tree(cache, oldest) == 0;
}

void memory_cache_add(const struct snapstore *store, const struct snapstore_id *tree, int from) {
    char hex[SNAPSTORE_HEX_MAX];
    auto_fd int cache = open_cache(store, true);
    auto_fd int entry = cache < 0 ? -1 : open_directory(cache, snapstore_id_hex(tree, hex), true);
    if (entry < 0) return;
    (void) link_files(from, entry);
    for (int i = 0; i < MEMORY_CACHE_MAX && evict_least_recent(cache);) i++;
}

static bool is_listed(const char *hex, const struct snapstore_id *ids, size_t n) {
    struct snapstore_id id;
    if (snapstore_id_parse(hex, &id) < 0) return false;
    for (size_t i = 0; i < n; i++)
        if (memcmp(&id, &ids[i], sizeof id) == 0) return true;
    return false;
}

int memory_cache_sweep(const struct snapstore *store, const struct snapstore_id *keep,
                       size_t n_keep) {
    auto_fd int cache = open_cache(store, false);
    if (cache < 0) return cache == -ENOENT ? 0 : cache;
    DIR *d = fd_entries(cache);
    if (!d) return -errno;
    int r = 0;
    for (struct dirent *e; r == 0 && (e = readdir(d)) != NULL;)
        if (*e->d_name != '.' && !is_listed(e->d_name, keep, n_keep))
            r = fd_remove_tree(cache, e->d_name);
    closedir(d);
    return r;
}
