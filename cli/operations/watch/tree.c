// SPDX-License-Identifier: Apache-2.0
#include "tree.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/platform/dirwatch.h"

enum { DEPTH_MAX = 200, NUMBER_MAX = 16, QUIETS_MAX = 10 };

int watch_tree_open(struct watch_tree *t, struct err *err) {
    t->fd = dirwatch_open();
    return t->fd < 0 ? err_set(err, t->fd, "cannot watch files") : 0;
}

void watch_tree_close(struct watch_tree *t) {
    void *paths;
    for (size_t i = 0; map_next(&t->folders, &i, NULL, &paths);) {
        strv_fini(paths);
        mem_free(paths);
    }
    map_fini(&t->folders);
    map_fini(&t->told);
    fd_close(&t->fd);
}

static void record_change(struct watch_tree *t, struct strv *list, const char *path) {
    if (!list || (t->wants && !t->wants(t->ctx, path))) return;
    t->news++;
    if (map_get(&t->told, path)) return;
    ensure(map_set(&t->told, path, t) == 0 && strv_add(list, path) == 0);
}

static bool is_same_inode(const char *a, const char *b) {
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* inotify has one watch per directory, however many paths lead to it. Drops paths that a move has
 * made stale. */
static void add_path_and_drop_stale(struct strv *paths, const char *path) {
    struct strv now = {0};
    for (size_t i = 0; i < paths->n; i++)
        if (!str_eq(paths->v[i], path) && is_same_inode(paths->v[i], path))
            ensure(strv_add(&now, paths->v[i]) == 0);
    ensure(strv_add(&now, path) == 0);
    strv_fini(paths);
    *paths = now;
}

static int add_watch(struct watch_tree *t, const char *path, struct err *err) {
    char key[NUMBER_MAX];
    int wd = dirwatch_add(t->fd, path);
    if (wd == -ENOSPC)
        return err_say(err, -ENOSPC,
                       "too many directories to watch: run 'sysctl -w "
                       "fs.inotify.max_user_watches=524288', or add directories to `ignore`");
    if (wd == -EACCES) {
        fprintf(stderr, "orlop: cannot watch %s: permission denied\n", path);
        return 0;
    }
    if (wd < 0) return wd == -ENOENT ? 0 : err_set(err, wd, "cannot watch %s", path);
    snprintf(key, sizeof key, "%d", wd);
    if (!map_get(&t->folders, key))
        ensure(map_set(&t->folders, key, need(mem_zalloc(sizeof(struct strv)))) == 0);
    add_path_and_drop_stale(map_get(&t->folders, key), path);
    return 1;
}

static int watch_recursively(struct watch_tree *t, const char *path, int depth, struct strv *seen,
                             struct err *err) {
    if (depth > DEPTH_MAX || !t->enters(t->ctx, path)) return 0;
    int r = add_watch(t, path, err);
    DIR *d = r > 0 ? opendir(path) : NULL;
    for (struct dirent *e; d && r >= 0 && (e = readdir(d));) {
        struct stat st;
        if (str_eq(e->d_name, ".") || str_eq(e->d_name, "..")) continue;
        auto_free char *one = need(mem_printf("%s/%s", path, e->d_name));
        if (lstat(one, &st) < 0) continue;
        if (S_ISDIR(st.st_mode))
            r = watch_recursively(t, one, depth + 1, seen, err);
        else
            record_change(t, seen, one);
    }
    if (d) closedir(d);
    return r < 0 ? r : 0;
}

int watch_tree_add(struct watch_tree *t, const char *path, struct strv *seen, struct err *err) {
    struct stat st;
    if (stat(path, &st) < 0) return err_set(err, -errno, "cannot watch %s", path);
    if (S_ISDIR(st.st_mode)) return watch_recursively(t, path, 0, seen, err);
    record_change(t, seen, path);
    /* Watch the parent, because editors save a file by replacing it. */
    char *slash = strrchr(path, '/');
    auto_free char *folder = need(mem_strndup(path, (size_t) (slash - path)));
    int r = add_watch(t, *folder ? folder : "/", err);
    return r < 0 ? r : 0;
}

static int handle_directory_event(struct watch_tree *t, const char *folder,
                                  const struct dirwatch_event *e, struct strv *changed,
                                  struct err *err) {
    auto_free char *path = need(mem_printf("%s/%s", folder, e->name));
    if (!e->is_dir) {
        record_change(t, changed, path);
        return 0;
    }
    struct stat st;
    if (e->added) /* lstat, because a symlink may have replaced it */
        return lstat(path, &st) == 0 && S_ISDIR(st.st_mode)
                   ? watch_recursively(t, path, 0, changed, err)
                   : 0;
    auto_free char *folder_itself = need(mem_printf("%s/", path));
    if (e->removed) record_change(t, changed, folder_itself);
    return 0;
}

struct batch {
    struct watch_tree *tree;
    struct strv *changed;
    struct err *err;
};

static int on_event(void *ctx, const struct dirwatch_event *e) {
    const struct batch *b = ctx;
    char key[NUMBER_MAX];
    if (e->overflow) {
        b->tree->lost = true;
        return 0;
    }
    snprintf(key, sizeof key, "%d", e->id);
    const struct strv *paths = map_get(&b->tree->folders, key);
    int r = 0;
    for (size_t i = 0; paths && i < paths->n && r >= 0; i++)
        r = handle_directory_event(b->tree, paths->v[i], e, b->changed, b->err);
    return r;
}

int watch_tree_wait(struct watch_tree *t, int quiet_ms, struct strv *changed, struct err *err) {
    /* Deadlines: the end of the quiet period, and the upper bound for debouncing. */
    int64_t quiet = 0, latest = 0;
    map_fini(&t->told);
    for (;;) {
        struct pollfd p = {.fd = t->fd, .events = POLLIN};
        int64_t now = clock_mono_ms(), until = quiet < latest ? quiet : latest;
        if (latest && now >= until) return 0;
        int r = poll(&p, 1, latest ? (int) (until - now) : -1);
        if (r < 0 && errno == EINTR) continue;
        if (r < 0) return err_set(err, -errno, "cannot wait for changes");
        unsigned news = t->news;
        if (r > 0) r = dirwatch_read(t->fd, on_event, &(struct batch){t, changed, err});
        if (r < 0) return r;
        if (news == t->news && !(t->lost && !latest)) continue;
        quiet = clock_mono_ms() + quiet_ms;
        if (!latest) latest = now + (int64_t) quiet_ms * QUIETS_MAX;
    }
}
