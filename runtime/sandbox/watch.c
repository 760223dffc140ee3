// SPDX-License-Identifier: Apache-2.0
/* Watches directories with inotify. A watch is streamed, or polled by its ID; the kernel then queues its events. */
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "entry.h"
#include "handlers.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"

enum { ID_MAX = 24, READS_MAX = 64 };

static const struct {
    uint32_t mask;
    const char *name;
} event_types[] = {{IN_CREATE | IN_MOVED_TO, "EVENT_TYPE_CREATE"},
                   {IN_MODIFY, "EVENT_TYPE_WRITE"},
                   {IN_DELETE, "EVENT_TYPE_REMOVE"},
                   {IN_MOVED_FROM, "EVENT_TYPE_RENAME"},
                   {IN_ATTRIB, "EVENT_TYPE_CHMOD"}};

struct watcher {
    int fd;
    bool recursive, with_entries;
    size_t root_len;        /* of the watched path, with a final slash */
    struct map directories; /* watch descriptor, in decimal -> path */
    struct entry_names names;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map polled; /* ID -> struct watcher */

static void free_watcher(struct watcher *w) {
    void *path;
    if (!w) return;
    for (size_t i = 0; map_next(&w->directories, &i, NULL, &path);) mem_free(path);
    map_fini(&w->directories);
    fd_close(&w->fd);
    mem_free(w);
}

/* --- events --- */

static char *join_path(const char *directory, const char *name) {
    return mem_printf("%s/%s", directory[1] ? directory : "", name);
}

static void add_event(struct watcher *w, json_t *events, const char *path, uint32_t mask) {
    const bool exists = !(mask & (IN_DELETE | IN_MOVED_FROM));
    for (size_t i = 0; events && i < array_len(event_types); i++) {
        if (!(mask & event_types[i].mask)) continue;
        json_t *entry = w->with_entries && exists ? entry_stat_to_json(path, &w->names) : NULL;
        (void) json_array_append_new(
            events, json_pack("{s:o, s:s, s:o*}", "name", json_string_sanitized(path + w->root_len),
                              "type", event_types[i].name, "entry", entry));
    }
}

/* Entries created before the watch began get a synthetic create event in EVENTS, unless that is NULL. */
static int watch_directory(struct watcher *w, const char *path, json_t *events) {
    char key[ID_MAX];
    uint32_t mask = IN_ONLYDIR | IN_DELETE_SELF | IN_MOVE_SELF;
    for (size_t i = 0; i < array_len(event_types); i++) mask |= event_types[i].mask;
    const int wd = inotify_add_watch(w->fd, path, mask);
    if (wd < 0) return -errno;
    snprintf(key, sizeof key, "%d", wd);
    char *copy = mem_strdup(path), *before = map_get(&w->directories, key);
    if (!copy || map_set(&w->directories, key, copy) < 0) {
        mem_free(copy);
        return -ENOMEM;
    }
    mem_free(before); /* the directory was renamed */
    auto_dir DIR *d = w->recursive ? opendir(path) : NULL;
    for (const struct dirent *e; (e = fd_next_entry(d)) != NULL;) {
        auto_free char *below = join_path(path, e->d_name);
        if (!below) return -ENOMEM;
        add_event(w, events, below, IN_CREATE);
        int r = e->d_type == DT_DIR ? watch_directory(w, below, events) : 0;
        if (r < 0 && r != -ENOENT) return r;
    }
    return 0;
}

/* A directory that has left the tree would otherwise report events under its old path. One that was only renamed is watched
 * again by its next event. */
static void unwatch_directory(struct watcher *w, const char *path) {
    const size_t len = strlen(path);
    const char *key;
    void *value;
    for (size_t i = 0; map_next(&w->directories, &i, &key, &value);) {
        const char *watched = value;
        uint32_t wd;
        if (!str_starts(watched, path) || (watched[len] && watched[len] != '/')) continue;
        if (str_to_u32(key, INT32_MAX, &wd) == 0) (void) inotify_rm_watch(w->fd, (int) wd);
        mem_free(map_del(&w->directories, key));
    }
}

static void add_event_of_root(json_t *events, uint32_t mask) {
    (void) json_array_append_new(
        events, json_pack("{s:s, s:s}", "name", ".", "type",
                          mask & IN_DELETE_SELF ? "EVENT_TYPE_REMOVE" : "EVENT_TYPE_RENAME"));
}

static int handle_event(struct watcher *w, const struct inotify_event *e, json_t *events,
                        struct err *err) {
    char key[ID_MAX];
    if (e->mask & IN_Q_OVERFLOW) return err_say(err, -EIO, "too many events: some were lost");
    snprintf(key, sizeof key, "%d", e->wd);
    char *directory = map_get(&w->directories, key);
    if (directory && e->mask & IN_IGNORED) {
        map_del(&w->directories, key);
        mem_free(directory);
        return 0;
    }
    if (directory && strlen(directory) <= w->root_len && e->mask & (IN_DELETE_SELF | IN_MOVE_SELF))
        add_event_of_root(events, e->mask);
    auto_free char *path = directory && e->len ? join_path(directory, e->name) : NULL;
    if (!path) return 0;
    add_event(w, events, path, e->mask);
    if (w->recursive && e->mask & IN_ISDIR && e->mask & IN_MOVED_FROM) unwatch_directory(w, path);
    if (!w->recursive || !(e->mask & IN_ISDIR) || !(e->mask & (IN_CREATE | IN_MOVED_TO))) return 0;
    int r = watch_directory(w, path, e->mask & IN_CREATE ? events : NULL);
    return r < 0 && r != -ENOENT && r != -ENOTDIR ? err_set(err, r, "cannot watch %s", path) : 0;
}

static int read_events(struct watcher *w, json_t *events, struct err *err) {
    alignas(struct inotify_event) char data[4096];
    ssize_t len;
    for (int i = 0; i < READS_MAX && (len = read(w->fd, data, sizeof data)) > 0; i++)
        for (size_t at = 0; at < (size_t) len;) {
            const struct inotify_event *e = (const void *) (data + at);
            int r = handle_event(w, e, events, err);
            if (r < 0) return r;
            at += sizeof *e + e->len;
        }
    return 0;
}

/* The caller frees *RET, even after a failure. */
static int new_watcher(const struct request *q, struct watcher **ret, struct err *err) {
    auto_account struct account a = {0};
    char path[PATH_MAX] = "";
    int r = account_load(q->user, &a, err);
    if (r == 0) r = account_resolve_path(&a, json_text(q->message, "path"), path, err);
    if (r < 0) return r;
    struct watcher *w = *ret = mem_alloc(sizeof *w);
    if (!w) return -ENOMEM;
    *w = (struct watcher){.fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC),
                          .recursive = json_is_true(json_object_get(q->message, "recursive")),
                          .with_entries = json_is_true(json_object_get(q->message, "includeEntry")),
                          .root_len = path[1] ? strlen(path) + 1 : 1};
    r = w->fd < 0 ? -errno : watch_directory(w, path, NULL);
    return r < 0 ? err_set(err, r, "cannot watch %s", path) : 0;
}

