// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/prepare/checkout.h"
#include "agent/prepare/dirs.h"
#include "agent/prepare/etc.h"
#include "agent/prepare/microvm.h"
#include "agent/prepare/orphans.h"
#include "agent/prepare/quota.h"
#include "agent/prepare/userns.h"
#include "agent/prepare/volume_identity.h"
#include "agent/prepare/volumes.h"
#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/model/docker_socket.h"
#include "proto/model/tenant.h"
#include "proto/model/value.h"
#include "proto/platform/sys.h"
#include "proto/validate/check.h"
#include "runtime/container/prepare.h"
#include "runtime/linux/user.h"
#include "runtime/linux/userns.h"

enum { FILE_TEXT_MAX = 1 << 20, FILE_MODE = 0444, TMPFS_MODE = 01777 };

static bool has_target(const struct mounts *m, const char *target) {
    const Orlop__SandboxSpec *s = &m->out->spec;
    for (size_t i = 0; i < s->n_mounts; i++)
        if (str_eq(s->mounts[i]->target, target)) return true;
    return m->vm && microvm_has_mount_target(m->vm, target);
}

static Orlop__SandboxMount *add(struct prepared *out, const char *target, struct err *err) {
    if (out->spec.n_mounts == LIMIT_MOUNTS) {
        err_say(err, -E2BIG, "more than %d mounts", LIMIT_MOUNTS);
        return NULL;
    }
    Orlop__SandboxMount *m = arena_alloc(&out->arena, sizeof *m);
    char *copy = arena_strdup(&out->arena, target);
    if (!m || !copy) {
        err_set(err, -ENOMEM, "cannot mount %s", target);
        return NULL;
    }
    orlop__sandbox_mount__init(m);
    m->target = copy;
    out->spec.mounts[out->spec.n_mounts++] = m;
    return m;
}

/* TAKES FD, also when it fails. */
static int add_detached(struct mounts *m, int fd, bool file, const char *target, struct err *err) {
    Orlop__SandboxMount *mount = add(m->out, target, err);
    if (!mount) {
        fd_close(&fd);
        return err && err->code ? err->code : -ENOMEM;
    }
    mount->kind = ORLOP__SANDBOX_MOUNT__KIND__DETACHED;
    mount->fd = (int32_t) m->out->n_fds;
    mount->file = file;
    m->out->fds[m->out->n_fds++] = fd;
    return 0;
}

/* Takes the result R of adding a mount. For a stopped container, a failure is only recorded. */
static int defer_failure(struct mounts *m, int r, const char *target, struct err *err) {
    if (r >= 0 || !m->unavailable) return r;
    m->unavailable[m->out->n_fds] = *err;
    return add_detached(m, -1, false, target, err);
}

/* A detached clone of HOW's source for TARGET. */
static int add_bind(struct mounts *m, const struct prepare_bind *how, const char *target,
                    struct err *err) {
    bool file = false;
    int fd = prepare_bind_as(how, &file, err);
    return fd < 0 ? fd : add_detached(m, fd, file, target, err);
}

/* The same for files on disk, whose owners must not depend on a user namespace. */
static int add_mapped(struct mounts *m, const struct prepare_bind *how, const char *target,
                      struct err *err) {
    int r = add_bind(m, how, target, err);
    if (r == 0) m->out->spec.mounts[m->out->spec.n_mounts - 1]->map_ids = true;
    return r;
}

/* ---- volumes ---- */

static const Orlop__Volume *volume_of(const Orlop__TaskSpec *task, const char *key) {
    for (size_t i = 0; i < task->n_volumes; i++)
        if (str_eq(task->volumes[i]->key, key)) return task->volumes[i];
    return NULL;
}

enum { ANONYMOUS_MAX = PREPARE_PATH_MAX + 8 };

static void anonymous_volumes(const struct paths *p, const char *task,
                              char ret[static ANONYMOUS_MAX]) {
    char dir[PREPARE_PATH_MAX];
    snprintf(ret, ANONYMOUS_MAX, "%s/" PREPARE_ANONYMOUS, prepare_task_dir(p, task, dir));
}

