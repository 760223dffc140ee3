// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/dirs.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/prepare/microvm.h"
#include "agent/prepare/orphans.h"
#include "agent/prepare/volumes.h"
#include "proto/base/disk.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "proto/model/tenant.h"
#include "proto/validate/check.h"

struct snapstore snapdir_tenant_store(const struct paths *p, const char *of,
                                      const atomic_bool *cancel,
                                      char buf[static SNAPDIR_PATH_MAX]) {
    const struct tenant_id owner = tenant_of(of);
    snprintf(buf, SNAPDIR_PATH_MAX, "%s/" SNAPDIR_STORES "/%s", p->state,
             *owner.name ? owner.name : SNAPDIR_NO_TENANT);
    return (struct snapstore){.path = buf,
                              .keep_free_bytes = DISK_RESERVE_BYTES,
                              .cancel = cancel,
                              .most_small_chunks = *owner.name ? SNAPDIR_TENANT_SMALL_CHUNKS : 0};
}

int snapdir_validate_part(const Orlop__SnapPlace *place, const char *app, struct err *err) {
    bool ok = place && volumes_name_ok(app);
    if (ok && place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME)
        ok = volumes_name_ok(place->volume) && tenant_same(place->volume, app);
    else if (ok && place->kind == ORLOP__SNAP_PLACE__KIND__BIND)
        ok = !tenant_of(app).set && subpath_is_clean_absolute(place->path);
    else if (ok)
        ok = (place->kind == ORLOP__SNAP_PLACE__KIND__ROOT ||
              place->kind == ORLOP__SNAP_PLACE__KIND__ANONYMOUS ||
              place->kind == ORLOP__SNAP_PLACE__KIND__MEMORY) &&
             check_is_name(place->service, CHECK_NAME_MAX);
    return ok ? 0 : err_say(err, -EINVAL, "invalid or unsupported snapshot part");
}

const char *snapdir_volume_path(const struct paths *p, const char *volume,
                                char buf[static SNAPDIR_PATH_MAX]) {
    snprintf(buf, SNAPDIR_PATH_MAX, "%s/volumes/%s", p->state, volume);
    return buf;
}

static const char *task_subdir_name(const Orlop__SnapPlace *place) {
    if (place->kind == ORLOP__SNAP_PLACE__KIND__MEMORY) return PREPARE_MEMORY;
    return place->kind == ORLOP__SNAP_PLACE__KIND__ROOT ? PREPARE_ROOT : PREPARE_ANONYMOUS;
}

const char *snapdir_swap_staging_path(const struct paths *p, uint64_t id,
                                      const Orlop__SnapPlace *place,
                                      char buf[static SNAPDIR_PATH_MAX]) {
    size_t n = (size_t) snprintf(buf, SNAPDIR_PATH_MAX, "%s/" SNAPDIR_SWAPS "/%016llx", p->state,
                                 (unsigned long long) id);
    if (place && place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME)
        snprintf(buf + n, SNAPDIR_PATH_MAX - n, "/volume-%s", place->volume);
    else if (place && place->kind == ORLOP__SNAP_PLACE__KIND__BIND)
        snprintf(buf + n, SNAPDIR_PATH_MAX - n, "/bind-%016llx",
                 (unsigned long long) str_hash(place->path, strlen(place->path)));
    else if (place)
        snprintf(buf + n, SNAPDIR_PATH_MAX - n, "/%s-%s-%u", task_subdir_name(place),
                 place->service, place->slot);
    return buf;
}

/* STATE/volumes may also be a symbolic link. */
static bool volumes_have_own_mount(const struct paths *p) {
    char path[PATHS_FULL_MAX];
    struct statx state, volumes;
    return statx(AT_FDCWD, p->state, 0, STATX_MNT_ID, &state) == 0 &&
           statx(AT_FDCWD, paths_state(p, "volumes", path), 0, STATX_MNT_ID, &volumes) == 0 &&
           state.stx_mnt_id != volumes.stx_mnt_id;
}

/* Whether the staging directory DIR may have the previous files of FILL. */
static bool swap_may_have_begun(const char *dir, const Orlop__SwapFill *fill) {
    char path[SNAPDIR_PATH_MAX + 8];
    snprintf(path, sizeof path, "%s/%s", dir, *fill->subpath ? "." : "begun");
    return access(path, F_OK) == 0;
}

void snapdir_volume_staging_paths(const struct paths *p, uint64_t id, const Orlop__SwapFill *fill,
                                  char ret[static SNAPDIR_PATH_MAX],
                                  char ret_unused[static SNAPDIR_PATH_MAX]) {
    char with_state[SNAPDIR_PATH_MAX], with_volumes[SNAPDIR_PATH_MAX];
    snapdir_swap_staging_path(p, id, fill->place, with_state);
    snprintf(with_volumes, sizeof with_volumes, "%s/" SNAPDIR_VOLUME_SWAPS "/%016llx/volume-%s",
             p->state, (unsigned long long) id, fill->place->volume);

    /* An undo must find the previous files, even if the layout has changed since. */
    const bool uses_volumes = swap_may_have_begun(with_volumes, fill) ||
                              (volumes_have_own_mount(p) && !swap_may_have_begun(with_state, fill));
    memcpy(ret, uses_volumes ? with_volumes : with_state, SNAPDIR_PATH_MAX);
    memcpy(ret_unused, uses_volumes ? with_state : with_volumes, SNAPDIR_PATH_MAX);
}

