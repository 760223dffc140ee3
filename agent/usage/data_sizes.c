// SPDX-License-Identifier: Apache-2.0
#include "agent/usage/data_sizes.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/core/pending_call.h"
#include "agent/prepare/dirs.h"
#include "agent/prepare/volumes.h"
#include "agent/snapshot/dirs.h"
#include "agent/usage/fs_diff.h"
#include "agent/usage/usage.h"
#include "data.pb-c.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "proto/base/timer.h"
#include "proto/platform/mountinfo.h"

/* The time limit is below the scheduler's timeout, so that the sizes found until then arrive. */
enum { SIZES_BUDGET_BYTES = 16 << 20, SIZES_MOUNTS_MAX = 512, SIZES_LIMIT_MS = 8000 };

struct sizes_job {
    const struct paths *paths;
    struct pending_call call;
    struct timer limit;
    struct arena arena;
    const Orlop__DataSizesRequest *request;
    Orlop__DataSizes response;
    size_t n_mounts;
    uint32_t entry;      /* index of the entry being measured */
    char path[PATH_MAX]; /* that entry's files */
};

static Orlop__DataSize *measure_path_into_response(struct sizes_job *j, const char *path) {
    Orlop__DataSize *m = arena_alloc(&j->arena, sizeof *m);
    struct fs_diff found = {.unwanted = &j->call.cancelled};
    struct stat st;
    if (!m) return NULL;
    orlop__data_size__init(m);
    m->entry = j->entry;
    j->response.sizes[j->response.n_sizes++] = m;
    if (lstat(path, &st) < 0) {
        m->missing = errno == ENOENT;
        return m;
    }
    if (S_ISDIR(st.st_mode)) fs_diff_scan(path, &found);
    m->known = !found.unseen && !j->call.cancelled;
    if (m->known) m->bytes = S_ISDIR(st.st_mode) ? found.bytes : (uint64_t) st.st_blocks * 512;
    return m;
}

static void add_mount_size(const struct mountinfo *mount, void *ctx) {
    struct sizes_job *j = ctx;
    const char *below = subpath_of(mount->point, j->path);
    if (str_empty(below) || j->n_mounts == SIZES_MOUNTS_MAX) return;
    j->n_mounts++;
    Orlop__DataSize *m = measure_path_into_response(j, mount->point);
    if (m && (m->mount = arena_strdup(&j->arena, below)))
        str_make_printable(str_writable(m->mount), "");
}

static void measure_entry(struct sizes_job *j, const Orlop__DataEntry *e) {
    char dir[SNAPDIR_PATH_MAX];
    if (e->kind == ORLOP__DATA_ENTRY__KIND__BIND) {
        bool exists = realpath(e->name, j->path);
        measure_path_into_response(j, exists ? j->path : e->name);
        if (exists && mountinfo_each("/proc/self/mountinfo", add_mount_size, j) < 0)
            j->arena.exhausted = true;
    } else if (e->kind == ORLOP__DATA_ENTRY__KIND__VOLUME) {
        if (!volumes_name_ok(e->name) ||
            snapdir_volume_has_driver_opts(snapdir_volume_path(j->paths, e->name, dir)))
            return;
        snprintf(j->path, sizeof j->path, "%s/disk", dir);
        if (access(j->path, F_OK) < 0) snprintf(j->path, sizeof j->path, "%s/_data", dir);
        measure_path_into_response(j, j->path);
    } else if (volumes_name_ok(e->task)) {
        snprintf(j->path, sizeof j->path, "%s/%s", prepare_task_dir(j->paths, e->task, dir),
                 e->kind == ORLOP__DATA_ENTRY__KIND__ANONYMOUS ? PREPARE_ANONYMOUS : PREPARE_ROOT);
        measure_path_into_response(j, j->path);
    }
}

static void measure_entries(void *ctx) {
    struct sizes_job *j = ctx;
    for (; j->entry < j->request->n_entries; j->entry++)
        measure_entry(j, j->request->entries[j->entry]);
}

static void stop_measuring(void *ctx) {
    ((struct sizes_job *) ctx)->call.cancelled = true;
}

static void free_sizes_job(struct sizes_job *j) {
    timer_stop(&j->limit);
    arena_fini(&j->arena);
    mem_free(j);
}

static void send_sizes(void *ctx) {
    struct sizes_job *j = ctx;
    struct bus_stream *s = pending_call_detach_stream(&j->call);
    if (s && j->arena.exhausted)
        bus_fail(s, EIO, "cannot measure the data");
    else if (s)
        bus_respond_pb(s, &j->response.base);
    free_sizes_job(j);
}

void data_sizes_serve(struct core *c, struct bus_stream *s, const uint8_t *body, size_t len) {
    struct sizes_job *j = core_require_alloc(mem_zalloc(sizeof *j));
    j->paths = &c->paths;
    arena_init(&j->arena, SIZES_BUDGET_BYTES);
    orlop__data_sizes__init(&j->response);
    const Orlop__DataSizesRequest *q = j->request =
        arena_unpack(&j->arena, &orlop__data_sizes_request__descriptor, body, len);
    if (q)
        j->response.sizes =
            arena_alloc(&j->arena, (q->n_entries + SIZES_MOUNTS_MAX) * sizeof *j->response.sizes);
    if (!q || !j->response.sizes) {
        bus_fail(s, EBADMSG, "malformed request");
    } else if (!usage_queue_has_capacity(c, q->owner, true)) {
        bus_fail(s, EAGAIN, "too many concurrent disk usage requests on this node; retry");
    } else {
        pending_call_accept(&j->call, s);
        timer_start(&j->limit, c->loop, SIZES_LIMIT_MS, stop_measuring, j);
        core_queue_job(c, CORE_WALKS, q->owner, measure_entries, send_sizes, j);
        return;
    }
    free_sizes_job(j);
}