static void anonymous_path(const struct paths *p, const char *task, const char *target,
                           char ret[static VOLUMES_PATH_MAX]) {
    anonymous_volume_dir(p, task, target, ret, VOLUMES_PATH_MAX);
}

bool mounts_find_anonymous(const struct paths *p, const char *task, const char *target,
                           char ret[static VOLUMES_PATH_MAX]) {
    char data[VOLUMES_PATH_MAX + 8];
    anonymous_path(p, task, target, ret);
    snprintf(data, sizeof data, "%s/_data", ret);
    return access(data, F_OK) == 0;
}

static const char *borrowed(const struct mounts *m, const Orlop__Mount *mount) {
    const Orlop__Service *s = m->in->task->spec;
    for (size_t i = 0; m->in->borrowed && i < s->n_mounts; i++)
        if (s->mounts[i] == mount) return m->in->borrowed[i];
    return NULL;
}

/* A tenant's quota counts what its task's root may hold, and no volume that nobody has named. */
static int share_root(const struct mounts *m, const char *volumes, struct err *err) {
    const Orlop__TaskSpec *task = m->in->task;
    char dir[PREPARE_PATH_MAX], upper[PREPARE_PATH_MAX + 16];
    if (!m->in->owner.set || !task->spec->resources || !task->spec->resources->root_bytes) return 0;
    snprintf(upper, sizeof upper, "%s/" PREPARE_ROOT,
             prepare_task_dir(m->in->paths, task->task, dir));
    return quota_join(m->in->paths, volumes, upper, task->spec->resources->root_bytes, err);
}

/* The folder of an anonymous volume: by its place in its task, so that a restart finds it again. */
static int anonymous_dir(struct mounts *m, const char *target, char dir[static VOLUMES_PATH_MAX],
                         struct err *err) {
    char parent[ANONYMOUS_MAX];
    anonymous_volumes(m->in->paths, m->in->task->task, parent);
    int r = fd_mkdirs(AT_FDCWD, parent, 0700);
    if (r < 0) return err_set(err, r, "cannot create %s", parent);
    anonymous_path(m->in->paths, m->in->task->task, target, dir);
    return m->vm ? microvm_check_anonymous_quota(m->vm, parent, dir, err)
                 : share_root(m, parent, err);
}

static int named_dir(struct mounts *m, const Orlop__Mount *mount, char dir[static VOLUMES_PATH_MAX],
                     struct err *err) {
    char full[PATHS_FULL_MAX];
    const Orlop__Volume *v = volume_of(m->in->task, mount->source);
    if (!v || !volumes_name_ok(v->name))
        return err_say(err, -EINVAL, "volume '%s' is not defined", mount->source);
    const char *volumes = paths_state(m->in->paths, "volumes", full);
    int r = volumes_make_home(volumes);
    if (r < 0) return err_set(err, r, "cannot create %s", volumes);
    snprintf(dir, VOLUMES_PATH_MAX, "%s/%s", volumes, v->name);
    r = volume_identity_check(m->in->paths, v->name, err);
    if (r < 0 || !v->external) return r;
    char data[VOLUMES_PATH_MAX + 8];
    snprintf(data, sizeof data, "%s/_data", dir);
    return access(data, F_OK) == 0
               ? 0
               : err_say(err, -ENOENT,
                         "volume \"%s\" not found; create it with `orlop volume create %s`",
                         v->name, v->name);
}

static const char *option(const Orlop__Volume *v, const char *key) {
    for (size_t i = 0; v && i < v->n_options; i++)
        if (str_eq(v->options[i]->key, key)) return v->options[i]->value;
    return "";
}

/* HOW with strings of its own. VOLUME: NULL for a folder of the node. */
static int add_place(struct mounts *m, const char *name, const char *volume,
                     const struct mount_how *how, struct err *err) {
    struct arena *a = &m->out->arena;
    int r = add_detached(m, -1, false, how->target, err);
    if (r < 0) return r;
    struct prepared_mount *p = &m->out->places[m->out->n_places++];
    *p = (struct prepared_mount){.name = arena_strdup(a, name),
                                 .volume = volume ? arena_strdup(a, volume) : NULL,
                                 .how = *how,
                                 .mount = m->out->spec.mounts[m->out->spec.n_mounts - 1]};
    p->mount->map_ids = true;
    const char **const words[] = {&p->how.type,        &p->how.source,      &p->how.options,
                                  &p->how.subpath,     &p->how.propagation, &p->how.target,
                                  &p->how.disk_records};
    bool all = p->name && (p->volume || !volume);
    for (size_t i = 0; i < array_len(words); i++)
        all = (*words[i] = arena_strdup(a, *words[i] ? *words[i] : "")) && all;
    return all ? 0 : err_set(err, -ENOMEM, "cannot mount %s", how->target);
}

