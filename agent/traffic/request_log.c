// SPDX-License-Identifier: Apache-2.0
#include "agent/traffic/request_log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/traffic/request_line.h"
#include "proto/base/fd.h"
#include "proto/base/map.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "proto/model/request_counts.h"

enum { DAY_MS = 86400000, APP_NAME_MAX = 200, READ_BYTES = 64 << 10 };

struct log_segment {
    char app[APP_NAME_MAX];
    int64_t until_ms;
    uint64_t bytes;
    int fd;
};

struct log_segments {
    struct log_segment *v; /* oldest first */
    size_t n, cap;
};

static void segments_fini(struct log_segments *list) {
    for (size_t i = 0; i < list->n; i++) fd_close(&list->v[i].fd);
    mem_free(list->v);
}
#define auto_segments __attribute__((cleanup(segments_fini)))

static const char *segment_name(const char *app, int64_t until_ms, char buf[static NAME_MAX]) {
    snprintf(buf, NAME_MAX, "%.*s.%" PRId64, APP_NAME_MAX, app, until_ms);
    return buf;
}

/* The lock keeps a search from missing a file that is being renamed. */
static int open_locked(const char *path, int operation) {
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0 || TEMP_FAILURE_RETRY(flock(dir, operation)) < 0) return -errno;
    return steal_fd(&dir);
}

static int by_segment_end_time(const void *a, const void *b) {
    const struct log_segment *x = a, *y = b;
    return (x->until_ms > y->until_ms) - (x->until_ms < y->until_ms);
}

/* With a NULL APP, lists the segments of all apps. */
static int list_segments(int dir, const char *app, struct log_segments *ret) {
    auto_dir DIR *entries = fd_entries(dir);
    for (const struct dirent *e; (e = fd_next_entry(entries));) {
        const char *dot = strrchr(e->d_name, '.');
        struct log_segment s = {.fd = -1};
        struct stat st;
        uint64_t until_ms;
        if (!dot || str_to_u64(dot + 1, INT64_MAX, &until_ms) < 0 ||
            !span_copy((struct span){e->d_name, (size_t) (dot - e->d_name)}, s.app, sizeof s.app) ||
            (app && !str_eq(app, s.app)) || fstatat(dir, e->d_name, &st, 0) < 0)
            continue;
        s.until_ms = (int64_t) until_ms;
        s.bytes = (uint64_t) st.st_size;
        if (vec_push(ret, s) < 0) return -ENOMEM;
    }
    if (errno) return -errno;
    if (ret->n) qsort(ret->v, ret->n, sizeof *ret->v, by_segment_end_time);
    return 0;
}

/* --- writing --------------------------------------------------------------------------------- */

/* A crash can leave half a line, which would corrupt the next one. */
static int terminate_partial_line(int fd, off_t size) {
    char last = '\n';
    if (size && pread(fd, &last, 1, size - 1) < 0) return -errno;
    return last == '\n' ? 0 : fd_write_all(fd, "\n", 1);
}

int request_log_append(const char *path, const char *app, const struct buf *lines, int64_t now_ms) {
    char name[NAME_MAX], full[NAME_MAX];
    struct stat st;
    if (strchr(app, '/') || strlen(app) >= APP_NAME_MAX) return -EINVAL;
    if (mkdir(path, 0700) < 0 && errno != EEXIST) return -errno;
    auto_fd int dir = open_locked(path, LOCK_EX);
    if (dir < 0) return dir;
    segment_name(app, (now_ms / DAY_MS + 1) * DAY_MS, name);
    auto_fd int fd = openat(dir, name, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || fstat(fd, &st) < 0) return -errno;
    int r = terminate_partial_line(fd, st.st_size);
    if (!r) r = fd_write_all(fd, lines->data, lines->len);
    if (r < 0) (void) !ftruncate(fd, st.st_size);
    if (r < 0 || (size_t) st.st_size + lines->len < REQUEST_LOG_FILE_BYTES) return r;
    /* If the name is taken, the next append tries again. */
    if (faccessat(dir, segment_name(app, now_ms, full), F_OK, 0) == 0) return 0;
    return renameat(dir, name, dir, full) < 0 ? -errno : 0;
}

static int delete_segment(int dir, struct log_segment *s) {
    char name[NAME_MAX];
    s->bytes = 0;
    return unlinkat(dir, segment_name(s->app, s->until_ms, name), 0) < 0 ? -errno : 0;
}

/* Returns the oldest file of the owner that uses the most; NULL: out of memory. */
static struct log_segment *choose_eviction(const struct log_segments *list) {
    struct map used = {0};
    struct log_segment *choice = NULL;
    uintptr_t most = 0;
    int r = 0;
    for (size_t i = list->n; !r && i--;) {
        struct log_segment *s = &list->v[i];
        char owner[APP_NAME_MAX];
        snprintf(owner, sizeof owner, "%.*s", (int) strcspn(s->app, "@") + 1, s->app);
        uintptr_t sum = (uintptr_t) map_get(&used, owner) + s->bytes;
        r = map_set(&used, owner, (void *) sum);
        if (sum <= most) continue;
        most = sum;
        choice = s;
    }
    map_fini(&used);
    return r < 0 ? NULL : choice;
}