/* --- streams --- */

/* Waits for events, and appends their frames. Returns -EPIPE if the client has disconnected. */
static int await_frames(const struct request *q, struct watcher *w, int64_t deadline_ms,
                        struct buf *frames, struct err *err) {
    struct pollfd fds[] = {{w->fd, POLLIN, 0}, {q->fd, 0, 0}};
    json_auto_t *events = json_array();
    const int64_t left = deadline_ms - clock_mono_ms();
    if (left <= 0) return err_say(err, -ETIME, "the watch has timed out");
    if (!poll(fds, array_len(fds), left < STREAM_KEEPALIVE_MS ? (int) left : STREAM_KEEPALIVE_MS))
        frame_add_json(frames, json_pack("{s:{}}", "keepalive"));
    int r = fds[1].revents ? -EPIPE : read_events(w, events, err);
    for (size_t i = 0; i < json_array_size(events); i++)
        frame_add_json(frames, json_pack("{s:O}", "filesystem", json_array_get(events, i)));
    return r < 0 ? r : buf_error(frames);
}

int watch_stream(struct request *q, struct err *err) {
    const int64_t deadline_ms = request_deadline_ms(q);
    struct watcher *w = NULL;
    struct buf frames;
    buf_init(&frames, REQUEST_MESSAGE_MAX);
    frame_add_json(&frames, json_pack("{s:{}}", "start"));
    int r = new_watcher(q, &w, err);
    if (r == 0) r = response_begin_stream(q);
    while (r == 0 && (r = fd_write_all(q->fd, frames.data, frames.len)) == 0) {
        buf_reset(&frames);
        r = await_frames(q, w, deadline_ms, &frames, err);
    }
    buf_fini(&frames);
    free_watcher(w);
    return r;
}

/* --- polling --- */

int watch_create(struct request *q, struct err *err) {
    static uint64_t last_id;
    struct watcher *w = NULL;
    char id[ID_MAX];
    int r = new_watcher(q, &w, err);
    pthread_mutex_lock(&lock);
    snprintf(id, sizeof id, "w%ju", (uintmax_t) ++last_id);
    if (r == 0) r = map_set(&polled, id, w);
    pthread_mutex_unlock(&lock);
    if (r < 0) free_watcher(w);
    return r < 0 ? r : response_send_json(q, json_pack("{s:s}", "watcherId", id));
}

int watch_get_events(struct request *q, struct err *err) {
    json_auto_t *events = json_array();
    pthread_mutex_lock(&lock);
    struct watcher *w = map_get(&polled, json_text(q->message, "watcherId"));
    int r = w ? read_events(w, events, err) : err_say(err, -ENOENT, "no such watcher");
    pthread_mutex_unlock(&lock);
    return r < 0 ? r : response_send_json(q, json_pack("{s:O}", "events", events));
}

int watch_remove(struct request *q, struct err *err) {
    const char *id = json_text(q->message, "watcherId");
    pthread_mutex_lock(&lock);
    struct watcher *w = map_get(&polled, id);
    if (w) map_del(&polled, id);
    pthread_mutex_unlock(&lock);
    if (!w) return err_say(err, -ENOENT, "no such watcher");
    free_watcher(w);
    return response_send_json(q, json_object());
}