/* `driver_opts`: a folder of the node, or a file system that is mounted for each task. */
static int add_elsewhere(struct mounts *m, const Orlop__Mount *mount, const Orlop__Volume *v,
                         struct err *err) {
    const char *type = option(v, "type"), *o = option(v, "o");
    bool folder = !*type || str_eq(type, "none");
    const struct mount_how how = {.type = folder ? "" : type,
                                  .source = option(v, "device"),
                                  .options = o,
                                  .subpath = folder ? mount->subpath : "",
                                  .target = mount->target,
                                  .volume = folder,
                                  .fills = folder && !mount->nocopy,
                                  .recursive = folder && value_has_word(o, "rbind"),
                                  .read_only =
                                      mount->read_only || (folder && value_has_word(o, "ro"))};
    return add_place(m, v->name, mount->source, &how, err);
}

/* A volume made by hand may lie elsewhere as well. 1: it does not. */
static int add_made(struct mounts *m, const Orlop__Mount *mount, const Orlop__Volume *v,
                    const char *dir, struct err *err) {
    struct arena a;
    arena_init(&a, VOLUMES_MADE_BUDGET);
    const Orlop__VolumeCreateRequest *made;
    int r = volumes_made(AT_FDCWD, dir, &a, &made);
    if (r < 0) {
        err_set(err, r, "cannot read the options of volume %s", v->name);
    } else if (!made || !made->n_options) {
        r = 1;
    } else {
        Orlop__Volume with = *v;
        with.options = made->options;
        with.n_options = made->n_options;
        r = add_elsewhere(m, mount, &with, err);
    }
    arena_fini(&a);
    return r;
}

