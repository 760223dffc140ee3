// SPDX-License-Identifier: Apache-2.0
#include "agent/traffic/log_writer.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/statvfs.h>

#include "agent/traffic/request_log.h"
#include "proto/base/clock.h"
#include "proto/base/disk.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

enum {
    FLUSH_DELAY_MS = 200,
    PRUNE_INTERVAL_MS = 3600000,
    PENDING_BYTES_MAX = 16 << 20,
    DISK_BYTES_MAX = 256 << 20,
    DISK_SHARE = 50, /* and at most 1/50 of the file system */
};

static uint64_t disk_budget(const char *path) {
    struct statvfs fs;
    if (statvfs(path, &fs) < 0 || !fs.f_blocks) return DISK_BYTES_MAX;
    uint64_t share = (uint64_t) fs.f_blocks * fs.f_frsize / DISK_SHARE;
    return share < DISK_BYTES_MAX ? share : DISK_BYTES_MAX;
}

static void write_batch(void *ctx) {
    struct log_writer *w = ctx;
    const char *app;
    void *value;
    struct disk_space disk;
    const bool is_in_reserve = disk_space_read(w->core->paths.state, &disk) == 0 && disk.bytes &&
                               disk.free_bytes < DISK_RESERVE_BYTES;
    w->result = 0;
    for (size_t i = 0; map_next(&w->batch, &i, &app, &value);) {
        struct buf *lines = value;
        int r = is_in_reserve ? -ENOSPC : buf_error(lines);
        if (!r) r = request_log_append(w->path, app, lines, clock_unix_ms());
        if (r < 0) w->result = r;
        w->unpruned_bytes += lines->len;
        buf_fini(lines);
        mem_free(lines);
    }
    bool idle = !map_len(&w->batch);
    map_fini(&w->batch);
    if (!idle && w->unpruned_bytes < REQUEST_LOG_FILE_BYTES && clock_mono_ms() < w->prune_at_ms)
        return;
    int r = request_log_prune(w->path, disk_budget(w->path), clock_unix_ms());
    if (r < 0) w->result = r;
    w->unpruned_bytes = 0;
    w->prune_at_ms = clock_mono_ms() + PRUNE_INTERVAL_MS;
}

static void on_flush(void *ctx);

static void schedule_flush(struct log_writer *w) {
    timer_start(&w->timer, w->core->loop, w->pending_bytes ? FLUSH_DELAY_MS : PRUNE_INTERVAL_MS,
                on_flush, w);
}

static void on_batch_written(void *ctx) {
    struct log_writer *w = ctx;
    if (w->result < 0 && !w->failing)
        log_warn("requests.write", "path=\"%s\" err=\"%s\" next=\"dropping lines\"", w->path,
                 err_text(w->result));
    if (w->dropped)
        log_warn("requests.dropped", "lines=%" PRIu64 " err=\"the disk is too slow\"", w->dropped);
    w->failing = w->result < 0;
    w->dropped = 0;
    w->busy = false;
    schedule_flush(w);
}

static void move_pending_to_batch(struct log_writer *w) {
    w->batch = w->pending;
    w->pending = (struct map){0};
    w->pending_bytes = 0;
}

static void on_flush(void *ctx) {
    struct log_writer *w = ctx;
    if (w->core->stop != CORE_RUNS) return; /* the agent exits once it has no job */
    move_pending_to_batch(w);
    w->busy = true;
    core_queue_job(w->core, CORE_QUERIES, "", write_batch, on_batch_written, w);
}

void log_writer_init(struct log_writer *w, struct core *core) {
    *w = (struct log_writer){.core = core};
    paths_state(&core->paths, "requests", w->path);
    schedule_flush(w);
}

static struct buf *pending_buffer_of_app(struct log_writer *w, const char *app) {
    struct buf *lines = map_get(&w->pending, app);
    if (lines || !(lines = mem_alloc(sizeof *lines))) return lines;
    buf_init(lines, 2 * (size_t) PENDING_BYTES_MAX);
    if (map_set(&w->pending, app, lines) == 0) return lines;
    mem_free(lines);
    return NULL;
}

void log_writer_add(struct log_writer *w, const struct request_owner *owner, struct span line) {
    struct buf *lines =
        w->pending_bytes < PENDING_BYTES_MAX ? pending_buffer_of_app(w, owner->app) : NULL;
    if (!lines) {
        w->dropped++;
        return;
    }
    bool first = !w->pending_bytes;
    size_t before = lines->len;
    buf_printf(lines, "%s %" PRIu64 " ", owner->service, owner->revision);
    buf_add(lines, line.at, line.len);
    buf_putc(lines, '\n');
    w->pending_bytes += lines->len - before;
    if (first && !w->busy) schedule_flush(w);
}

void log_writer_close(struct log_writer *w) {
    ensure(!w->busy);
    timer_stop(&w->timer);
    move_pending_to_batch(w);
    write_batch(w);
}
