// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/sources.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/prepare/quota.h"
#include "agent/prepare/volume_identity.h"
#include "agent/prepare/volumes.h"
#include "agent/snapshot/bind_check.h"
#include "agent/snapshot/disk_check.h"
#include "proto/base/fd.h"
#include "proto/base/subpath.h"
#include "proto/model/data_mount.h"
#include "proto/model/microvm.h"
#include "proto/model/snapshot_names.h"
#include "proto/platform/sys.h"

static int add_directory(struct snap_sources *s, size_t place, const char *path, const char *only,
                         struct err *err) {
    int fd = open(path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return err_set(err, -errno, "cannot open %s", path);
    s->places[s->n] = place;
    if (snapstore_id_parse(s->request->places[place]->base_tree, &s->bases[s->n]) < 0)
        s->bases[s->n] = (struct snapstore_id){0};
    s->v[s->n++] = (struct snapstore_source){fd, only};
    return 0;
}

/* The record goes into the replicated state, so a large one loses its labels. */
static void read_volume_creation_record(struct arena *a, const char *dir,
                                        ProtobufCBinaryData *ret) {
    const Orlop__VolumeCreateRequest *stored = NULL;
    SCOPED_ARENA(scratch, VOLUMES_MADE_BUDGET);
    if (volumes_made(AT_FDCWD, dir, &scratch, &stored) < 0 || !stored) return;
    Orlop__VolumeCreateRequest m = *stored;
    if (protobuf_c_message_get_packed_size(&m.base) > SNAP_MADE_BYTES) m.n_labels = 0;
    ret->data = core_require_alloc(arena_alloc(a, protobuf_c_message_get_packed_size(&m.base) + 1));
    ret->len = protobuf_c_message_pack(&m.base, ret->data);
}

static bool volume_is_in_host_path(const char *dir) {
    const Orlop__VolumeCreateRequest *made = NULL;
    SCOPED_ARENA(scratch, VOLUMES_MADE_BUDGET);
    if (volumes_made(AT_FDCWD, dir, &scratch, &made) < 0) return true; /* unknown */
    return made && data_mount_bound_path(made->options, made->n_options);
}

static int open_volume(struct snap_sources *s, struct arena *a, const struct paths *paths, size_t i,
                       struct err *err) {
    char dir[SNAPDIR_PATH_MAX], path[SNAPDIR_PATH_MAX + 8];
    Orlop__CapturedTree *result = s->results[i];
    result->elsewhere = snapdir_volume_has_driver_opts(
        snapdir_volume_path(paths, s->request->places[i]->place->volume, dir));
    result->lacks_data = result->elsewhere && volume_is_in_host_path(dir);
    snprintf(path, sizeof path, "%s/disk", dir);
    result->machine = access(path, F_OK) == 0;
    snprintf(path, sizeof path, "%s%s", dir, result->machine ? "" : "/_data");
    if (result->elsewhere || access(path, F_OK) < 0) return 0;
    read_volume_creation_record(a, dir, &result->made);
    return add_directory(s, i, path, result->machine ? "disk" : NULL, err);
}

static int open_source(struct snap_sources *s, struct arena *a, const struct core *core, size_t i,
                       struct err *err) {
    const Orlop__CapturePlace *p = s->request->places[i];
    char buf[SNAPDIR_PATH_MAX];
    int r = snapdir_validate_part(p->place, s->request->app, err);
    if (r < 0 || p->place->kind == ORLOP__SNAP_PLACE__KIND__BIND) return r;
    if (p->place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME)
        return open_volume(s, a, &core->paths, i, err);
    const struct task *t = rec_task(&core->rec, p->task);
    if (!t || !t->st)
        return err_say(err, -EBUSY, "a container of %s is starting: try again", p->place->service);
    s->results[i]->machine = microvm_wanted(t->st->spec->spec);
    const char *root = p->place->kind == ORLOP__SNAP_PLACE__KIND__ROOT ? t->st->spec->root : NULL;
    const char *path =
        p->task_only && !root
            ? snapdir_existing_task_part_path(&core->paths, t, p->place, buf)
            : snapdir_latest_replica_part_path(core, s->request->app, p->place, root, buf);
    return path ? add_directory(s, i, path, NULL, err) : 0;
}

int snap_sources_open(struct snap_sources *s, struct arena *a, const struct core *core,
                      const Orlop__CaptureRequest *q, struct err *err) {
    const size_t n = q->n_places + 1;
    int r = 0;
    *s =
        (struct snap_sources){.request = q,
                              .results = core_require_alloc(arena_alloc(a, n * sizeof *s->results)),
                              .v = core_require_alloc(arena_alloc(a, n * sizeof *s->v)),
                              .bases = core_require_alloc(arena_alloc(a, n * sizeof *s->bases)),
                              .trees = core_require_alloc(arena_alloc(a, n * sizeof *s->trees)),
                              .places = core_require_alloc(arena_alloc(a, n * sizeof *s->places))};
    s->writers = bind_list_writable_mounts(a, core, q->app);
    for (size_t i = 0; r == 0 && i < q->n_places; i++) {
        Orlop__CapturedTree *result = s->results[i] =
            core_require_alloc(arena_alloc(a, sizeof *result));
        orlop__captured_tree__init(result);
        /* Other threads fill these, and cannot use the arena. */
        result->tree = core_require_alloc(arena_alloc(a, SNAPSTORE_HEX_MAX));
        result->file = core_require_alloc(arena_alloc(a, NAME_MAX + 1));
        result->omission = core_require_alloc(arena_alloc(a, BIND_OMISSION_MAX));
        r = open_source(s, a, core, i, err);
    }
    return r;
}

/* ---- bind mounts ---- */

static const char *outermost_bind(const Orlop__CaptureRequest *q, const char *path) {
    for (size_t i = 0; i < q->n_places; i++)
        if (subpath_of(path, q->places[i]->place->path)) path = q->places[i]->place->path;
    return path;
}

/* A capture of OUTER follows no symlinks, and stays on one mount. */
static bool is_included_in_outer_capture(const char *outer, const char *path) {
    auto_fd int dir = open(outer, O_PATH | O_DIRECTORY | O_CLOEXEC);
    auto_fd int fd = dir < 0 ? -errno
                             : sys_openat2(dir, subpath_of(path, outer), O_PATH | O_CLOEXEC, 0,
                                           RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
    return fd >= 0 || fd == -ENOENT;
}

static bool path_exceeds_size(const char *path, const struct stat *st, uint64_t max_bytes) {
    uint64_t bytes = 0, files = 0;
    if (S_ISREG(st->st_mode)) return (uint64_t) st->st_size > max_bytes;
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return dir >= 0 && quota_measure(dir, &bytes, &files) == 0 && bytes > max_bytes;
}

static bool can_hold_data(const struct stat *st) {
    return S_ISDIR(st->st_mode) || S_ISREG(st->st_mode);
}

static bool needs_disk_identity_check(const Orlop__CaptureRequest *q) {
    return q->for_backup || q->scheduled;
}

static int open_bind(struct snap_sources *s, const struct paths *paths, size_t i, struct err *err) {
    const char *path = s->request->places[i]->place->path,
               *outer = outermost_bind(s->request, path);
    Orlop__CapturedTree *result = s->results[i];
    char real[PATH_MAX];
    struct stat st;
    int r = bind_check_not_moved(s->writers, path, err);
    if (r < 0) return r;
    if (!str_eq(outer, path)) {
        result->elsewhere = !is_included_in_outer_capture(outer, path);
        result->lacks_data = result->elsewhere && stat(path, &st) == 0 && can_hold_data(&st);
        return 0;
    }
    if (!realpath(path, real) || stat(real, &st) < 0) {
        if (errno != ENOENT) return err_set(err, -errno, "cannot open %s", path);
        if (s->request->places[i]->place->project_file && str_eq(strrchr(path, '/'), "/.env"))
            return 0; /* the .env file is optional */
        snprintf(str_writable(result->omission), BIND_OMISSION_MAX, "it does not exist");
        /* A backup keeps its previous copy instead. */
        return s->request->scheduled ? bind_check_still_mounted(paths, path, err) : 0;
    }
    result->lacks_data = snapdir_path_contains_state_dir(paths, real);
    result->elsewhere = result->lacks_data || !can_hold_data(&st);
    if (result->elsewhere) return 0;
    if (needs_disk_identity_check(s->request) && !s->request->places[i]->place->project_file)
        r = bind_check_still_mounted(paths, real, err);
    if (r < 0) return r;
    const uint64_t max_bytes = s->request->places[i]->max_bytes;
    if (max_bytes && path_exceeds_size(real, &st, max_bytes)) {
        snprintf(str_writable(result->omission), BIND_OMISSION_MAX,
                 "it is read-only and over %llu MiB; list it in x-orlop.snapshot.binds to save it",
                 (unsigned long long) (max_bytes >> 20));
        return 0;
    }
    if (S_ISDIR(st.st_mode)) {
        r = bind_describe_nested_mounts(s->request, path, real, result, err);
        return r < 0 ? r : add_directory(s, i, real, NULL, err);
    }
    char *name = strrchr(real, '/') + 1;
    snprintf(str_writable(result->file), NAME_MAX + 1, "%s", name);
    *name = 0;
    return add_directory(s, i, real, result->file, err);
}

static int check_source_disks(const struct snap_sources *s, const struct paths *paths,
                              struct err *err) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < s->n; i++) {
        const Orlop__SnapPlace *place = s->request->places[s->places[i]]->place;
        const char *name = *place->path ? place->path : place->volume;
        if (*name && !place->project_file)
            r = disk_check_source_not_replaced(paths, name, &s->v[i], err);
    }
    return r;
}

