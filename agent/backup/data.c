// SPDX-License-Identifier: Apache-2.0
/* The steps that move an app's trees between the snapshot store and the repository. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>

#include "agent/backup/step.h"
#include "agent/backup/tags.h"
#include "agent/prepare/volumes.h"
#include "agent/snapshot/dirs.h"
#include "agent/snapshot/mounted_tree.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "runtime/backup/import.h"
#include "runtime/backup/layout.h"
#include "runtime/snapshot/loose.h"

/* Returns NULL and sets s->err if the request's parts are invalid. */
static struct tree_view_part *parse_parts(struct backup_step *s) {
    const Orlop__BackupUpload *u = s->request->upload;
    bool ok = u && u->n_names == u->n_parts && volumes_name_ok(s->request->app);
    struct tree_view_part *parts =
        ok ? arena_alloc(&s->arena, (u->n_parts + 1) * sizeof *parts) : NULL;
    for (size_t i = 0; parts && i < u->n_parts; i++) {
        parts[i].name = u->names[i];
        if (!listing_is_valid_file_name(u->names[i]) ||
            snapstore_id_parse(u->parts[i]->tree, &parts[i].tree) < 0)
            parts = NULL;
    }
    if (!parts) err_say(&s->err, -EINVAL, "invalid list of backup parts");
    return parts;
}

/* Each mount of the view can get another device number. If restic stores that with every file, it uploads all directory
 * listings again. */
static const char *restic_device_id_feature(const struct restic *restic) {
    static const char name[] = "device-id-for-hardlinks";
    return restic_has_feature(restic, name) ? name : NULL;
}

/* Without one of these, restic would read all snapshots of all apps. Returns NULL if out of memory. */
static char *parent_option(const Orlop__BackupParent *parent) {
    if (!parent) return mem_strdup("--force=false");
    return *parent->restic_id ? mem_printf("--parent=%s", parent->restic_id)
                              : mem_strdup("--force");
}

static int upload_snapshot_view(struct backup_step *s, struct tree_view *view) {
    const Orlop__NodeBackupRequest *q = s->request;
    struct view_mount mount;
    auto_free char *tags = backup_tags_format(q->info, q->app);
    auto_free char *parent = parent_option(q->parent);
    if (!tags || !parent) return err_set(&s->err, -ENOMEM, "cannot start restic");
    const struct restic_command command = {.args = RESTIC_ARGS("backup", "--quiet", "--json",
                                                               parent, "--host", q->upload->node,
                                                               "--tag", tags, "--", q->app),
                                           .mount = &mount,
                                           .feature = restic_device_id_feature(&s->restic)};
    int r = view_mount_init(&mount, view, &s->err);
    if (r == 0) r = backup_create_restic_snapshot(s, command);
    view_mount_fini(&mount);
    return r;
}

int backup_step_upload(struct backup_step *s) {
    const Orlop__NodeBackupRequest *q = s->request;
    char path[SNAPDIR_PATH_MAX];
    struct tree_view *view = NULL;
    const struct tree_view_part *parts = parse_parts(s);
    if (!parts) return s->err.code;
    struct snapstore store = snapdir_tenant_store(s->paths, q->app, s->restic.cancel, path);
    store.references = q->app;
    int r = tree_view_new(&store, q->app, parts, q->upload->n_parts, &view, &s->err);
    store.references = NULL; /* the disks of sandboxes are in ordinary snapshots */
    if (r == -ENOENT) r = tree_view_new(&store, q->app, parts, q->upload->n_parts, &view, &s->err);
    if (r == 0) r = upload_snapshot_view(s, view);
    tree_view_free(view);
    return r;
}

/* ---- downloading ---- */

struct download {
    struct backup_step *step;
    struct snapdir store;
    char target[SNAPDIR_PATH_MAX + 2 * SNAPDIR_NAME_MAX]; /* in the store, so that files can move */
    int dir;                                              /* descriptor of `target` */
    struct backup_import *parts;
    size_t n;
    struct strv includes; /* arguments for the next `restic restore` */
};

static int prepare_part_imports(struct download *d, const struct tree_view_part *parts) {
    struct backup_step *s = d->step;
    const Orlop__NodeBackupRequest *q = s->request;
    const enum import_mode mode = q->test_only    ? IMPORT_TEST
                                  : q->single_use ? IMPORT_LOOSE
                                                  : IMPORT_CHUNKS;
    char name[PATH_MAX];
    d->parts = arena_alloc(&s->arena, (d->n + 1) * sizeof *d->parts);
    for (size_t i = 0; d->parts && i < d->n; i++) {
        const char *path = mode == IMPORT_LOOSE && i < q->n_subpaths ? q->subpaths[i] : "";
        if (*path && !subpath_is_clean(path))
            return err_say(&s->err, -EINVAL, "invalid path to restore");
        snprintf(name, sizeof name, "%s/%s", q->app, parts[i].name);
        d->parts[i] = (struct backup_import){d->dir, arena_strdup(&s->arena, name), parts[i].tree,
                                             mode, path};
    }
    return !d->parts || s->arena.exhausted ? err_set(&s->err, -ENOMEM, "cannot start the download")
                                           : 0;
}

