// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/gc.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/core/pending_call.h"
#include "agent/snapshot/dirs.h"
#include "agent/snapshot/memory_cache.h"
#include "agent/snapshot/restore_path.h"
#include "agent/snapshot/swap.h"
#include "agent/snapshot/transfer.h"
#include "proto/base/clock.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/model/tenant.h"
#include "runtime/linux/reserve.h"
#include "snapshot_api.pb-c.h"

struct trees_sweep {
    struct asnapshots *part;
    struct pending_call call;
    struct arena arena;
    const Orlop__NodeSweepRequest *request;
    struct strv swaps;   /* to be removed */
    struct strv unswept; /* tenants */
    int64_t since_unix_ms;
    uint64_t freed_bytes;
    struct err err; /* the last error */
};

static void free_sweep(struct trees_sweep *j) {
    strv_fini(&j->swaps);
    strv_fini(&j->unswept);
    arena_fini(&j->arena);
    mem_free(j);
}

static bool is_large_store(const Orlop__NodeSweepRequest *q, const char *tenant) {
    return q->large_store && str_eq(q->large_store->tenant, tenant);
}

/* The trees that the store of TENANT keeps. The caller frees *RET, also after an error. */
static int read_roots(const Orlop__NodeSweepRequest *q, const char *tenant,
                      struct snapstore_id **ret, size_t *ret_n) {
    static const Orlop__NodeSweepRequest__Of none = ORLOP__NODE_SWEEP_REQUEST__OF__INIT;
    if (is_large_store(q, tenant)) {
        const ProtobufCBinaryData digests = q->large_store->trees;
        if (!digests.len || digests.len % sizeof **ret) return -EINVAL;
        *ret_n = digests.len / sizeof **ret;
        *ret = mem_dup(digests.data, digests.len);
        return *ret ? 0 : -ENOMEM;
    }

    const Orlop__NodeSweepRequest__Of *of = &none;
    for (size_t i = 0; i < q->n_stores; i++)
        if (str_eq(q->stores[i]->tenant, tenant)) of = q->stores[i];
    *ret_n = of->n_trees;
    if (!(*ret = mem_array(of->n_trees + 1, sizeof **ret))) return -ENOMEM;
    for (size_t i = 0; i < of->n_trees; i++)
        if (snapstore_id_parse(of->trees[i], &(*ret)[i]) < 0) return -EINVAL;
    return 0;
}

static int sweep_store(struct trees_sweep *j, const char *tenant) {
    char path[SNAPDIR_PATH_MAX], full[TENANT_FULL_MAX];
    auto_free struct snapstore_id *roots = NULL;
    size_t n_roots = 0;
    int r = read_roots(j->request, tenant, &roots, &n_roots);
    if (r == -EINVAL) return err_say(&j->err, r, "invalid snapshot tree ID");
    if (r < 0) return err_set(&j->err, r, "cannot remove unused snapshot data");
    const struct snapstore store =
        snapdir_tenant_store(&j->part->core->paths, tenant_full(tenant, "", full), NULL, path);
    const struct snapstore_sweep what = {roots, n_roots, j->since_unix_ms};
    struct snapstore_swept swept = {0};
    struct err err = {0};
    const int cached = memory_cache_sweep(&store, roots, n_roots);
    r = snapstore_sweep(&store, &what, &swept, &err);
    if (r == -ENOSPC) {
        reserve_release_space_if_full(RESERVE_FOR_REMOVAL);
        r = snapstore_sweep(&store, &what, &swept, &err);
    }
    if (r < 0) j->err = err;
    j->freed_bytes += swept.freed_bytes;
    if (r == 0 && cached < 0)
        return err_set(&j->err, cached, "cannot remove cached memory from %s", path);
    return r == 0 && swept.spared
               ? err_say(&j->err, -EBUSY, "some snapshot data is too recent to remove")
               : r;
}