/* Each level gets the owner and mode of the one above. Docker fails instead, so that a new volume cannot have a subpath. */
static void create_subpath(const char *data, const char *subpath) {
    auto_free char *names = mem_strdup(subpath);
    auto_fd int directory = open(data, O_PATH | O_DIRECTORY | O_CLOEXEC);
    for (char *rest = names, *name; directory >= 0 && (name = strsep(&rest, "/")) != NULL;) {
        auto_fd int parent = steal_fd(&directory);
        struct stat st;
        const bool is_new = fstat(parent, &st) == 0 && mkdirat(parent, name, 0700) == 0;
        directory = sys_openat2(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0,
                                RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
        /* The mount reports any failure. */
        if (is_new && fchown(directory, st.st_uid, st.st_gid) == 0)
            (void) fchmod(directory, st.st_mode & 07777);
    }
}

static int add_data(struct mounts *m, const Orlop__Mount *mount, const char *dir, struct err *err) {
    char source[VOLUMES_PATH_MAX + 8];
    snprintf(source, sizeof source, "%s/_data", dir);
    int r = str_empty(mount->source)
                ? 0
                : orphans_record_project_owner(m->in->paths, m->in->task, source, err);
    if (r == 0 && mount->of_checkout && !m->unavailable)
        r = checkout_update_volume(m, mount, dir, err);
    if (r < 0) return r;
    if (*mount->subpath && !mount->read_only && !m->unavailable)
        create_subpath(source, mount->subpath);
    const struct prepare_bind how = {
        .source = source, .subpath = mount->subpath, .read_only = mount->read_only};
    return add_mapped(m, &how, mount->target, err);
}

/* The volume DIR has its limit from another service or app. A micro-VM's folder has none, nor has one of before the
 * quota. What is made by hand is an administrator's gift; not so a borrowed one, whose whole folder a snapshot may have brought. */
static int admit_foreign(const struct mounts *m, const Orlop__Mount *mount, const char *dir,
                         struct err *err) {
    const Orlop__TaskSpec *task = m->in->task;
    const Orlop__Resources *r = task->spec->resources;
    char data[VOLUMES_PATH_MAX + 8];
    snprintf(data, sizeof data, "%s/_data", dir);
    bool has_quota = m->in->owner.set && task->disk_bytes && r && r->root_bytes;
    bool is_gift = !borrowed(m, mount) && volumes_is_made(dir, ".");
    if (!has_quota || quota_is_limited(data) || is_gift) return 0;
    return err_say(
        err, -EAGAIN,
        "the volume at %.100s has no disk quota yet: start the container that owns it first",
        mount->target);
}

static int reuse_anonymous(struct mounts *m, const Orlop__Mount *mount, struct err *err) {
    char dir[VOLUMES_PATH_MAX];
    if (!mounts_find_anonymous(m->in->paths, m->in->task->task, mount->target, dir))
        return err_say(err, -ENOENT,
                       "the anonymous volume was removed or passed to a newer container");
    return add_data(m, mount, dir, err);
}

/* Returns 1 if the volume is to be created. A tenant's is not: the scheduler charges it to the quota at a start. */
static int reuse_named(struct mounts *m, const Orlop__Mount *mount, const char *dir,
                       struct err *err) {
    bool exists = access(dir, F_OK) == 0;
    if (!exists && m->in->owner.set)
        return err_say(err, -ENOENT, "start the container once to create volume %s", mount->source);
    if (!exists) return 1;
    int root = m->reuse_volumes || mount->nocopy ? -1 : m->out->fds[m->out->spec.fd_root];
    int r = admit_foreign(m, mount, dir, err);
    if (r == 0) r = volumes_make(dir, m->in->task->app, root, mount->target, err);
    return r < 0 ? r : add_data(m, mount, dir, err);
}

static int add_volume(struct mounts *m, const Orlop__Mount *mount, struct err *err) {
    const Orlop__Volume *v = volume_of(m->in->task, mount->source);
    if (v && v->n_options) return add_elsewhere(m, mount, v, err);
    const char *other = borrowed(m, mount);
    if (other) {
        int r = admit_foreign(m, mount, other, err);
        return r < 0 ? r : add_data(m, mount, other, err);
    }
    char dir[VOLUMES_PATH_MAX];
    bool anonymous = str_empty(mount->source);
    if (m->unavailable && *mount->of_service)
        return err_say(err, -ENOENT, "service %s has not created its volume", mount->of_service);
    if (anonymous && m->reuse_volumes) return reuse_anonymous(m, mount, err);
    int r = anonymous ? anonymous_dir(m, mount->target, dir, err) : named_dir(m, mount, dir, err);
    if (r < 0) return r;
    if (m->vm) return microvm_add_volume(m->vm, dir, mount, err);
    if (!anonymous && (r = add_made(m, mount, v, dir, err)) <= 0) return r;
    if (!anonymous && m->unavailable && (r = reuse_named(m, mount, dir, err)) <= 0) return r;
    if (!anonymous && v->external && (r = admit_foreign(m, mount, dir, err)) < 0) return r;
    int root = mount->nocopy ? -1 : m->out->fds[m->out->spec.fd_root];
    r = anonymous || v->external
            ? volumes_make(dir, anonymous ? "" : m->in->task->app, root, mount->target, err)
            : volumes_make_limited(m->in->paths, dir, m->in->task->app, root, mount->target,
                                   v->size_bytes, err);
    if (r >= 0 && !anonymous && !v->external) volumes_save_labels(dir, v);
    if (r >= 0 && !anonymous) r = volume_identity_check(m->in->paths, v->name, err);
    return r < 0 ? r : add_data(m, mount, dir, err);
}

/* ---- images, binds, tmpfs ---- */

/* Its layers are attached for a moment where those of the root were. */
static int add_image(struct mounts *m, const Orlop__Mount *mount, struct err *err) {
    char task[PREPARE_PATH_MAX], scratch[PREPARE_PATH_MAX + sizeof "/scratch"];
    struct strv layers = {0};
    bool file = false;
    prepare_task_dir(m->in->paths, m->in->task->task, task);
    snprintf(scratch, sizeof scratch, "%s/scratch", task);
    const char *digest = m->out->images.v[++m->n_images];
    if (mount->of_checkout) return 0; /* its volume is updated from it */
    int r = image_layers(m->in->images, digest, &layers, err);
    const struct prepare_layers how = {.layers = (const char *const *) layers.v,
                                       .n_layers = layers.n,
                                       .scratch = scratch,
                                       .subpath = m->vm ? NULL : mount->subpath};
    if (r == 0) r = userns_mount_layers(m->out, how, &file, err);
    strv_fini(&layers);
    if (r < 0) return err_wrap(err, r, "image %s", mount->source);
    if (m->vm) {
        auto_fd int root = r;
        return microvm_add_image(m->vm, digest, root, mount, err);
    }
    return add_detached(m, r, file, mount->target, err);
}

/* An engine's socket is the node's own, and left out where there is none. */
static bool is_missing(const Orlop__Mount *mount) {
    struct stat st;
    return mount->is_socket && (stat(mount->source, &st) < 0 || !S_ISSOCK(st.st_mode));
}

/* Where /var/run leads to /run, a second link would be mounted on what the first leads to. */
static bool has_twin(const struct mounts *m, const char *target) {
    const Orlop__SandboxSpec *s = &m->out->spec;
    auto_fd int run = sys_open_in_root(m->out->fds[s->fd_root], "/var/run", O_PATH | O_NOFOLLOW, 0);
    struct stat st;
    bool same = run >= 0 && fstat(run, &st) == 0 && S_ISLNK(st.st_mode);
    for (size_t i = 0; same && i < s->n_mounts; i++)
        if (str_eq(docker_socket_normalize_var_run(s->mounts[i]->target),
                   docker_socket_normalize_var_run(target)))
            return true;
    return false;
}

static int add_socket_folder(struct mounts *m, const char *link, struct err *err) {
    char dir[PREPARE_PATH_MAX + 16];
    snprintf(dir, sizeof dir, "%s/" PREPARE_SOCKET_DIR, m->private_dir);
    if (mkdir(dir, 0755) < 0 || symlink(PREPARE_SOCKET_TARGET "/" PREPARE_SOCKET, link) < 0)
        return err_set(err, -errno, "cannot create %s", dir);
    return add_bind(m, &(struct prepare_bind){.source = dir, .read_only = true},
                    PREPARE_SOCKET_TARGET, err);
}

/* A socket that is mounted is dead for good with who listens. So its folder is, in which each agent makes it anew
 * (agent/host/docker_sockets.h), and where the service wants the socket, a symbolic link. */
static int add_docker_socket(struct mounts *m, const char *target, struct err *err) {
    char link[PREPARE_PATH_MAX + 16];
    snprintf(link, sizeof link, "%s/link", m->private_dir);
    int r = has_target(m, PREPARE_SOCKET_TARGET) ? 0 : add_socket_folder(m, link, err);
    if (r < 0 || has_twin(m, target)) return r;
    int fd =
        sys_open_tree(AT_FDCWD, link, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_SYMLINK_NOFOLLOW);
    if (fd < 0) return err_set(err, fd, "cannot mount %s", target);
    r = add_detached(m, fd, true, target, err);
    if (r < 0) return r;
    struct mount_attr how = {.attr_set = MOUNT_ATTR_RDONLY, .propagation = MS_PRIVATE};
    r = sys_mount_setattr(fd, "", AT_EMPTY_PATH, &how);
    return r < 0 ? err_set(err, r, "cannot mount %s", target) : 0;
}

static int add_host_path(struct mounts *m, const Orlop__Mount *mount, struct err *err) {
    const struct strv expected = {.v = m->in->task->expected_paths,
                                  .n = m->in->task->n_expected_paths};
    if (m->vm) return microvm_add_bind(m->vm, mount, err);
    if (docker_socket_is(m->in->task->spec, mount)) return add_docker_socket(m, mount->target, err);
    if (*mount->source != '/')
        return err_say(err, -EINVAL, "bind mount: '%s' is not an absolute path", mount->source);
    if (is_missing(mount)) return 0;
    char records[PATHS_FULL_MAX];
    const struct mount_how how = {
        .source = mount->source,
        .disk_records = mount->read_only ? NULL : paths_state(m->in->paths, "host-paths", records),
        .propagation = mount->propagation,
        .target = mount->target,
        .creates = mount->create_host_path,
        .needs_files = !m->in->has_run && strv_has(&expected, mount->source),
        .recursive = !str_eq(mount->recursive, "disabled"),
        .writable_below = str_eq(mount->recursive, "writable"),
        .read_only = mount->read_only};
    return add_place(m, mount->source, NULL, &how, err);
}

static int add_tmpfs(struct mounts *m, const Orlop__Mount *mount, struct err *err) {
    Orlop__SandboxMount *t = add(m->out, mount->target, err);
    if (!t) return err && err->code ? err->code : -ENOMEM;
    t->kind = ORLOP__SANDBOX_MOUNT__KIND__TMPFS;
    t->size_bytes = mount->tmpfs_size_bytes;
    t->mode = mount->tmpfs_mode ? mount->tmpfs_mode : TMPFS_MODE;
    t->uid = mount->tmpfs_uid;
    t->gid = mount->tmpfs_gid;
    t->read_only = mount->read_only;
    t->noexec = mount->tmpfs_noexec;
    return 0;
}

static int add_mount(struct mounts *m, const Orlop__Mount *mount, struct err *err) {
    if (*mount->target != '/')
        return err_say(err, -EINVAL, "mount target '%s' is not an absolute path", mount->target);
    switch (mount->kind) {
    case ORLOP__MOUNT__KIND__VOLUME:
        return add_volume(m, mount, err);
    case ORLOP__MOUNT__KIND__BIND:
        return add_host_path(m, mount, err);
    case ORLOP__MOUNT__KIND__TMPFS:
        return add_tmpfs(m, mount, err);
    case ORLOP__MOUNT__KIND__IMAGE:
        return add_image(m, mount, err);
    case ORLOP__MOUNT__KIND__KIND_UNSET:
    case _ORLOP__MOUNT__KIND_IS_INT_SIZE:
        break;
    }
    return err_say(err, -EINVAL, "the mount at %s has an unknown type", mount->target);
}

/* VOLUME of the image: an anonymous volume where the service mounts nothing. */
static int add_image_volume(struct mounts *m, const char *target, struct err *err) {
    if (*target != '/' || has_target(m, target)) return 0;
    Orlop__Mount mount = ORLOP__MOUNT__INIT;
    auto_free char *copy = mem_strdup(target);
    if (!copy) return err_set(err, -ENOMEM, "volume %s of the image", target);
    mount.kind = ORLOP__MOUNT__KIND__VOLUME;
    mount.target = copy;
    return defer_failure(m, add_volume(m, &mount, err), target, err);
}

int mounts_add_service(struct mounts *m, struct err *err) {
    const Orlop__Service *s = m->in->task->spec;
    int r = 0;
    for (size_t i = 0; r == 0 && i < s->n_mounts; i++)
        r = defer_failure(m, add_mount(m, s->mounts[i], err), s->mounts[i]->target, err);
    if (m->vm) m->vm->image_volumes = m->image->volumes.n;
    for (size_t i = 0; r == 0 && i < m->image->volumes.n; i++)
        r = add_image_volume(m, m->image->volumes.v[i], err);
    return r;
}

int mounts_add_cdi(struct mounts *m, const struct cdi_edits *e, struct err *err) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < e->n_mounts; i++) {
        const struct cdi_mount *d = &e->mounts[i];
        const struct prepare_bind how = {.source = d->source,
                                         .recursive = d->recursive,
                                         .read_only = d->read_only,
                                         .attributes = d->attributes};
        r = add_bind(m, &how, d->target, err);
    }
    return r < 0 ? err_wrap(err, r, "devices") : 0;
}