int request_log_prune(const char *path, uint64_t max_bytes, int64_t now_ms) {
    auto_segments struct log_segments list = {0};
    auto_fd int dir = open_locked(path, LOCK_EX);
    uint64_t total = 0;
    if (dir < 0) return dir == -ENOENT ? 0 : dir;
    int r = list_segments(dir, NULL, &list);
    for (size_t i = 0; !r && i < list.n; i++) {
        if (list.v[i].until_ms < now_ms - (int64_t) REQUEST_LOG_DAYS * DAY_MS)
            r = delete_segment(dir, &list.v[i]);
        total += list.v[i].bytes;
    }
    while (!r && total > max_bytes) {
        struct log_segment *s = choose_eviction(&list);
        if (!s) return -ENOMEM;
        total -= s->bytes;
        r = delete_segment(dir, s);
    }
    return r;
}

/* --- searching ------------------------------------------------------------------------------- */

struct log_search {
    const Orlop__RouteLogsRequest *q;
    struct arena *arena;
    Orlop__RouteLogs *out; /* its list grows towards lower addresses */
    size_t bytes;
};

static bool request_matches(const Orlop__RouteLogsRequest *q, struct span service,
                            uint64_t revision, const struct request_line *line) {
    if (*q->service &&
        (strlen(q->service) != service.len || memcmp(q->service, service.at, service.len) != 0))
        return false;
    if (line->time_ms < q->since_unix_ms || (q->until_unix_ms && line->time_ms > q->until_unix_ms))
        return false;
    if (line->status < q->status_min || (q->status_max && line->status > q->status_max))
        return false;
    return !q->revision || q->revision == revision;
}

static char *printable_copy(struct arena *a, struct span s) {
    char *text = arena_strndup(a, s.at, s.len);
    if (text) str_make_printable(text, "");
    return text;
}

static void add_line_if_matching(struct log_search *x, struct span text) {
    struct request_line line;
    struct span service = span_next_word(&text);
    int64_t revision = span_next_number(&text);
    if (revision < 0 || !request_line_parse(text, &line) ||
        !request_matches(x->q, service, (uint64_t) revision, &line))
        return;
    x->out->more = x->out->n_requests == x->q->tail || x->bytes >= REQUEST_TAIL_BYTES;
    Orlop__RequestRecord *m = x->out->more ? NULL : arena_alloc(x->arena, sizeof *m);
    if (!m) return;
    orlop__request_record__init(m);
    m->time_unix_ms = line.time_ms;
    m->app = x->q->app;
    m->service = printable_copy(x->arena, service);
    m->revision = (uint64_t) revision;
    m->client = printable_copy(x->arena, line.client);
    m->method = printable_copy(x->arena, line.method);
    m->host = printable_copy(x->arena, line.host);
    m->path = printable_copy(x->arena, line.path);
    m->status = line.status;
    m->response_bytes = line.bytes;
    m->latency_ms = line.latency_ms;
    m->backend = printable_copy(x->arena, line.server);
    m->termination = printable_copy(x->arena, line.termination);
    x->bytes += text.len;
    *--x->out->requests = m;
    x->out->n_requests++;
}

/* Reads backwards. The partial first line of a block is read again as the end of the next one. */
static int search_segment(struct log_search *x, const struct log_segment *s, char *block) {
    for (uint64_t end = s->bytes; end && !x->out->more;) {
        size_t size = end < READ_BYTES ? (size_t) end : READ_BYTES, left = size;
        uint64_t start = end - size;
        ssize_t n = pread(s->fd, block, size, (off_t) start);
        if (n != (ssize_t) size) return n < 0 ? -errno : -EIO;
        while (left && !x->out->more) {
            const char *newline = memrchr(block, '\n', left);
            if (!newline && start) break;
            const char *line = newline ? newline + 1 : block;
            add_line_if_matching(x, (struct span){line, (size_t) (block + left - line)});
            left = newline ? (size_t) (newline - block) : 0;
        }
        end = left == size ? start : start + left;
    }
    return 0;
}

static int open_segments(const char *path, const Orlop__RouteLogsRequest *q,
                         struct log_segments *ret) {
    char name[NAME_MAX];
    auto_fd int dir = open_locked(path, LOCK_SH);
    if (dir < 0) return dir == -ENOENT ? 0 : dir;
    int r = list_segments(dir, q->app, ret);
    for (size_t i = 0; !r && i < ret->n; i++) {
        struct log_segment *s = &ret->v[i];
        if (s->until_ms < q->since_unix_ms) continue;
        s->fd = openat(dir, segment_name(s->app, s->until_ms, name), O_RDONLY | O_CLOEXEC);
        if (s->fd < 0) r = -errno;
    }
    return r;
}

int request_log_search(const char *path, const Orlop__RouteLogsRequest *q, struct arena *a,
                       Orlop__RouteLogs *ret) {
    auto_segments struct log_segments list = {0};
    struct log_search x = {q, a, ret, 0};
    if (!q->tail || q->tail > REQUEST_TAIL_MAX) return -EINVAL;
    Orlop__RequestRecord **records = arena_alloc(a, q->tail * sizeof *records);
    char *block = arena_alloc(a, READ_BYTES);
    if (!records || !block) return -ENOMEM;
    orlop__route_logs__init(ret);
    ret->requests = records + q->tail;
    int r = open_segments(path, q, &list);
    for (size_t i = list.n; !r && i--;)
        if (list.v[i].fd >= 0) r = search_segment(&x, &list.v[i], block);
    return a->exhausted ? -ENOMEM : r;
}
