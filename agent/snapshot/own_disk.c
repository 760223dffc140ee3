// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/own_disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "agent/prepare/volume_identity.h"
#include "agent/prepare/volumes.h"
#include "agent/snapshot/restore_path.h"
#include "proto/base/fd.h"
#include "proto/model/tenant.h"

static bool has_own_disk(const struct restore_dir *f) {
    return f->what->place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME &&
           volumes_has_own_disk(f->present);
}

bool own_disk_is_used(const struct restore_dir *f, const Orlop__NodeSwapRequest *q) {
    const Orlop__SwapFill *what = f->what;
    if (what->place->kind != ORLOP__SNAP_PLACE__KIND__VOLUME) return false;
    if (restore_path_has_host_path(f->dir)) return true;

    const bool replaces_files = !q->only_new && *what->tree;
    /* A host path has neither a size limit nor a micro-VM's disk. */
    const bool is_like_a_host_path =
        !what->limit_bytes && !what->place->machine && !snapdir_volume_has_driver_opts(f->present);
    return q->step == ORLOP__NODE_SWAP_REQUEST__STEP__STAGE && replaces_files && has_own_disk(f) &&
           is_like_a_host_path;
}

int own_disk_check_none(const struct restore_dir *f, struct err *err) {
    if (!has_own_disk(f)) return 0;
    return err_say(
        err, -EXDEV,
        "cannot replace volume %.64s, because a disk is mounted on it: mount the disk on "
        "the directory of all volumes instead, or fetch the files from an `orlop clone`",
        tenant_bare(f->what->place->volume));
}

struct host_path_restore {
    struct restore_dir restore;
    Orlop__SwapFill fill;
    Orlop__SnapPlace place;
    char path[SNAPDIR_PATH_MAX + 8];
};

static const struct restore_dir *as_host_path(const struct restore_dir *f,
                                              struct host_path_restore *h) {
    snprintf(h->path, sizeof h->path, "%s/_data", f->present);
    orlop__snap_place__init(&h->place);
    h->place.kind = ORLOP__SNAP_PLACE__KIND__BIND;
    h->place.path = h->path;

    h->fill = *f->what;
    h->fill.place = &h->place;
    h->fill.overwrite = true;
    h->restore = *f;
    h->restore.what = &h->fill;
    return &h->restore;
}

int own_disk_stage(const struct restore_dir *f, const struct snapstore *store, struct err *err) {
    struct host_path_restore h;
    return restore_path_stage(as_host_path(f, &h), store, err);
}

/* Returns the staging directory, which keeps the volume's previous identity for an undo. */
static int begin_hold(const struct restore_dir *f, struct volume_hold *hold, struct err *err) {
    auto_fd int dir = open(f->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int r = dir < 0 ? -errno : volume_hold_begin(hold, f->paths, f->what->place->volume);
    return r < 0 ? err_set(err, r, "cannot use %s", f->dir) : steal_fd(&dir);
}

int own_disk_swap(const struct restore_dir *f, const struct snapstore *store, struct err *err) {
    struct host_path_restore h;
    struct volume_hold hold;
    auto_fd int dir = begin_hold(f, &hold, err);
    if (dir < 0) return dir;

    int r = volume_hold_set_record_aside(&hold, dir);
    r = r < 0 ? err_set(err, r, "cannot write to %s", f->dir)
              : restore_path_swap(as_host_path(f, &h), store, err);
    volume_hold_end(&hold);
    return r;
}

int own_disk_undo(const struct restore_dir *f, struct err *err) {
    struct host_path_restore h;
    struct volume_hold hold;
    auto_fd int dir = begin_hold(f, &hold, err);
    if (dir < 0) return dir;

    int r = restore_path_undo(as_host_path(f, &h), err);
    if (r == 0 && (r = volume_hold_restore_record(&hold, dir)) < 0)
        err_set(err, r, "cannot restore the identity of a volume from %s", f->dir);
    volume_hold_end(&hold);
    return r;
}