/* ---- files of ours ---- */

struct file {
    const void *data;
    size_t len;
    uint32_t uid, gid, mode;
};

static int add_guest_file(struct mounts *m, const char *target, const struct file *f,
                          struct err *err) {
    Orlop__GuestFile g = ORLOP__GUEST_FILE__INIT;
    auto_free char *own = mem_strdup(target);
    auto_free uint8_t *data = mem_dup(f->data, f->len);
    if (!own || !data) return err_set(err, -ENOMEM, "cannot add file %s to the micro-VM", target);
    g.target = own;
    g.content = (ProtobufCBinaryData){f->len, data};
    g.uid = f->uid;
    g.gid = f->gid;
    g.mode = f->mode & 0777;
    return microvm_add_file(m->vm, &g, err);
}

static int add_file(struct mounts *m, const char *target, const struct file *f, struct err *err) {
    if (has_target(m, target)) return 0;
    if (m->vm) return add_guest_file(m, target, f, err);
    int r = tmpfs_quota_reserve(&m->room, f->len, err);
    if (r < 0) return r;
    char path[PREPARE_PATH_MAX + 16];
    snprintf(path, sizeof path, "%s/%u", m->private_dir, m->next_file++);
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0) return err_set(err, -errno, "cannot create a file for %s", target);
    r = fd_write_all(fd, f->data, f->len);
    if (r < 0) return err_set(err, r, "cannot write the file for %s", target);
    uint32_t first = (uint32_t) m->out->spec.id_map_first; /* before 6.3, tmpfs has no id-mapping */
    if (fchown(fd, userns_to_host(first, f->uid), userns_to_host(first, f->gid)) < 0 ||
        fchmod(fd, f->mode & 0777) < 0)
        return err_set(err, -errno, "cannot set the owner of %s", target);
    r = add_bind(m, &(struct prepare_bind){.source = path, .read_only = true}, target, err);
    if (r < 0 || !(f->mode & 0111)) return r;
    const struct mount_attr exec = {.attr_clr = MOUNT_ATTR_NOEXEC}; /* inherited from the tmpfs */
    r = sys_mount_setattr(m->out->fds[m->out->n_fds - 1], "", AT_EMPTY_PATH, &exec);
    return r < 0 ? err_set(err, r, "cannot make %s executable", target) : 0;
}