static const char *part_path(const struct paths *p, const struct task *t,
                             const Orlop__SnapPlace *place, char buf[static SNAPDIR_PATH_MAX]) {
    char dir[PREPARE_PATH_MAX];
    snprintf(buf, SNAPDIR_PATH_MAX, "%s/%s", prepare_task_dir(p, t->id, dir),
             task_subdir_name(place));
    return buf;
}

const char *snapdir_existing_task_part_path(const struct paths *p, const struct task *t,
                                            const Orlop__SnapPlace *place,
                                            char buf[static SNAPDIR_PATH_MAX]) {
    return access(part_path(p, t, place, buf), F_OK) == 0 ? buf : NULL;
}

bool snapdir_task_matches_replica(const struct task *t, const char *app,
                                  const Orlop__SnapPlace *place) {
    const Orlop__TaskSpec *s = t->st ? t->st->spec : NULL;
    return s && s->slot == place->slot && str_eq(s->service, place->service) && str_eq(s->app, app);
}

const char *snapdir_latest_replica_part_path(const struct core *c, const char *app,
                                             const Orlop__SnapPlace *place, const char *root,
                                             char buf[static SNAPDIR_PATH_MAX]) {
    const struct task *last = NULL;
    if (place->kind == ORLOP__SNAP_PLACE__KIND__MEMORY) return NULL;
    map_each (const struct task, t, &c->rec.tasks) {
        if (!snapdir_task_matches_replica(t, app, place) ||
            (root && !str_eq(t->st->spec->root, root)))
            continue;
        bool later = !last || t->st->spec->assigned_idx > last->st->spec->assigned_idx;
        if (later && access(part_path(&c->paths, t, place, buf), F_OK) == 0) last = t;
    }
    return last ? part_path(&c->paths, last, place, buf) : NULL;
}

bool snapdir_volume_has_driver_opts(const char *dir) {
    const Orlop__VolumeCreateRequest *made = NULL;
    struct arena a;
    arena_init(&a, VOLUMES_MADE_BUDGET);
    bool is = volumes_made(AT_FDCWD, dir, &a, &made) < 0 || (made && made->n_options);
    arena_fini(&a);
    return is;
}

bool snapdir_path_contains_state_dir(const struct paths *p, const char *path) {
    char state[PATH_MAX];
    return subpath_of(realpath(p->state, state) ? state : p->state, path) != NULL;
}

struct swapped {
    const char *part;
    char from[SNAPDIR_PATH_MAX + 8], to[SNAPDIR_PATH_MAX];
};

/* False if T already has this part, or none is staged. */
static bool find_staged_part(const struct paths *p, const struct task *t,
                             Orlop__SnapPlace__Kind kind, struct swapped *ret) {
    Orlop__SnapPlace place = ORLOP__SNAP_PLACE__INIT;
    char swap[SNAPDIR_PATH_MAX];
    place.service = t->st->spec->service;
    place.slot = t->st->spec->slot;
    place.kind = kind;
    ret->part = task_subdir_name(&place);
    snprintf(ret->from, sizeof ret->from, "%s/%s",
             snapdir_swap_staging_path(p, t->st->orders.swap, &place, swap),
             t->st->orders.swap_back ? "old" : "new");
    return access(part_path(p, t, &place, ret->to), F_OK) < 0 && access(ret->from, F_OK) == 0;
}

/* The orphan record uses the staging path, so the files count as leftovers until the task
 * starts. */
static int move_staged_part_to_task(const struct paths *p, const struct task *t,
                                    const struct swapped *s, struct err *err) {
    char dir[PREPARE_PATH_MAX];
    int r = orphans_record_project_owner(p, t->st->spec, s->from, err);
    if (r < 0) return r;
    r = fd_mkdirs(AT_FDCWD, prepare_task_dir(p, t->id, dir), 0700);
    if (r == 0 && rename(s->from, s->to) < 0) r = -errno;
    return r < 0 ? err_set(err, r, "cannot move the restored files into place") : 0;
}

/* Checks the quota against T's current spec: the app may have been updated since staging. */
int snapdir_install_restored_parts(const struct paths *p, const struct task *t, struct err *err) {
    static const Orlop__SnapPlace__Kind kinds[] = {ORLOP__SNAP_PLACE__KIND__ANONYMOUS,
                                                   ORLOP__SNAP_PLACE__KIND__ROOT,
                                                   ORLOP__SNAP_PLACE__KIND__MEMORY};
    struct swapped found[array_len(kinds)];
    size_t n = 0;
    int r = 0;
    for (size_t i = 0; t->st->orders.swap && i < array_len(kinds); i++)
        n += find_staged_part(p, t, kinds[i], &found[n]);
    for (size_t i = 0; r == 0 && i < n; i++)
        r = microvm_check_restored_size(t->st->spec, found[i].part, found[i].from, err);
    for (size_t i = 0; r == 0 && i < n; i++) r = move_staged_part_to_task(p, t, &found[i], err);
    return r;
}
