// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/swap.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/core/pending_call.h"
#include "agent/prepare/volume_identity.h"
#include "agent/snapshot/own_disk.h"
#include "agent/snapshot/restore_path.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "proto/model/check_bounds.h"
#include "proto/model/tenant.h"
#include "snapshot_api.pb-c.h"

struct swap_job {
    struct asnapshots *part;
    struct list link; /* in asnapshots.swaps while the job runs */
    struct pending_call call;
    struct arena arena;
    const Orlop__NodeSwapRequest *request;
    struct restore_dir *fills;
    struct err err;
};

static void free_swap_job(struct swap_job *j) {
    arena_fini(&j->arena);
    mem_free(j);
}

static bool step_modifies_live_data(const Orlop__NodeSwapRequest *q) {
    return q->step == ORLOP__NODE_SWAP_REQUEST__STEP__SWAP ||
           q->step == ORLOP__NODE_SWAP_REQUEST__STEP__BACK;
}

/* The leader repeats it every few seconds for each standby, and it must not hold up a failover. */
static bool is_verification(const Orlop__NodeSwapRequest *q) {
    return q->step == ORLOP__NODE_SWAP_REQUEST__STEP__VERIFY;
}

static int check_subpath(const Orlop__SwapFill *f, const struct snapstore *store, struct err *err) {
    struct snapstore_id id;
    if (snapstore_id_parse(f->tree, &id) < 0)
        return err_say(err, -EINVAL, "invalid snapshot tree ID");
    return snapstore_check_path_exists(store, &id, f->subpath, err);
}

static int stage(const struct restore_dir *f, const struct snapstore *store, struct err *err) {
    if (f->on_own_disk) return own_disk_stage(f, store, err);

    const int r = own_disk_check_none(f, err);
    if (r < 0) return r;
    return restore_is_path(f->what) ? restore_path_stage(f, store, err)
                                    : restore_dir_stage(f, store, err);
}

static int run_swap_step(Orlop__NodeSwapRequest__Step step, const struct restore_dir *f,
                         const struct snapstore *store, struct err *err) {
    bool is_path = restore_is_path(f->what);
    if (step == ORLOP__NODE_SWAP_REQUEST__STEP__CHECK) return check_subpath(f->what, store, err);
    if (step == ORLOP__NODE_SWAP_REQUEST__STEP__VERIFY) return restore_dir_verify(f, store, err);
    if (step == ORLOP__NODE_SWAP_REQUEST__STEP__STAGE) return stage(f, store, err);
    if (f->on_own_disk)
        return step == ORLOP__NODE_SWAP_REQUEST__STEP__SWAP ? own_disk_swap(f, store, err)
                                                            : own_disk_undo(f, err);
    if (step == ORLOP__NODE_SWAP_REQUEST__STEP__SWAP)
        return is_path ? restore_path_swap(f, store, err) : restore_dir_swap(f, err);
    return is_path ? restore_path_undo(f, err) : restore_dir_undo(f, err);
}

static bool may_write_files_in_swap_step(const struct restore_dir *f) {
    return f->on_own_disk || restore_path_is_deferred(f);
}

static bool is_last_use_of_tree(const struct swap_job *j, size_t fill) {
    const Orlop__NodeSwapRequest *q = j->request;
    for (size_t i = 0; i < fill; i++)
        if (str_eq(q->fills[i]->tree, q->fills[fill]->tree) &&
            may_write_files_in_swap_step(&j->fills[i]))
            return false;
    for (size_t i = fill + 1; i < q->n_fills; i++)
        if (str_eq(q->fills[i]->tree, q->fills[fill]->tree) &&
            restore_path_is_needed(q->fills[i], q))
            return false;
    return true;
}

static void run_swap_job(void *ctx) {
    struct swap_job *j = ctx;
    char path[SNAPDIR_PATH_MAX];
    const struct snapstore store =
        snapdir_tenant_store(&j->part->core->paths, j->request->app, &j->call.cancelled, path);
    int r = 0;
    for (size_t i = 0; r == 0 && i < j->request->n_fills; i++) {
        if (j->request->step == ORLOP__NODE_SWAP_REQUEST__STEP__STAGE) {
            if (!restore_path_is_needed(j->fills[i].what, j->request)) continue;
            j->fills[i].last_of_tree = is_last_use_of_tree(j, i);
        }
        r = run_swap_step(j->request->step, &j->fills[i], &store, &j->err);
    }
    j->err.code = r;
}

static void swap_job_done(void *ctx) {
    static const Orlop__Empty empty = ORLOP__EMPTY__INIT;
    struct swap_job *j = ctx;
    struct bus_stream *s = pending_call_detach_stream(&j->call);
    list_del(&j->link);
    if (!is_verification(j->request))
        log_info("snapshot.swap", "app=%s id=%016llx step=%d err=\"%s\"", j->request->app,
                 (unsigned long long) j->request->id, (int) j->request->step,
                 j->err.code ? j->err.text : "");
    if (s && j->err.code)
        bus_fail(s, j->err.code, "%s", j->err.text);
    else if (s)
        bus_respond_pb(s, &empty.base);
    free_swap_job(j);
}