static int add_content(struct mounts *m, const char *target, const struct file *f,
                       struct err *err) {
    const char *app = m->in->task->app;
    m->content_bytes += f->len;
    int r = check_task_secrets_configs_size(m->in->owner.set ? app : "", m->content_bytes, err);
    return r < 0 ? r : add_file(m, target, f, err);
}

/* F, but for its bytes: those that C's template becomes. */
static int add_template(struct mounts *m, const char *target, const Orlop__Content *c,
                        struct file *f, struct err *err) {
    struct buf b;
    buf_init(&b, CHECK_CONTENT_BYTES);
    int r = spec_content(m->in->task, &m->out->merged, c, &b, err);
    if (r < 0) err_wrap(err, r, "%s", c->name);
    f->data = b.data;
    f->len = b.len;
    if (r == 0) r = add_content(m, target, f, err);
    buf_fini(&b);
    return r;
}

/* Who owns what U puts there. */
static int set_owner(const struct mounts *m, const Orlop__ContentUse *u, struct file *f,
                     struct err *err) {
    struct user_identity who;
    f->uid = u->uid;
    f->gid = u->gid;
    if (!u->of_user) return 0;
    int r = user_lookup_outside(m->out->fds[m->out->spec.fd_root], m->out->merged.user, &who, err);
    if (r < 0) return err_wrap(err, r, "cannot look up the owner of %s", u->target);
    f->uid = who.uid;
    f->gid = who.gid;
    return 0;
}