/* restic takes a glob pattern. */
static int add_restic_include(struct download *d, const struct backup_import *part,
                              const char *item, const char *path) {
    const char *const components[] = {part->name, item, path};
    struct buf b;
    buf_init(&b, (size_t) 4 * PATH_MAX);
    buf_puts(&b, "--include=");
    for (size_t i = 0; i < array_len(components) && *components[i]; i++) {
        buf_putc(&b, '/');
        for (const char *c = components[i]; *c; c++) {
            if (strchr("\\*?[]", *c)) buf_putc(&b, '\\');
            buf_putc(&b, *c);
        }
    }
    int r = buf_error(&b) ? buf_error(&b) : strv_add(&d->includes, buf_str(&b));
    buf_fini(&b);
    return r < 0 ? err_set(&d->step->err, r, "cannot start the download") : 0;
}

static int restic_restore_included_paths(struct download *d) {
    struct backup_step *s = d->step;
    const char *const head[] = {"restore",    "--quiet",  "--no-lock",
                                "--no-cache", "--target", d->target};
    size_t n = array_len(head);
    if (!d->includes.n) return 0;
    auto_free const char **args = mem_array(n + d->includes.n + 3, sizeof *args);
    if (!args) return err_set(&s->err, -ENOMEM, "cannot start restic");
    memcpy(args, head, sizeof head);
    for (size_t i = 0; i < d->includes.n; i++) args[n++] = d->includes.v[i];
    args[n++] = "--";
    args[n] = s->request->upload->restic_id;
    struct restic restic = s->restic;
    restic.temp_dir = d->target;
    int r = restic_run(&restic, &(struct restic_command){.args = args}, &s->err);
    strv_fini(&d->includes);
    return r;
}

/* Selects the data of part I, and adds its size to *BYTES. */
static int include_part_data(struct download *d, size_t i, uint64_t *bytes) {
    const Orlop__SnapPart *whole = d->step->request->upload->parts[i];
    const struct backup_import *part = &d->parts[i];
    uint64_t size = whole->bytes + whole->listing_bytes;
    bool sparse = false;
    /* A failed restore may have left this tree's loose files. */
    int r = part->mode == IMPORT_LOOSE ? loose_remove(&d->store, &part->tree) : 0;
    if (r < 0) return err_set(&d->step->err, r, "cannot remove an earlier download");
    if (*part->path) r = backup_import_measure(part, &size, &sparse, &d->step->err);
    if (r == 0 && sparse) r = add_restic_include(d, part, LAYOUT_SPARSE, "");
    *bytes += size;
    return r < 0 ? r : add_restic_include(d, part, *part->path ? LAYOUT_DATA : "", part->path);
}

static int download_parts(struct download *d) {
    struct err *err = &d->step->err;
    uint64_t bytes = d->step->request->reserved_bytes;
    int r = 0;
    for (size_t i = 0; r == 0 && i < d->n; i++)
        if (*d->parts[i].path) r = add_restic_include(d, &d->parts[i], LAYOUT_LISTING, "");
    if (r == 0) r = restic_restore_included_paths(d);
    for (size_t i = 0; r == 0 && i < d->n; i++) r = include_part_data(d, i, &bytes);
    if (r == 0) r = snapdir_check_free_space(&d->store, d->dir, bytes, err);
    if (r == 0) r = restic_restore_included_paths(d);
    for (size_t i = 0; r == 0 && i < d->n; i++)
        r = backup_import_tree(&d->store, &d->parts[i], err);
    return r;
}

/* A restore keeps project files that exist, but fails on other files (agent/snapshot/restore_path.c). */
static int check_host_paths_are_empty(struct backup_step *s) {
    const Orlop__BackupUpload *u = s->request->upload;
    for (size_t i = 0; i < u->n_parts; i++) {
        const Orlop__SnapPlace *place = u->parts[i]->place;
        if (place && *place->path && !place->project_file && !mounted_tree_is_empty(place->path))
            return err_say(&s->err, -EEXIST,
                           "host path %.160s has data already: move it away first", place->path);
    }
    return 0;
}

/* Downloads even the trees that the store has, so that a test restore tests the repository. */
int backup_step_download(struct backup_step *s) {
    char path[SNAPDIR_PATH_MAX], name[SNAPDIR_NAME_MAX];
    const struct tree_view_part *parts = parse_parts(s);
    if (!parts) return s->err.code;
    if (s->request->need_empty_binds && check_host_paths_are_empty(s) < 0) return s->err.code;
    const struct snapstore store =
        snapdir_tenant_store(s->paths, s->request->app, s->restic.cancel, path);
    struct download d = {
        .step = s, .store = SNAPDIR_CLOSED, .dir = -1, .n = s->request->upload->n_parts};
    int r = snapdir_open(&d.store, &store, SNAPDIR_WRITE, &s->err);
    if (r == 0) r = d.dir = snapdir_make_work_dir(&d.store, name, &s->err);
    if (r >= 0) {
        snprintf(d.target, sizeof d.target, "%s/work/%s", path, name);
        r = prepare_part_imports(&d, parts);
        if (r == 0) r = download_parts(&d);
        (void) fd_remove_tree(d.store.work, name); /* on failure, garbage collection removes it */
    }
    strv_fini(&d.includes);
    fd_close(&d.dir);
    snapdir_close(&d.store);
    return r;
}
