// SPDX-License-Identifier: Apache-2.0
#include "agent/logs/archive_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/paths.h"
#include "proto/base/str.h"
#include "proto/codec/arena.h"
#include "runtime/keeper/logfile.h"

enum { INFO_MAX = 4096, INFO_BUDGET = 1 << 20 };
static const char info_file[] = "info";

/* An arena for each log would take more memory than the message. */
struct retained_log *retained_log_new(const char *task, const Orlop__RetainedLog *info) {
    struct {
        struct retained_log log;
        Orlop__RetainedLog info;
        char text[];
    } *p =
        mem_zalloc(sizeof *p + strlen(info->app) + strlen(info->service) + strlen(info->name) + 3);
    if (!p) return NULL;
    snprintf(p->log.task, sizeof p->log.task, "%.63s", task);
    p->log.info = &p->info;
    p->info = *info;
    p->info.base.n_unknown_fields = 0;
    const char **texts[] = {&p->info.app, &p->info.service, &p->info.name};
    char *at = p->text;
    for (size_t i = 0; i < array_len(texts); i++) {
        size_t size = strlen(*texts[i]) + 1;
        *texts[i] = memcpy(at, *texts[i], size);
        at += size;
    }
    return &p->log;
}

void retained_log_free(struct retained_log *log) {
    mem_free(log);
}