/* C is NULL if the task has no such content. */
static int add_use(struct mounts *m, const Orlop__ContentUse *u, const Orlop__Content *c,
                   struct err *err) {
    if (!c && m->unavailable)
        return err_say(err, -ENODATA, "secrets and configs are added when the container starts");
    if (!c || !str_eq(c->name, u->source) || *u->target != '/')
        return err_say(err, -EINVAL, "secret or config '%s' is not defined", u->source);
    struct file f = {
        .data = c->data.data, .len = c->data.len, .mode = u->mode ? u->mode : FILE_MODE};
    int r = set_owner(m, u, &f, err);
    if (r < 0) return r;
    return c->is_template ? add_template(m, u->target, c, &f, err)
                          : add_content(m, u->target, &f, err);
}

/* FIRST: of the task's contents, that of the first use; a secret and a config may have one name. */
static int add_contents(struct mounts *m, Orlop__ContentUse *const *uses, size_t n, size_t first,
                        struct err *err) {
    const Orlop__TaskSpec *task = m->in->task;
    int r = 0;
    for (size_t i = 0; r == 0 && i < n; i++) {
        const Orlop__Content *c = first + i < task->n_contents ? task->contents[first + i] : NULL;
        r = defer_failure(m, add_use(m, uses[i], c, err), uses[i]->target, err);
    }
    return r;
}

