// SPDX-License-Identifier: Apache-2.0
/* The target is replaced by renames, so the work directory must be on its file system. For a volume it is in the
 * swap's directory. For a bind mount it is beside the host path, and the file `host-path` in the swap's directory
 * records that path with its symlinks resolved. The work directory has:
 *
 *   part       an incomplete restore
 *   new        the complete one; `tree` holds its ID
 *   new/entry  the restored file or directory; missing exactly while any of it may be swapped in
 *   incoming   the rest of it, during the swap
 *   outgoing   the previous files that the swap has moved so far
 *   old        all of them
 *   undone     the files that an undo has moved so far; they become new/entry
 *
 * If the host path is a mount point, the work directory is inside it, where containers can change it. So the files are
 * staged only in the swap step, when those have stopped. The marker HASH.deferred in the swap's directory records this.
 * Every bind mount gets the marker HASH.begun before its target changes.
 */
#include "agent/snapshot/restore_path.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/prepare/quota.h"
#include "agent/snapshot/mounted_tree.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "proto/model/tenant.h"
#include "proto/platform/sys.h"

#define STAGED "new/" SNAPSTORE_ENTRY
#define HOST_PATH "host-path"

struct path_target {
    char *root;         /* the volume's `_data`, or the bind mount's host path */
    char *path;         /* ROOT and the subpath */
    const char *name;   /* the last component of PATH */
    struct strv mounts; /* at and below ROOT */
    int parent, work;
};
#define PATH_TARGET(t)                                                                             \
    __attribute__((cleanup(path_target_fini))) struct path_target t = {.parent = -1, .work = -1}

static void path_target_fini(struct path_target *t) {
    mem_free(t->root);
    mem_free(t->path);
    strv_fini(&t->mounts);
    fd_close(&t->parent);
    fd_close(&t->work);
}

static bool is_bind_mount_restore(const struct restore_dir *f) {
    return f->what->place->kind == ORLOP__SNAP_PLACE__KIND__BIND;
}

