// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/stopped_fs.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>

#include "agent/prepare/mounts.h"
#include "agent/prepare/orphans.h"
#include "agent/prepare/prepare_task.h"
#include "proto/base/fd.h"
#include "proto/platform/sys.h"
#include "runtime/container/mount_tree.h"

/* Replaces RUN/private for this thread only, so that the generated files disappear with their mounts. */
static int make_private_dir(const struct paths *p, char ret[static PREPARE_PATH_MAX],
                            struct err *err) {
    char parent[PATHS_FULL_MAX];
    int r = sys_umount2(paths_run(p, "private", parent), MNT_DETACH);
    if (r < 0) return err_set(err, r, "cannot unmount %s", parent);
    r = prepare_mount_private_tmpfs(p, err);
    if (r < 0) return r;
    r = fd_mkdirs(AT_FDCWD, prepare_private_dir(p, "copy", ret), 0700);
    return r < 0 ? err_set(err, r, "cannot create %s", ret) : 0;
}

static int list_images(const Orlop__Service *s, struct strv *ret, struct err *err) {
    int r = strv_add(ret, s->image_digest);
    for (size_t i = 0; r == 0 && i < s->n_mounts; i++)
        if (s->mounts[i]->kind == ORLOP__MOUNT__KIND__IMAGE)
            r = strv_add(ret, s->mounts[i]->image_digest);
    return r < 0 ? err_set(err, r, "cannot list the container's images") : 0;
}

static int add_mounts(struct stopped_fs *fs, const struct image_config *image, struct err *err) {
    char private_dir[PREPARE_PATH_MAX];
    struct prepared *out = fs->out;
    struct mounts m = {.in = &fs->in,
                       .out = out,
                       .image = image,
                       .private_dir = private_dir,
                       .unavailable = fs->unavailable,
                       .reuse_volumes = fs->reuse_volumes};
    int r = make_private_dir(fs->in.paths, private_dir, err);
    if (r == 0) r = list_images(fs->in.task->spec, &out->images, err);
    if (r == 0) r = mounts_add_service(&m, err);
    if (r == 0 && fs->write && !fs->reuse_volumes)
        r = orphans_check_within_quota(fs->in.paths, fs->in.task, err);
    if (r == 0) r = spec_merge_identity(&out->kept, fs->in.task, image, &out->merged, err);
    if (r == 0) r = mounts_add_files(&m, err);
    if (r < 0) return r;
    mounts_sort(out);
    for (size_t i = 0; i < out->n_places; i++) {
        struct prepared_mount *p = &out->places[i];
        p->how.propagation = ""; /* or nested mounts would appear on the host */
        p->how.fills &= !fs->reuse_volumes;
        if (str_eq(p->how.type, "tmpfs")) p->mount->kind = ORLOP__SANDBOX_MOUNT__KIND__TMPFS;
    }
    return 0;
}

int stopped_fs_prepare(struct stopped_fs *fs, struct err *err) {
    int r = mount_tree_isolate_thread(err);
    int root = r < 0 ? r : prepare_open_root(&fs->in, err);
    if (root < 0) return root;
    fs->out->spec.fd_root = (int32_t) fs->out->n_fds;
    fs->out->fds[fs->out->n_fds++] = root;
    if (fs->root_only) return 0;
    struct image_config image = {0};
    r = image_read_config(fs->in.images, fs->in.task->spec->image_digest, &image, err);
    if (r == 0) r = add_mounts(fs, &image, err);
    image_config_fini(&image);
    return r;
}

static bool is_tmpfs(const Orlop__SandboxMount *m) {
    return m->kind == ORLOP__SANDBOX_MOUNT__KIND__TMPFS;
}

/* Such a mount is always a directory; any other mount can be a file. */
static bool is_volume_without_subpath(const Orlop__Service *s, const char *target) {
    for (size_t i = 0; i < s->n_mounts; i++)
        if (str_eq(s->mounts[i]->target, target))
            return s->mounts[i]->kind == ORLOP__MOUNT__KIND__VOLUME && !*s->mounts[i]->subpath;
    return false;
}

static int attach_or_protect_mount(struct stopped_fs *fs, int root, const Orlop__SandboxMount *m,
                                   struct err *err) {
    if (is_tmpfs(m)) return 0;
    int *fd = &fs->out->fds[m->fd];
    if (*fd >= 0 && mount_tree_attach(root, *fd, m->target, m->file, &fs->unavailable[m->fd]) < 0)
        fd_close(fd);
    if (*fd >= 0 || !fs->write) return 0;
    /* Block writes below the unavailable mount, because the next start would hide those files. */
    int r = mount_tree_make_read_only(root, m->target,
                                      is_volume_without_subpath(fs->in.task->spec, m->target), err);
    fs->is_protected[m->fd] = r > 0;
    return r < 0 ? r : 0;
}

/* M is unavailable. A secret or config that the node does not have is not part of the container's data. */
static bool blocks_copy_of_parent_dir(const struct stopped_fs *fs, const Orlop__SandboxMount *m) {
    return !fs->is_protected[m->fd] && fs->unavailable[m->fd].code != -ENODATA;
}

static bool contains(const char *dir, const char *path) {
    size_t n = strlen(dir);
    return str_starts(path, dir) && (!path[n] || path[n] == '/');
}

/* Checks the mounts below the path, and the innermost one that contains it. */
static int check_path_mounts(const struct stopped_fs *fs, int root, struct err *err) {
    char path[PATH_MAX], target[PATH_MAX];
    bool inside = false;
    int r = mount_tree_resolve(root, fs->path, path, err);
    for (size_t i = fs->out->spec.n_mounts; r == 0 && !inside && i > 0; i--) {
        const Orlop__SandboxMount *m = fs->out->spec.mounts[i - 1];
        r = mount_tree_resolve(root, m->target, target, err);
        if (r < 0) break;
        inside = contains(target, path);
        if (is_tmpfs(m) && inside && fs->write)
            r = err_say(err, -EBUSY, "%s is a tmpfs: start the container first", m->target);
        if (is_tmpfs(m) || fs->out->fds[m->fd] >= 0) continue;
        if (inside || (contains(path, target) && blocks_copy_of_parent_dir(fs, m)))
            r = err_say(err, -EBUSY, "the mount at %s is unavailable: %s", m->target,
                        fs->unavailable[m->fd].text);
    }
    return r;
}

int stopped_fs_attach_mounts(struct stopped_fs *fs, struct err *err) {
    char scratch[PATHS_FULL_MAX];
    const Orlop__SandboxSpec *spec = &fs->out->spec;
    int root = fs->out->fds[spec->fd_root];
    int r = mount_tree_begin(root, paths_run(fs->in.paths, "private", scratch), err);
    for (size_t i = 0; r == 0 && i < spec->n_mounts; i++)
        r = attach_or_protect_mount(fs, root, spec->mounts[i], err);
    if (r == 0) r = check_path_mounts(fs, root, err);
    return r < 0 ? r : mount_tree_clone_detached(root, err);
}