static void remove_unused_snapshot_data(void *ctx) {
    struct trees_sweep *j = ctx;
    char path[SNAPDIR_PATH_MAX];
    for (size_t i = 0; i < j->swaps.n; i++) {
        int r = restore_path_remove_host_work_dirs(j->swaps.v[i]);
        if (r == 0) r = fd_remove_tree(AT_FDCWD, j->swaps.v[i]);
        if (r < 0) err_set(&j->err, r, "cannot remove %s", j->swaps.v[i]);
    }
    DIR *d = opendir(paths_state(&j->part->core->paths, SNAPDIR_STORES, path));
    if (!d) return;
    const struct strv busy = {.v = j->request->busy, .n = j->request->n_busy};
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        const char *tenant = str_eq(e->d_name, SNAPDIR_NO_TENANT) ? "" : e->d_name;
        const bool is_busy = strv_has(&busy, tenant) && !is_large_store(j->request, tenant);
        if (*e->d_name == '.' || is_busy || sweep_store(j, tenant) == 0) continue;
        if (strv_add(&j->unswept, tenant) < 0) core_fatal("cannot allocate a job", -ENOMEM);
    }
    closedir(d);
}

static void respond_with_gc_result(void *ctx) {
    Orlop__NodeSweepAnswer m = ORLOP__NODE_SWEEP_ANSWER__INIT;
    struct trees_sweep *j = ctx;
    struct bus_stream *s = pending_call_detach_stream(&j->call);
    j->part->sweeping = false;
    if (j->freed_bytes || j->swaps.n || j->err.code)
        log_info("snapshot.sweep", "freed_bytes=%llu swaps=%zu err=\"%s\"",
                 (unsigned long long) j->freed_bytes, j->swaps.n, j->err.text);
    m.unswept = j->unswept.v;
    m.n_unswept = j->unswept.n;
    if (s && j->err.code) {
        (void) bus_send_pb(
            s, &m.base); /* without this response, the leader counts no store as swept */
        bus_fail(s, j->err.code, "%s", j->err.text);
    } else if (s) {
        bus_respond_pb(s, &m.base);
    }
    free_sweep(j);
}

static bool is_swap_kept_by_request(const Orlop__NodeSweepRequest *q, uint64_t id) {
    for (size_t i = 0; i < q->n_swaps; i++)
        if (q->swaps[i] == id) return true;
    return false;
}

/* Runs on the loop: a thread pool job could see, and remove, a swap that a later request creates. */
static void list_removable_swap_dirs(struct trees_sweep *j, const char *parent) {
    const struct paths *p = &j->part->core->paths;
    char path[SNAPDIR_PATH_MAX];
    DIR *d = opendir(paths_state(p, parent, path));
    if (!d) return;
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        uint64_t id = strtoull(e->d_name, NULL, 16);
        if (!id || is_swap_kept_by_request(j->request, id)) continue;
        snprintf(path, sizeof path, "%s/%s/%016llx", p->state, parent, (unsigned long long) id);
        if (swap_is_running(j->part, id) || snap_transfer_is_running_for_move(j->part, id))
            err_say(&j->err, -EBUSY, "a restore is still in progress");
        else if (strv_add(&j->swaps, path) < 0)
            core_fatal("cannot allocate a job", -ENOMEM);
    }
    closedir(d);
}

void snap_gc_handle_request(struct asnapshots *p, struct bus_stream *s, const uint8_t *body,
                            size_t len) {
    struct trees_sweep *j = core_require_alloc(mem_zalloc(sizeof *j));
    arena_init(&j->arena, 4 * ASNAPSHOTS_REQUEST_BUDGET);
    j->request = arena_unpack(&j->arena, &orlop__node_sweep_request__descriptor, body, len);
    if (!j->request || p->sweeping) {
        bus_fail(s, j->request ? EBUSY : EBADMSG,
                 j->request ? "snapshot garbage collection is already running"
                            : "malformed request");
        free_sweep(j);
        return;
    }
    j->part = p;
    j->since_unix_ms = clock_unix_ms();
    p->sweeping = true;
    list_removable_swap_dirs(j, SNAPDIR_SWAPS);
    list_removable_swap_dirs(j, SNAPDIR_VOLUME_SWAPS);
    pending_call_accept(&j->call, s);
    core_queue_job(p->core, CORE_REMOVALS, "", remove_unused_snapshot_data, respond_with_gc_result,
                   j);
}