static int check_volume_not_in_use(const struct asnapshots *p, const char *volume,
                                   struct err *err) {
    struct map holders = {0};
    if (rec_volume_holders(&p->core->rec, &holders) < 0)
        core_fatal("cannot allocate a job", -ENOMEM);
    bool used = map_get(&holders, volume) != NULL;
    map_fini(&holders);
    if (used)
        return err_say(err, -EBUSY, "a container is still using volume %s", tenant_bare(volume));
    if (!strv_has(astore_volumes_gone(p->core->store), volume) &&
        !map_get(p->volumes_going, volume))
        return 0;
    return err_say(err, -EBUSY, "volume %s is still being removed", tenant_bare(volume));
}

/* What a failover leaves on the old primary, if only the volume's `_data` had been lost. */
static bool is_empty_remnant(const char *volume, const char *dir) {
    char path[SNAPDIR_PATH_MAX + 8];
    snprintf(path, sizeof path, "%s/disk", dir);
    if (!volume_identity_is_missing(volume) || access(path, F_OK) == 0) return false;

    snprintf(path, sizeof path, "%s/_data", dir);
    auto_dir DIR *data = opendir(path);
    return data ? !fd_next_entry(data) : errno == ENOENT;
}

static int check_volume_is_new(const struct asnapshots *p, const char *volume, const char *dir,
                               struct err *err) {
    if (!dir || access(dir, F_OK) < 0) return 0;
    if (strv_has(astore_volumes_gone(p->core->store), volume) || map_get(p->volumes_going, volume))
        return err_say(err, -EBUSY, "volume %s is still being removed", tenant_bare(volume));
    if (is_empty_remnant(volume, dir)) return 0;
    return err_say(err, -EEXIST,
                   "volume %s already exists on the node; save what you need from that copy, "
                   "remove it with `orlop volume rm --node %s %s`, and try again",
                   tenant_bare(volume), p->core->node, tenant_bare(volume));
}

static int check_target_not_in_use(const struct swap_job *j, const Orlop__SnapPlace *place,
                                   struct err *err) {
    const struct rec *rec = &j->part->core->rec;
    void *value;
    if (!rec->keeper_up) return err_say(err, -EBUSY, "the agent has not listed its containers yet");
    if (place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME)
        return check_volume_not_in_use(j->part, place->volume, err);
    for (size_t i = 0; map_next(&rec->tasks, &i, NULL, &value);)
        if (snapdir_task_matches_replica(value, j->request->app, place) &&
            ((const struct task *) value)->state != TASK_GONE)
            return err_say(err, -EBUSY, "a container of %s has not stopped yet", place->service);
    return 0;
}

/* Returns the quota in the spec of the newest task of APP's tenant. */
static uint64_t find_disk_quota(const struct rec *rec, const char *app) {
    const struct tenant_id owner = tenant_of(app);
    const Orlop__TaskSpec *newest = NULL;
    map_each_while (owner.set, const struct task, t, &rec->tasks) {
        if (t->st && tenant_eq(&t->st->owner, &owner) &&
            (!newest || t->st->spec->assigned_idx > newest->assigned_idx))
            newest = t->st->spec;
    }
    return newest ? newest->disk_bytes : 0;
}

/* During an update, the newest writable layer may be a canary's. The layer that the scheduler chose is gone if its
 * container was replaced while the files were staged. */
static const char *find_container_files(const struct swap_job *j, const Orlop__SwapFill *what,
                                        char buf[static SNAPDIR_PATH_MAX]) {
    const struct core *c = j->part->core;
    const Orlop__NodeSwapRequest *q = j->request;
    const char *chosen = NULL;
    if (*what->root && q->step == ORLOP__NODE_SWAP_REQUEST__STEP__SWAP)
        chosen = snapdir_latest_replica_part_path(c, q->app, what->place, what->root, buf);
    return chosen ? chosen : snapdir_latest_replica_part_path(c, q->app, what->place, NULL, buf);
}

static void choose_staging_directory(struct swap_job *j, struct restore_dir *f) {
    char dir[SNAPDIR_PATH_MAX] = "", unused[SNAPDIR_PATH_MAX] = "";
    const Orlop__SnapPlace *place = f->what->place;
    if (place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME)
        snapdir_volume_staging_paths(f->paths, j->request->id, f->what, dir, unused);
    else
        snapdir_swap_staging_path(f->paths, j->request->id, place, dir);
    f->dir = core_require_alloc(arena_strdup(&j->arena, dir));
    f->unused_dir = core_require_alloc(arena_strdup(&j->arena, unused));
    if (!j->request->base_id || place->kind != ORLOP__SNAP_PLACE__KIND__VOLUME) return;

    snapdir_volume_staging_paths(f->paths, j->request->base_id, f->what, dir, unused);
    f->base_dirs[0] = core_require_alloc(arena_strdup(&j->arena, dir));
    f->base_dirs[1] = core_require_alloc(arena_strdup(&j->arena, unused));
}

