// SPDX-License-Identifier: Apache-2.0
#include "tree.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/core/cli.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

enum { EVENTS_BYTES = 8 << 10, DEPTH_MAX = 200, NUMBER_MAX = 16, QUIETS_MAX = 10 };
static const uint32_t interesting =
    IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MOVED_FROM | IN_MOVED_TO | IN_ATTRIB | IN_MODIFY;

int watch_tree_open(struct watch_tree *t, struct err *err) {
    t->fd = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    return t->fd < 0 ? err_set(err, -errno, "watch files") : 0;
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

static void note(struct watch_tree *t, struct strv *list, const char *path) {
    if (!list || (t->wants && !t->wants(t->ctx, path))) return;
    t->news++;
    if (map_get(&t->told, path)) return;
    ensure(map_set(&t->told, path, t) == 0 && strv_add(list, path) == 0);
}

static bool is_same(const char *a, const char *b) {
    struct stat x, y;
    return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

/* The kernel has one watch for a folder, by however many links it is reached. One that was moved loses its old paths. */
static void add_path(struct strv *paths, const char *path) {
    struct strv now = {0};
    for (size_t i = 0; i < paths->n; i++)
        if (!str_eq(paths->v[i], path) && is_same(paths->v[i], path))
            ensure(strv_add(&now, paths->v[i]) == 0);
    ensure(strv_add(&now, path) == 0);
    strv_fini(paths);
    *paths = now;
}

static int add_watch(struct watch_tree *t, const char *path, struct err *err) {
    char key[NUMBER_MAX];
    int wd = inotify_add_watch(t->fd, path, interesting | IN_EXCL_UNLINK);
    if (wd < 0 && errno == ENOSPC)
        return err_say(err, -ENOSPC,
                       "too many directories to watch: run 'sysctl -w "
                       "fs.inotify.max_user_watches=524288', or add directories to `ignore`");
    if (wd < 0 && errno == EACCES) {
        fprintf(stderr, "orlop: cannot watch %s: permission denied\n", path);
        return 0;
    }
    if (wd < 0) return errno == ENOENT ? 0 : err_set(err, -errno, "watch %s", path);
    snprintf(key, sizeof key, "%d", wd);
    if (!map_get(&t->folders, key))
        ensure(map_set(&t->folders, key, need(mem_zalloc(sizeof(struct strv)))) == 0);
    add_path(map_get(&t->folders, key), path);
    return 1;
}

static int add(struct watch_tree *t, const char *path, int depth, struct strv *seen,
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
            r = add(t, one, depth + 1, seen, err);
        else
            note(t, seen, one);
    }
    if (d) closedir(d);
    return r < 0 ? r : 0;
}

int watch_tree_add(struct watch_tree *t, const char *path, struct strv *seen, struct err *err) {
    struct stat st;
    if (stat(path, &st) < 0) return err_set(err, -errno, "watch %s", path);
    if (S_ISDIR(st.st_mode)) return add(t, path, 0, seen, err);
    note(t, seen, path);
    char *slash =
        strrchr(path, '/'); /* a file is replaced by those who save it: its folder tells */
    auto_free char *folder = need(mem_strndup(path, (size_t) (slash - path)));
    int r = add_watch(t, *folder ? folder : "/", err);
    return r < 0 ? r : 0;
}

static int take_in(struct watch_tree *t, const char *folder, const struct inotify_event *e,
                   struct strv *changed, struct err *err) {
    auto_free char *path = need(mem_printf("%s/%s", folder, e->name));
    if (!(e->mask & IN_ISDIR)) {
        note(t, changed, path);
        return 0;
    }
    struct stat st;
    if (e->mask & (IN_CREATE | IN_MOVED_TO)) /* a link by now would give a folder one more path */
        return lstat(path, &st) == 0 && S_ISDIR(st.st_mode) ? add(t, path, 0, changed, err) : 0;
    auto_free char *folder_itself = need(mem_printf("%s/", path));
    if (e->mask & (IN_DELETE | IN_MOVED_FROM)) note(t, changed, folder_itself);
    return 0;
}

static int take(struct watch_tree *t, const struct inotify_event *e, struct strv *changed,
                struct err *err) {
    char key[NUMBER_MAX];
    if (e->mask & IN_Q_OVERFLOW) t->lost = true;
    snprintf(key, sizeof key, "%d", e->wd);
    const struct strv *paths = map_get(&t->folders, key);
    if (!paths || e->mask & IN_IGNORED) return 0;
    if (!e->len) return 0; /* of the folder itself: what is above it tells */
    int r = 0;
    for (size_t i = 0; i < paths->n && r >= 0; i++) r = take_in(t, paths->v[i], e, changed, err);
    return r;
}

/* One read: who writes all the time would keep us here. */
static int take_some(struct watch_tree *t, struct strv *changed, struct err *err) {
    _Alignas(struct inotify_event) char events[EVENTS_BYTES];
    ssize_t n = read(t->fd, events, sizeof events);
    int r = 0;
    for (char *p = events; n > 0 && p < events + n && r >= 0;) {
        const struct inotify_event *e = (const void *) p;
        r = take(t, e, changed, err);
        p += sizeof *e + e->len;
    }
    return r;
}

int watch_tree_wait(struct watch_tree *t, int quiet_ms, struct strv *changed, struct err *err) {
    int64_t quiet = 0, latest = 0; /* when it has been quiet; when that does not matter any more */
    map_fini(&t->told);
    for (;;) {
        struct pollfd p = {.fd = t->fd, .events = POLLIN};
        int64_t now = clock_mono_ms(), until = quiet < latest ? quiet : latest;
        if (latest && now >= until) return 0;
        int r = poll(&p, 1, latest ? (int) (until - now) : -1);
        if (r < 0 && errno == EINTR) continue;
        if (r < 0) return err_set(err, -errno, "wait for changes");
        unsigned news = t->news;
        if (r > 0) r = take_some(t, changed, err);
        if (r < 0) return r;
        if (news == t->news && !(t->lost && !latest)) continue;
        quiet = clock_mono_ms() + quiet_ms;
        if (!latest) latest = now + (int64_t) quiet_ms * QUIETS_MAX;
    }
}