/* Who may fill the disk by its root may do so by a file of /etc, too. Nobody may fill the tmpfs of all. */
static bool may_write_etc(const struct mounts *m) {
    const Orlop__Service *s = m->in->task->spec;
    return !m->vm && !s->read_only && !m->in->owner.set &&
           !(s->resources && s->resources->root_bytes);
}

/* Anew for each attempt. */
static int write_on_disk(const char *path, const struct buf *b) {
    if (unlink(path) < 0 && errno != ENOENT) return -errno;
    auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    return fd < 0 || fchmod(fd, 0644) < 0 ? -errno : fd_write_all(fd, b->data, b->len);
}

/* On a full disk it is read-only, as for the others. A stopped container keeps the file of its last run. */
static int add_text(struct mounts *m, const char *target, const struct buf *b, struct err *err) {
    char path[PREPARE_PATH_MAX + 16];
    const struct prepare_bind writable = {
        .source = prepare_etc_file_path(m->in->paths, m->in->task->task, target, path),
        .attributes = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NOEXEC};
    if (buf_error(b) < 0) return err_set(err, buf_error(b), "cannot generate %s", target);
    if (may_write_etc(m) && !has_target(m, target) &&
        (m->unavailable ? access(path, F_OK) : write_on_disk(path, b)) == 0)
        return add_mapped(m, &writable, target, err);
    struct file f = {b->data, b->len, 0, 0, 0644};
    return add_file(m, target, &f, err);
}

static int add_resolv_conf(struct mounts *m, struct buf *b, struct err *err) {
    auto_free char *of_node = NULL;
    size_t len;
    int r = fd_read_file(AT_FDCWD, "/etc/resolv.conf", FILE_TEXT_MAX / 2, &of_node, &len);
    if (r < 0 && r != -ENOENT) return err_set(err, r, "cannot read the node's /etc/resolv.conf");
    etc_resolv_conf(m->in, of_node ? of_node : "", b);
    return add_text(m, "/etc/resolv.conf", b, err);
}

static int add_etc(struct mounts *m, struct err *err) {
    char host[SPEC_HOSTNAME_MAX];
    spec_hostname(m->in->task, host);
    struct buf b;
    buf_init(&b, FILE_TEXT_MAX);
    etc_hosts(m->in, host, &b);
    int r = add_text(m, "/etc/hosts", &b, err);
    buf_reset(&b);
    buf_printf(&b, "%s\n", host);
    if (r == 0) r = add_text(m, "/etc/hostname", &b, err);
    buf_reset(&b);
    if (r == 0) r = add_resolv_conf(m, &b, err);
    buf_fini(&b);
    return r;
}

int mounts_add_files(struct mounts *m, struct err *err) {
    const Orlop__Service *s = m->in->task->spec;
    int r = m->vm ? 0 : tmpfs_quota_load_usage(&m->room, m->private_dir, m->in->task->app, err);
    if (r == 0) r = add_contents(m, s->secrets, s->n_secrets, 0, err);
    if (r == 0) r = add_contents(m, s->configs, s->n_configs, s->n_secrets, err);
    return r < 0 ? r : add_etc(m, err);
}

static size_t depth_of(const char *path) {
    size_t n = 0;
    for (; *path; path++) n += *path == '/' && path[1] && path[1] != '/';
    return n;
}

/* Stable: of two at the same place the later one is on top. */
void mounts_sort(struct prepared *out) {
    Orlop__SandboxMount **v = out->spec.mounts;
    for (size_t i = 1; i < out->spec.n_mounts; i++)
        for (size_t k = i; k > 0 && depth_of(v[k]->target) < depth_of(v[k - 1]->target); k--) {
            Orlop__SandboxMount *t = v[k];
            v[k] = v[k - 1];
            v[k - 1] = t;
        }
}