static int resolve_restore_target(struct swap_job *j, const Orlop__SwapFill *what,
                                  struct restore_dir *ret, struct err *err) {
    const struct core *c = j->part->core;
    const Orlop__NodeSwapRequest *q = j->request;
    char buf[SNAPDIR_PATH_MAX];
    int r = snapdir_validate_part(what->place, q->app, err);
    if (r == 0 && *what->subpath && (*what->place->service || !subpath_is_clean(what->subpath)))
        r = err_say(err, -EINVAL, "invalid path to restore");
    if (r == 0 && *what->root &&
        (what->place->kind != ORLOP__SNAP_PLACE__KIND__ROOT || !check_is_task_id(what->root)))
        r = err_say(err, -EINVAL, "invalid writable layer to replace");
    if (r == 0 && step_modifies_live_data(q)) r = check_target_not_in_use(j, what->place, err);
    if (r < 0) return r;
    *ret = (struct restore_dir){
        .what = what, .paths = &c->paths, .app = q->app, .of_clone = q->of_clone};
    choose_staging_directory(j, ret);
    const char *present = what->place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME
                              ? snapdir_volume_path(&c->paths, what->place->volume, buf)
                              : find_container_files(j, what, buf);
    if (present) ret->present = core_require_alloc(arena_strdup(&j->arena, present));
    ret->on_own_disk = own_disk_is_used(ret, q);
    if (q->only_new && !what->was_here && what->place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME)
        return check_volume_is_new(j->part, what->place->volume, present, err);
    return 0;
}

static int read_swap_request(struct swap_job *j, const uint8_t *body, size_t len, struct err *err) {
    const Orlop__NodeSwapRequest *q = j->request =
        arena_unpack(&j->arena, &orlop__node_swap_request__descriptor, body, len);
    if (!q || q->step < ORLOP__NODE_SWAP_REQUEST__STEP__STAGE ||
        q->step > ORLOP__NODE_SWAP_REQUEST__STEP__VERIFY)
        return err_say(err, -EBADMSG, "malformed request");
    if (swap_is_running(j->part, q->id))
        return err_say(err, -EBUSY, "the previous restore step is still in progress");
    j->arena.budget = SIZE_MAX / 2; /* further allocations are proportional to the request */
    j->fills = core_require_alloc(arena_alloc(&j->arena, (q->n_fills + 1) * sizeof *j->fills));
    int r = 0;
    uint64_t disk_bytes = find_disk_quota(&j->part->core->rec, q->app);
    for (size_t i = 0; r == 0 && i < q->n_fills; i++) {
        r = resolve_restore_target(j, q->fills[i], &j->fills[i], err);
        j->fills[i].disk_bytes = disk_bytes;
    }
    return r;
}

/* A long copy must not occupy the threads that paused apps wait for. */
static bool step_only_renames(const struct swap_job *j) {
    if (j->request->step == ORLOP__NODE_SWAP_REQUEST__STEP__SWAP)
        for (size_t i = 0; i < j->request->n_fills; i++)
            if (may_write_files_in_swap_step(&j->fills[i])) return false;
    return step_modifies_live_data(j->request);
}

void swap_handle_request(struct asnapshots *p, struct bus_stream *s, const uint8_t *body,
                         size_t len) {
    struct swap_job *j = core_require_alloc(mem_zalloc(sizeof *j));
    j->part = p;
    arena_init(&j->arena, ASNAPSHOTS_REQUEST_BUDGET);
    if (read_swap_request(j, body, len, &j->err) < 0) {
        bus_fail(s, j->err.code, "%s", j->err.text);
        free_swap_job(j);
        return;
    }
    list_add_tail(&p->swaps, &j->link);
    pending_call_accept(&j->call, s);
    if (is_verification(j->request))
        core_queue_job(p->core, CORE_QUERIES, j->request->app, run_swap_job, swap_job_done, j);
    else
        core_queue_job(p->core, step_only_renames(j) ? CORE_FROZEN : CORE_SNAPSHOTS,
                       j->request->app, run_swap_job, swap_job_done, j);
}

bool swap_is_running(const struct asnapshots *p, uint64_t id) {
    list_each (it, &p->swaps) {
        const Orlop__NodeSwapRequest *q = list_entry(it, struct swap_job, link)->request;
        if (q->id == id && !is_verification(q)) return true;
    }
    return false;
}

void swaps_cancel(struct asnapshots *p) {
    list_each (it, &p->swaps) list_entry(it, struct swap_job, link)->call.cancelled = true;
}