static int open_directory(int parent, const char *path) {
    int fd = openat(parent, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

static const char *archived_log_path(const char *state, const char *task,
                                     char buf[static PATHS_FULL_MAX]) {
    snprintf(buf, PATHS_FULL_MAX, "%s/logs/%s", state, task);
    return buf;
}

static int measure_log_dir(int dir, struct disk_usage *ret) {
    auto_dir DIR *d = fd_entries(dir);
    struct stat st;
    if (!d) return -errno;
    for (struct dirent *e; (e = fd_next_entry(d));) {
        if (str_eq(e->d_name, info_file) || fstatat(dir, e->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
            continue;
        ret->bytes += (uint64_t) st.st_blocks * 512;
        ret->inodes++;
    }
    return 0;
}

/* The number of the oldest log file; 0 if there is only one file. */
static uint32_t oldest_rotated_log_number(int dir) {
    auto_dir DIR *d = fd_entries(dir);
    uint32_t oldest = UINT32_MAX, files = 0, number;
    for (struct dirent *e; (e = fd_next_entry(d));) {
        char digits[16];
        snprintf(digits, sizeof digits, "%.*s", (int) strcspn(e->d_name, "."), e->d_name);
        if (!str_ends(e->d_name, ".log") || str_to_u32(digits, UINT32_MAX, &number) < 0) continue;
        files++;
        if (number < oldest) oldest = number;
    }
    return files > 1 ? oldest : 0;
}

static int delete_rotated_log(int dir, uint32_t number) {
    char name[32];
    snprintf(name, sizeof name, "%u.log", number);
    if (unlinkat(dir, name, 0) < 0) return -errno;
    snprintf(name, sizeof name, "%u.idx", number);
    return unlinkat(dir, name, 0) < 0 && errno != ENOENT ? -errno : 0;
}

/* Deletes a log's oldest files until it fits its tenant's limit. Otherwise the whole log would expire. */
static int trim_and_measure(int dir, struct retained_log *log) {
    uint64_t limit = log->info->tenant_disk_bytes / RETENTION_TENANT_DIVISOR;
    int r = measure_log_dir(dir, &log->usage);
    for (uint32_t oldest;
         !r && limit && log->usage.bytes > limit && (oldest = oldest_rotated_log_number(dir));) {
        log->usage = (struct disk_usage){0};
        r = delete_rotated_log(dir, oldest);
        if (!r) r = measure_log_dir(dir, &log->usage);
    }
    return r;
}

/* The time of the first or LAST line. The first is 0 after a rotation, so a search for older lines reports the gap. */
static int read_first_or_last_line_time(const char *dir, bool last, int64_t *ret) {
    struct log_reader *reader;
    struct log_line line;
    struct err err = {0};
    int r = log_reader_open(dir, 0, last ? 1 : -1, &reader, &err);
    if (r < 0) return r;
    r = log_reader_next(reader, true, &line, &err);
    if (r == 1) *ret = !last && log_reader_rotated_until(reader) ? 0 : line.time_unix_ns;
    log_reader_free(reader);
    if (r == 0) return -ENOENT;
    return r < 0 ? r : 0;
}

static int write_log_metadata(int dir, const Orlop__RetainedLog *info) {
    size_t len;
    auto_free uint8_t *data = pb_pack(&info->base, &len);
    if (!data) return -ENOMEM;
    auto_fd int fd =
        openat(dir, info_file, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    return fd < 0 ? -errno : fd_write_all(fd, data, len);
}

static int move_to_archive(const char *state, struct retained_log *log) {
    char from[PATHS_FULL_MAX], to[PATHS_FULL_MAX];
    snprintf(from, sizeof from, "%s/tasks/%s/log", state, log->task);
    auto_fd int dir = open_directory(AT_FDCWD, from);
    int r = dir < 0 ? dir : trim_and_measure(dir, log);
    if (!r) r = read_first_or_last_line_time(from, false, &log->info->first_unix_ns);
    if (!r) r = read_first_or_last_line_time(from, true, &log->info->last_unix_ns);
    if (!r) r = write_log_metadata(dir, log->info);
    if (r < 0) return r;
    if (mkdir(archived_log_path(state, "", to), 0700) < 0 && errno != EEXIST) return -errno;
    /* Task IDs repeat if the node has joined another cluster. */
    r = fd_remove_tree(AT_FDCWD, archived_log_path(state, log->task, to));
    return !r && rename(from, to) < 0 ? -errno : r;
}

int archive_files_store(const char *state, struct retained_log *log) {
    int r = move_to_archive(state, log);
    if (r < 0) log->state = log->on_disk = RETENTION_EXPIRED;
    return r;
}

static int load_archived_log(int parent, const char *task, struct map *ret) {
    auto_fd int dir = open_directory(parent, task);
    auto_free char *data = NULL;
    size_t len = 0;
    SCOPED_ARENA(a, INFO_BUDGET);
    int r = dir < 0 ? dir : fd_read_file(dir, info_file, INFO_MAX, &data, &len);
    if (r < 0) return r;
    const Orlop__RetainedLog *info = arena_unpack(&a, &orlop__retained_log__descriptor, data, len);
    if (!info || !info->expires_unix_ms || strlen(task) >= RETENTION_TASK_MAX)
        return a.exhausted ? -ENOMEM : -EBADMSG;
    struct retained_log *log = retained_log_new(task, info);
    if (!log) return -ENOMEM;
    r = measure_log_dir(dir, &log->usage);
    if (!log->usage.inodes) log->state = log->on_disk = RETENTION_EXPIRED;
    if (!r) r = map_set(ret, task, log);
    if (r < 0) retained_log_free(log);
    return r;
}

int archive_files_load(const char *state, struct map *ret) {
    char path[PATHS_FULL_MAX];
    auto_dir DIR *d = opendir(archived_log_path(state, "", path));
    if (!d) return errno == ENOENT ? 0 : -errno;
    for (struct dirent *e; (e = fd_next_entry(d));) {
        int r = load_archived_log(dirfd(d), e->d_name, ret);
        if (r == 0) continue;
        bool deleted = (r == -EBADMSG || r == -ENOENT) && fd_remove_tree(dirfd(d), e->d_name) == 0;
        log_warn("log.retain", "task=%s err=\"%s\" next=%s", e->d_name, err_text(r),
                 deleted ? "deleted" : "ignored");
    }
    return 0;
}

int archive_files_remove(const char *state, const char *task, bool keep_marker) {
    char path[PATHS_FULL_MAX];
    archived_log_path(state, task, path);
    if (!keep_marker) return fd_remove_tree(AT_FDCWD, path);
    auto_dir DIR *d = opendir(path);
    if (!d) return errno == ENOENT ? 0 : -errno;
    for (struct dirent *e; (e = fd_next_entry(d));)
        if (!str_eq(e->d_name, info_file) && unlinkat(dirfd(d), e->d_name, 0) < 0 &&
            errno != ENOENT)
            return -errno;
    return 0;
}