static bool entry_exists(int dir, const char *name) {
    return faccessat(dir, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

static int sync_dir_at(int dir, const char *path) {
    auto_fd int fd = openat(dir, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 || fsync(fd) < 0 ? -errno : 0;
}

/* The result ends with a slash. */
static char *parent_of(const char *path) {
    return core_require_alloc(mem_printf("%.*s", (int) (strrchr(path, '/') + 1 - path), path));
}

static unsigned long long hash_text(const char *text) {
    return str_hash(text, strlen(text));
}

static char *host_work_path(const char *host_path, const char *fill_dir, bool inside) {
    const char *end = inside ? strchr(host_path, 0) : strrchr(host_path, '/');
    return core_require_alloc(mem_printf("%.*s/" SNAPSTORE_WORK_PREFIX "%016llx",
                                         (int) (end - host_path), host_path, hash_text(fill_dir)));
}

static char *marker_path(const struct restore_dir *f, const char *marker) {
    return core_require_alloc(
        mem_printf("%s/%016llx.%s", f->dir, hash_text(f->what->subpath), marker));
}

static bool has_marker(const struct restore_dir *f, const char *marker) {
    auto_free char *path = marker_path(f, marker);
    return entry_exists(AT_FDCWD, path);
}

static int set_marker(const struct restore_dir *f, const char *marker, struct err *err) {
    auto_free char *path = marker_path(f, marker);
    auto_fd int dir = open(f->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = dir < 0 ? -errno : fd_replace_file(dir, strrchr(path, '/') + 1, "", 0, 0600);
    return r < 0 ? err_set(err, r, "cannot write to %s", f->dir) : 0;
}

bool restore_path_is_deferred(const struct restore_dir *f) {
    return is_bind_mount_restore(f) && has_marker(f, "deferred");
}

/* ---- the target ---- */

static char *host_path_of(const Orlop__SwapFill *what) {
    return core_require_alloc(
        mem_printf("%s%s%s", what->place->path, *what->subpath ? "/" : "", what->subpath));
}

static int resolve_host_path(const Orlop__SwapFill *what, char ret[static PATH_MAX]) {
    const char *path = what->place->path;
    if (realpath(path, ret)) return 0;
    if (errno != ENOENT) return -errno;
    auto_free char *full = host_path_of(what);
    auto_free char *needed = parent_of(full);
    auto_free char *parent = parent_of(path);
    int r = fd_mkdirs(AT_FDCWD, needed, 0755);
    if (r < 0) return r;
    if (!realpath(parent, ret)) return -errno;
    size_t len = ret[1] ? strlen(ret) : 0;
    return (size_t) snprintf(ret + len, PATH_MAX - len, "%s", strrchr(path, '/')) < PATH_MAX - len
               ? 0
               : -ENAMETOOLONG;
}

/* Recorded once: between the two renames of a swap, a symlink to the path does not resolve. */
static int make_staging_dir(const struct restore_dir *f) {
    char real[PATH_MAX];
    int r = fd_mkdirs(AT_FDCWD, f->dir, 0700);
    if (r < 0) return r;
    auto_fd int dir = open(f->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    r = dir < 0 ? -errno : sync_dir_at(dir, "..");
    if (r == 0) r = sync_dir_at(dir, "../..");
    if (r == 0) r = sync_dir_at(dir, "../../..");
    if (r < 0 || !is_bind_mount_restore(f) || entry_exists(dir, HOST_PATH)) return r;
    r = resolve_host_path(f->what, real);
    return r < 0 ? r : fd_replace_file(dir, HOST_PATH, real, strlen(real), 0600);
}

static int read_host_path(const char *fill_dir, char **ret) {
    auto_free char *file = core_require_alloc(mem_printf("%s/" HOST_PATH, fill_dir));
    int r = fd_read_file(AT_FDCWD, file, PATH_MAX, ret, NULL);
    return r == 0 && **ret != '/' ? -EBADMSG : r;
}

bool restore_path_has_host_path(const char *fill_dir) {
    auto_free char *path = NULL;
    return read_host_path(fill_dir, &path) == 0;
}

static int resolve_restore_target(const struct restore_dir *f, struct path_target *t) {
    const char *subpath = f->what->subpath;
    int r = is_bind_mount_restore(f) ? read_host_path(f->dir, &t->root) : 0;
    if (r < 0) return r;
    if (!t->root) t->root = core_require_alloc(mem_printf("%s/_data", f->present));
    t->path = core_require_alloc(mem_printf("%s%s%s", t->root, *subpath ? "/" : "", subpath));
    t->name = strrchr(t->path, '/') + 1;
    return is_bind_mount_restore(f) ? mounted_tree_list_mount_points(t->root, &t->mounts) : 0;
}

static struct mounted_tree mounted_tree_of_target(const struct path_target *t) {
    return (struct mounted_tree){t->path, &t->mounts, t->parent, t->work};
}

enum work_mode {
    WORK_CREATE,
    WORK_PRIVATE,
    WORK_ANY_OWNER /* many images run `chown -R` on their data when they start */
};

/* Other users may be able to write to the directory above. */
static int open_private_dir(int dir, const char *path, enum work_mode mode) {
    struct stat st;
    if (mode == WORK_CREATE && mkdirat(dir, path, 0700) < 0 && errno != EEXIST) return -errno;
    auto_fd int fd = openat(dir, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) < 0) return -errno;
    if (mode != WORK_ANY_OWNER && (st.st_uid != geteuid() || st.st_mode & 077)) return -EPERM;
    int r = mode == WORK_CREATE ? sync_dir_at(fd, "..") : 0;
    return r < 0 ? r : steal_fd(&fd);
}

static int open_work_dir(const struct restore_dir *f, enum work_mode mode, struct path_target *t,
                         struct err *err) {
    char name[24];
    auto_free char *on_host = is_bind_mount_restore(f)
                                  ? host_work_path(t->root, f->dir, restore_path_is_deferred(f))
                                  : NULL;
    const char *path = on_host ? on_host : f->dir;
    auto_fd int all = open_private_dir(AT_FDCWD, path, mode);
    /* After a reboot, the disk may not be mounted yet. The leader retries. */
    if (all == -ENOENT && has_marker(f, "begun"))
        return err_say(err, -EBUSY,
                       "%.140s is missing: mount its file system, or create that directory with "
                       "mode 700 to give up the previous files",
                       path);
    snprintf(name, sizeof name, "%016llx", hash_text(f->what->subpath));
    int r = all < 0 ? all : open_private_dir(all, name, mode);
    if (r < 0) return err_set(err, r, "cannot use the work directory %.160s", path);
    t->work = r;
    return 0;
}

/* Containers control everything below the root. */
static int open_parent(struct path_target *t, struct err *err) {
    auto_free char *base = parent_of(t->root);
    auto_free char *parent = parent_of(t->path);
    const char *below = parent + strlen(base);
    auto_fd int dir = open(base, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int r = dir < 0 ? -errno
                    : sys_openat2(dir, *below ? below : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0,
                                  RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS);
    if (r == -ENOENT || r == -ELOOP || r == -ENOTDIR)
        return err_say(
            err, -ENOENT,
            "the parent of \"%.100s\" is missing or is not a directory: restore the parent instead",
            t->name);
    if (r < 0) return err_set(err, r, "cannot open the parent of \"%.100s\"", t->name);
    t->parent = r;
    return 0;
}

/* The snapshot of the replaced data would not have the files of that file system. */
static int mount_in_the_way_error(const char *point, struct err *err) {
    return err_say(err, -EXDEV,
                   "cannot restore files over the mount at %.120s: unmount it, or fetch the files "
                   "from an `orlop clone`",
                   point);
}

static int check_mount_conflict(const struct path_target *t, const char *name, struct err *err) {
    const struct mounted_tree tree = mounted_tree_of_target(t);
    const char *point = mounted_tree_find_mount_conflict(&tree, name);
    return point ? mount_in_the_way_error(point, err) : 0;
}

static int check_host_path(const struct restore_dir *f, const struct path_target *t,
                           struct err *err) {
    if (!is_bind_mount_restore(f)) return 0;
    if (snapdir_path_contains_state_dir(f->paths, t->path))
        return err_say(err, -EINVAL, "host path %.160s contains Orlop's state", t->path);
    auto_fd int dir = openat(t->parent, t->name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    for (size_t i = 0; i < t->mounts.n; i++) {
        const char *point = t->mounts.v[i], *below = subpath_of(t->path, point);
        if (below && (!str_eq(point, t->root) || (!*below && dir < 0)))
            return mount_in_the_way_error(point, err);
    }
    if (f->what->overwrite || !entry_exists(t->parent, t->name)) return 0;
    if (dir >= 0 && mounted_tree_is_empty(t->path)) return 0;
    return err_say(err, -EEXIST, "host path %.160s has data already: move it away first", t->path);
}

/* ---- stage ---- */

static bool is_missing_or_empty(const Orlop__SwapFill *what) {
    auto_free char *path = host_path_of(what);
    return mounted_tree_is_empty(path);
}

bool restore_path_is_needed(const Orlop__SwapFill *what, const Orlop__NodeSwapRequest *q) {
    if (!what->if_missing) return true;
    auto_free char *path = host_path_of(what);
    for (size_t i = 0; i < q->n_fills; i++) {
        if (!q->fills[i]->if_missing) continue;
        auto_free char *outer = host_path_of(q->fills[i]);
        if (!str_empty(subpath_of(path, outer)) && is_missing_or_empty(q->fills[i])) return false;
    }
    return is_missing_or_empty(what);
}

/* A rename cannot cross quota projects. */
static int join_volume_quota(const struct restore_dir *f, const struct path_target *t,
                             struct snapstore *store, struct err *err) {
    uint32_t project = 0;
    if (is_bind_mount_restore(f) || quota_project_at(t->root, &project) < 0 || !project) return 0;
    auto_free char *work =
        core_require_alloc(mem_printf("%s/%016llx", f->dir, hash_text(f->what->subpath)));
    store->keep_free_bytes = 0; /* in a project, the free space is that of its quota */
    return quota_join(f->paths, work, t->root, UINT32_MAX, err);
}

/* Prepares `part`, and returns 1 if it holds the tree *RET_HAS from an earlier pass of a move. */
static int reuse_or_reset_partial_dir(int work, const char *staged, const struct snapstore *store,
                                      struct snapstore_id *ret_has) {
    struct snapstore_tree known;
    int r = fd_remove_tree(work, "part");
    if (r < 0) return r;
    if (entry_exists(work, "new") && (renameat(work, "new", work, "part") < 0 || fsync(work) < 0))
        return -errno;
    if (staged && snapstore_id_parse(staged, ret_has) == 0 &&
        snapstore_stat(store, ret_has, &known, NULL) == 0)
        return 1;
    r = fd_remove_tree(work, "part");
    return r == 0 && mkdirat(work, "part", 0700) < 0 ? -errno : r;
}

static int extract_entry_to_work_dir(const struct restore_dir *f, int work,
                                     const struct snapstore *store, struct err *err) {
    const Orlop__SwapFill *what = f->what;
    struct snapstore_restore how = {.obey_quotas = tenant_of(f->app).set,
                                    .take_loose = f->last_of_tree,
                                    .path = *what->subpath ? what->subpath : what->place->file};
    struct snapstore_id has;
    auto_free char *staged = NULL;
    if (snapstore_id_parse(what->tree, &how.tree) < 0)
        return err_say(err, -EINVAL, "invalid snapshot tree ID");
    if (entry_exists(work, "new") &&
        fd_read_file(work, "tree", SNAPSTORE_HEX_MAX, &staged, NULL) == 0 &&
        str_eq(staged, what->tree))
        return 0;
    int r = reuse_or_reset_partial_dir(work, staged, store, &has);
    if (r < 0) return err_set(err, r, "cannot stage the restored files");
    if (r == 1) how.from = &has;
    auto_fd int part = openat(work, "part", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (part < 0) return err_set(err, -errno, "cannot stage the restored files");
    if ((r = snapstore_restore(store, &how, part, err)) < 0) return r;
    r = fd_replace_file(work, "tree", what->tree, strlen(what->tree), 0600);
    if (r == 0 && (renameat(work, "part", work, "new") < 0 || fsync(work) < 0)) r = -errno;
    return r < 0 ? err_set(err, r, "cannot stage the restored files") : 0;
}

/* A tree from another node must not turn a bind mount into a symlink or a device. */
static int check_staged_type(const struct restore_dir *f, int work, struct err *err) {
    struct stat st;
    if (!is_bind_mount_restore(f) || fstatat(work, STAGED, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
        S_ISDIR(st.st_mode) || S_ISREG(st.st_mode))
        return 0;
    return err_say(err, -EINVAL, "only a directory or a regular file can replace a host path");
}

static int stage_target(const struct restore_dir *f, struct path_target *t,
                        const struct snapstore *store, struct err *err) {
    struct snapstore limits = *store;
    int r = open_work_dir(f, WORK_CREATE, t, err);
    if (r == 0) r = join_volume_quota(f, t, &limits, err);
    if (r == 0) r = extract_entry_to_work_dir(f, t->work, &limits, err);
    if (r == 0) r = check_staged_type(f, t->work, err);
    return r < 0 || f->what->if_missing ? r : check_mount_conflict(t, STAGED, err);
}

/* Checks the subpath now, so that a wrong one is reported before the app is stopped. */
static int defer_staging(const struct restore_dir *f, const struct snapstore *store,
                         struct err *err) {
    struct snapstore_id id;
    if (snapstore_id_parse(f->what->tree, &id) < 0)
        return err_say(err, -EINVAL, "invalid snapshot tree ID");
    int r = *f->what->subpath ? snapstore_check_path_exists(store, &id, f->what->subpath, err) : 0;
    return r < 0 ? r : set_marker(f, "deferred", err);
}

int restore_path_stage(const struct restore_dir *f, const struct snapstore *store,
                       struct err *err) {
    PATH_TARGET(t);
    if (!*f->what->tree) return 0;
    auto_fd int volume = is_bind_mount_restore(f) ? -1 : open(f->present, O_PATH | O_CLOEXEC);
    if (volume >= 0 && (entry_exists(volume, "disk") || snapdir_volume_has_driver_opts(f->present)))
        return err_say(err, -EINVAL, "volume %s is now a micro-VM's disk, or has driver options",
                       tenant_bare(f->what->place->volume));
    int r = make_staging_dir(f);
    if (r == 0) r = resolve_restore_target(f, &t);
    if (r < 0)
        return err_set(err, r, "cannot create a work directory for %.160s%s", f->what->place->path,
                       tenant_bare(f->what->place->volume));
    r = open_parent(&t, err);
    if (r == 0) r = check_host_path(f, &t, err);
    const bool is_mount = strv_has(&t.mounts, t.root);
    if ((r == -EXDEV || (r == 0 && is_mount)) && f->what->if_missing && !f->what->bytes)
        return 0; /* the path was empty in the snapshot too, and may be read-only */
    if (r < 0) return r;
    return is_mount || restore_path_is_deferred(f) ? defer_staging(f, store, err)
                                                   : stage_target(f, &t, store, err);
}

/* ---- swap and undo ---- */

static int rename_in_work(const struct path_target *t, const char *from, const char *to) {
    auto_fd int staged = openat(t->work, "new", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (staged < 0 || renameat(t->work, from, t->work, to) < 0) return -errno;
    return fsync(t->work) < 0 || fsync(staged) < 0 ? -errno : 0;
}

/* Collects the target's files as PARTIAL in the work directory, and then renames that to COMPLETE. */
static int move_target_out(const struct path_target *t, const char *partial, const char *complete) {
    const struct mounted_tree tree = mounted_tree_of_target(t);
    int r = entry_exists(t->parent, t->name) ? mounted_tree_move_out(&tree, partial) : 0;
    return r < 0 || !entry_exists(t->work, partial) ? r : rename_in_work(t, partial, complete);
}

static int move_target_in(const struct path_target *t, const char *name, struct err *err) {
    const struct mounted_tree tree = mounted_tree_of_target(t);
    if (!entry_exists(t->work, name)) return 0;
    int r = check_mount_conflict(t, name, err);
    if (r < 0) return r;
    r = mounted_tree_move_in(&tree, name);
    return r < 0 ? err_set(err, r, "cannot replace \"%.100s\"", t->name) : 0;
}

/* Returns 1 if the work directory is open and has the files, or 0 if they are not needed. */
static int open_or_stage_restored_files(const struct restore_dir *f, struct path_target *t,
                                        const struct snapstore *store, struct err *err) {
    int r = resolve_restore_target(f, t);
    if (r < 0 && r != -ENOENT) return err_set(err, r, "cannot examine the path to restore");
    if (r == 0 && restore_path_is_deferred(f) && !has_marker(f, "begun")) {
        if (!strv_has(&t->mounts, t->root))
            return err_say(err, -EXDEV, "%.160s was unmounted during the restore", t->root);
        r = stage_target(f, t, store, err);
        if (r == 0) r = set_marker(f, "begun", err);
        return r < 0 ? r : 1;
    }
    if (r == 0) r = open_work_dir(f, WORK_PRIVATE, t, err);
    if (r < 0 && r != -ENOENT) return r;
    if (r == 0 && entry_exists(t->work, "new")) return 1;
    return f->what->if_missing
               ? 0
               : err_say(err, -ENODATA, "the files staged for the restore no longer exist");
}

int restore_path_swap(const struct restore_dir *f, const struct snapstore *store, struct err *err) {
    PATH_TARGET(t);
    int r = *f->what->tree ? open_or_stage_restored_files(f, &t, store, err) : 0;
    if (r <= 0) return r;
    const bool staged = entry_exists(t.work, STAGED);
    if (!staged && !entry_exists(t.work, "incoming")) return 0;
    if (staged && f->what->if_missing &&
        (!is_missing_or_empty(f->what) || check_mount_conflict(&t, STAGED, NULL) < 0))
        return 0; /* the files were written since the staging, or are on a mount now */
    r = open_parent(&t, err);
    if (r == 0 && staged) r = check_host_path(f, &t, err);
    if (r == 0 && is_bind_mount_restore(f) && !has_marker(f, "begun"))
        r = set_marker(f, "begun", err);
    if (r < 0) return r;
    if (staged && !entry_exists(t.work, "old")) r = move_target_out(&t, "outgoing", "old");
    if (r == 0 && staged) r = rename_in_work(&t, STAGED, "incoming");
    return r < 0 ? err_set(err, r, "cannot replace \"%.100s\"", t.name)
                 : move_target_in(&t, "incoming", err);
}

static int move_restored_files_out(const struct path_target *t, struct err *err) {
    bool deleted = !entry_exists(t->parent, t->name) && !entry_exists(t->work, "undone");
    int r = deleted && mkdirat(t->work, "undone", 0700) < 0 ? -errno
                                                            : move_target_out(t, "undone", STAGED);
    return r < 0 ? err_set(err, r, "cannot bring back the previous \"%.100s\"", t->name) : 0;
}

/* The app may have deleted `new`, which is empty after the swap. With `if_missing`, the swap may have been skipped. */
static int recreate_staging_subdir(const struct restore_dir *f, int work, struct err *err) {
    if (!has_marker(f, "begun") || (f->what->if_missing && !entry_exists(work, "old"))) return 0;
    if (mkdirat(work, "new", 0700) == 0 || errno == EEXIST) return 0;
    return err_set(err, -errno, "cannot write to the work directory of the restore");
}

int restore_path_undo(const struct restore_dir *f, struct err *err) {
    PATH_TARGET(t);
    const bool inside = restore_path_is_deferred(f);
    if (inside && !has_marker(f, "begun")) return 0;
    int r = resolve_restore_target(f, &t);
    r = r < 0 ? err_set(err, r, "cannot examine the restored path")
              : open_work_dir(f, inside ? WORK_ANY_OWNER : WORK_PRIVATE, &t, err);
    if (r < 0) return r == -ENOENT ? 0 : r;
    if ((r = recreate_staging_subdir(f, t.work, err)) < 0) return r;
    const bool swapped = entry_exists(t.work, "new") && !entry_exists(t.work, STAGED);
    const char *previous = entry_exists(t.work, "old") ? "old" : "outgoing";
    if (!swapped && !entry_exists(t.work, previous)) return 0;
    r = open_parent(&t, err);
    /* The app has deleted the parent since. An undo is retried for ever, so it must not fail. */
    if (r < 0) return r == -ENOENT ? 0 : r;
    if (swapped) r = move_restored_files_out(&t, err);
    return r < 0 ? r : move_target_in(&t, previous, err);
}

int restore_path_remove_host_work_dirs(const char *swap_dir) {
    auto_dir DIR *d = opendir(swap_dir);
    int r = 0;
    for (const struct dirent *e; r == 0 && (e = fd_next_entry(d));) {
        auto_free char *fill_dir = core_require_alloc(mem_printf("%s/%s", swap_dir, e->d_name));
        auto_free char *host_path = NULL;
        if (read_host_path(fill_dir, &host_path) < 0) continue;
        for (int inside = 0; r == 0 && inside < 2; inside++) {
            auto_free char *work = host_work_path(host_path, fill_dir, inside);
            if (entry_exists(AT_FDCWD, work)) r = fd_remove_tree(AT_FDCWD, work);
        }
    }
    return r;
}