static int check_volume_identities(const Orlop__CaptureRequest *q, const struct paths *paths,
                                   struct err *err) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < q->n_places; i++)
        if (q->places[i]->place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME)
            r = volume_identity_check(paths, q->places[i]->place->volume, err);
    return r;
}

int snap_sources_open_binds(struct snap_sources *s, const struct paths *paths, struct err *err) {
    int r = check_volume_identities(s->request, paths, err);
    for (size_t i = 0; r == 0 && i < s->request->n_places; i++)
        if (s->request->places[i]->place->kind == ORLOP__SNAP_PLACE__KIND__BIND)
            r = open_bind(s, paths, i, err);
    return r == 0 && needs_disk_identity_check(s->request) ? check_source_disks(s, paths, err) : r;
}

/* ---- results ---- */

void snap_sources_encode_tree(const struct snapstore_tree *tree, Orlop__CapturedTree *ret) {
    snapstore_id_hex(&tree->id, str_writable(ret->tree));
    ret->bytes = tree->bytes;
    ret->new_bytes = tree->new_bytes;
    ret->listing_bytes = tree->listing_bytes;
}

void snap_sources_encode_results(const struct snap_sources *s) {
    for (size_t i = 0; i < s->n; i++)
        snap_sources_encode_tree(&s->trees[i], s->results[s->places[i]]);
}

void snap_sources_close(struct snap_sources *s) {
    while (s->n) fd_close(&s->v[--s->n].folder);
}
