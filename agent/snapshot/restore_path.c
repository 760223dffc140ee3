// SPDX-License-Identifier: Apache-2.0
/* The target is replaced by renames, so the work directory must be on its file system. For a volume it is in the
 * swap's directory. For a bind mount it is beside the host path, and the file `host-path` in the swap's directory
 * records that path with its symlinks resolved. The work directory has:
 *
 *   part       an incomplete restore
 *   new        the complete one; `tree` holds its ID
 *   new/entry  the restored file or directory; missing exactly while it is swapped in
 *   old        the previous file or directory
 */
#include "agent/snapshot/restore_path.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/prepare/quota.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/subpath.h"
#include "proto/model/tenant.h"
#include "proto/platform/mountinfo.h"
#include "proto/platform/sys.h"

#define STAGED "new/" SNAPSTORE_ENTRY
#define HOST_PATH "host-path"

struct path_target {
    char *root;       /* the volume's `_data`, or the bind mount's host path */
    char *path;       /* ROOT and the subpath */
    const char *name; /* the last component of PATH */
    int parent, work;
};
#define PATH_TARGET(t)                                                                             \
    __attribute__((cleanup(path_target_fini))) struct path_target t = {.parent = -1, .work = -1}

static void path_target_fini(struct path_target *t) {
    mem_free(t->root);
    mem_free(t->path);
    fd_close(&t->parent);
    fd_close(&t->work);
}

static bool is_bind_fill(const struct restore_dir *f) {
    return f->what->place->kind == ORLOP__SNAP_PLACE__KIND__BIND;
}

static bool entry_exists(int dir, const char *name) {
    return faccessat(dir, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

static int sync_dir_at(int dir, const char *path) {
    auto_fd int fd = openat(dir, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 || fsync(fd) < 0 ? -errno : 0;
}

/* With a trailing slash. */
static char *parent_of(const char *path) {
    return core_must(mem_printf("%.*s", (int) (strrchr(path, '/') + 1 - path), path));
}

static unsigned long long hash_text(const char *text) {
    return str_hash(text, strlen(text));
}

static char *work_beside(const char *host_path, const char *fill_dir) {
    auto_free char *parent = parent_of(host_path);
    return core_must(mem_printf("%s.orlop-restore-%016llx", parent, hash_text(fill_dir)));
}

/* ---- the target ---- */

static char *host_path_of(const Orlop__SwapFill *what) {
    return core_must(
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
static int make_fill_dir(const struct restore_dir *f) {
    char real[PATH_MAX];
    int r = fd_mkdirs(AT_FDCWD, f->dir, 0700);
    if (r < 0) return r;
    auto_fd int dir = open(f->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    r = dir < 0 ? -errno : sync_dir_at(dir, "..");
    if (r == 0) r = sync_dir_at(dir, "../..");
    if (r == 0) r = sync_dir_at(dir, "../../..");
    if (r < 0 || !is_bind_fill(f) || entry_exists(dir, HOST_PATH)) return r;
    r = resolve_host_path(f->what, real);
    return r < 0 ? r : fd_replace_file(dir, HOST_PATH, real, strlen(real), 0600);
}

static int read_host_path(const char *fill_dir, char **ret) {
    auto_free char *file = core_must(mem_printf("%s/" HOST_PATH, fill_dir));
    int r = fd_read_file(AT_FDCWD, file, PATH_MAX, ret, NULL);
    return r == 0 && **ret != '/' ? -EBADMSG : r;
}

/* Other users may be able to write to the directory above. */
static int open_private(int dir, const char *path, bool create) {
    struct stat st;
    if (create && mkdirat(dir, path, 0700) < 0 && errno != EEXIST) return -errno;
    auto_fd int fd = openat(dir, path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) < 0) return -errno;
    if (st.st_uid != geteuid() || st.st_mode & 077) return -EPERM;
    int r = create ? sync_dir_at(fd, "..") : 0;
    return r < 0 ? r : steal_fd(&fd);
}

static int open_work(const struct restore_dir *f, bool create, struct path_target *t) {
    char name[24];
    const char *subpath = f->what->subpath;
    int r = create ? make_fill_dir(f) : 0;
    if (r == 0 && is_bind_fill(f)) r = read_host_path(f->dir, &t->root);
    if (r < 0) return r;
    if (!t->root) t->root = core_must(mem_printf("%s/_data", f->present));
    t->path = core_must(mem_printf("%s%s%s", t->root, *subpath ? "/" : "", subpath));
    t->name = strrchr(t->path, '/') + 1;
    auto_free char *beside = is_bind_fill(f) ? work_beside(t->root, f->dir) : NULL;
    auto_fd int all = open_private(AT_FDCWD, beside ? beside : f->dir, create);
    snprintf(name, sizeof name, "%016llx", hash_text(subpath));
    r = all < 0 ? all : open_private(all, name, create);
    if (r >= 0) t->work = r;
    return r < 0 ? r : 0;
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

struct mount_search {
    const struct path_target *target;
    struct err found;
};

static void find_mount(const struct mountinfo *m, void *ctx) {
    struct mount_search *s = ctx;
    const struct path_target *t = s->target;
    if (subpath_of(m->point, t->path) ||
        (subpath_of(m->point, t->root) && subpath_of(t->path, m->point)))
        err_say(&s->found, -EXDEV,
                "cannot replace mount point %.120s: unmount it, or fetch the files from an `orlop "
                "clone`",
                m->point);
}

static int check_host_path(const struct restore_dir *f, const struct path_target *t,
                           struct err *err) {
    struct mount_search search = {.target = t};
    if (!is_bind_fill(f)) return 0;
    if (snapdir_contains_state(f->paths, t->path))
        return err_say(err, -EINVAL, "host path %.160s contains Orlop's state", t->path);
    int r = mountinfo_each("/proc/self/mountinfo", find_mount, &search);
    if (r < 0) return err_set(err, r, "cannot list the mount points");
    if (search.found.code) return err_say(err, search.found.code, "%s", search.found.text);
    if (f->what->overwrite || !entry_exists(t->parent, t->name)) return 0;
    auto_fd int dir = openat(t->parent, t->name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (dir >= 0 && fd_is_empty_dir(dir)) return 0;
    return err_say(err, -EEXIST, "host path %.160s has data already: move it away first", t->path);
}

/* ---- stage ---- */

static bool is_missing_or_empty(const Orlop__SwapFill *what) {
    auto_free char *path = host_path_of(what);
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return dir < 0 ? errno == ENOENT : fd_is_empty_dir(dir);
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
    if (is_bind_fill(f) || quota_project_at(t->root, &project) < 0 || !project) return 0;
    auto_free char *work = core_must(mem_printf("%s/%016llx", f->dir, hash_text(f->what->subpath)));
    store->keep_free_bytes = 0; /* in a project, the free space is that of its quota */
    return quota_join(f->paths, work, t->root, UINT32_MAX, err);
}

/* Prepares `part`, and returns 1 if it holds the tree *RET_HAS from an earlier pass of a move. */
static int reuse_staged(int work, const char *staged, const struct snapstore *store,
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

static int stage_entry(const struct restore_dir *f, int work, const struct snapstore *store,
                       struct err *err) {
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
    int r = reuse_staged(work, staged, store, &has);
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
    if (!is_bind_fill(f) || fstatat(work, STAGED, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
        S_ISDIR(st.st_mode) || S_ISREG(st.st_mode))
        return 0;
    return err_say(err, -EINVAL, "only a directory or a regular file can replace a host path");
}

int restore_path_stage(const struct restore_dir *f, const struct snapstore *store,
                       struct err *err) {
    PATH_TARGET(t);
    if (!*f->what->tree) return 0;
    auto_fd int volume = is_bind_fill(f) ? -1 : open(f->present, O_PATH | O_CLOEXEC);
    if (volume >= 0 && (entry_exists(volume, "disk") || snapdir_is_elsewhere(f->present)))
        return err_say(err, -EINVAL, "volume %s is now a micro-VM's disk, or has driver options",
                       tenant_bare(f->what->place->volume));
    int r = open_work(f, true, &t);
    if (r < 0)
        return err_set(err, r, "cannot create a work directory for %.160s%s", f->what->place->path,
                       tenant_bare(f->what->place->volume));
    r = open_parent(&t, err);
    if (r == 0) r = check_host_path(f, &t, err);
    if (r == -EXDEV && f->what->if_missing && !f->what->bytes)
        return 0; /* it was empty then, too */
    struct snapstore limits = *store;
    if (r == 0) r = join_volume_quota(f, &t, &limits, err);
    if (r == 0) r = stage_entry(f, t.work, &limits, err);
    return r < 0 ? r : check_staged_type(f, t.work, err);
}

/* ---- swap and undo ---- */

/* Moves the target to NAME in the work directory, or with TO_TARGET from there. */
static int move_target(const struct path_target *t, const char *name, bool to_target) {
    int r = to_target ? renameat(t->work, name, t->parent, t->name)
                      : renameat(t->parent, t->name, t->work, name);
    return r < 0 || fsync(t->parent) < 0 || fsync(t->work) < 0 ? -errno
                                                               : sync_dir_at(t->work, "new");
}

int restore_path_swap(const struct restore_dir *f, struct err *err) {
    PATH_TARGET(t);
    if (!*f->what->tree) return 0;
    if (open_work(f, false, &t) < 0 || !entry_exists(t.work, "new"))
        return f->what->if_missing
                   ? 0
                   : err_say(err, -ENODATA, "the files staged for the restore no longer exist");
    if (!entry_exists(t.work, STAGED)) return 0;
    if (f->what->if_missing && !is_missing_or_empty(f->what))
        return 0; /* written since the staging */
    int r = open_parent(&t, err);
    if (r == 0) r = check_host_path(f, &t, err);
    if (r < 0) return r;
    if (!entry_exists(t.work, "old") && entry_exists(t.parent, t.name))
        r = move_target(&t, "old", false);
    if (r == 0) r = move_target(&t, STAGED, true);
    return r < 0 ? err_set(err, r, "cannot replace \"%.100s\"", t.name) : 0;
}

int restore_path_undo(const struct restore_dir *f, struct err *err) {
    PATH_TARGET(t);
    int r = open_work(f, false, &t);
    if (r < 0)
        return r == -ENOENT ? 0 : err_set(err, r, "cannot open the work directory of the restore");
    bool swapped = entry_exists(t.work, "new") && !entry_exists(t.work, STAGED);
    if (!swapped && !entry_exists(t.work, "old")) return 0;
    r = open_parent(&t, err);
    /* The app has deleted the parent since. An undo is retried for ever, so it must not fail. */
    if (r < 0) return r == -ENOENT ? 0 : r;
    if (swapped)
        r = entry_exists(t.parent, t.name) ? move_target(&t, STAGED, false)
                                           : fd_replace_file(t.work, STAGED, "", 0, 0600);
    if (r == 0 && entry_exists(t.work, "old")) r = move_target(&t, "old", true);
    return r < 0 ? err_set(err, r, "cannot bring back the previous \"%.100s\"", t.name) : 0;
}

int restore_path_clean(const char *swap_dir) {
    auto_dir DIR *d = opendir(swap_dir);
    int r = 0;
    for (const struct dirent *e; r == 0 && (e = fd_next_entry(d));) {
        auto_free char *fill_dir = core_must(mem_printf("%s/%s", swap_dir, e->d_name));
        auto_free char *host_path = NULL;
        if (read_host_path(fill_dir, &host_path) < 0) continue;
        auto_free char *work = work_beside(host_path, fill_dir);
        r = fd_remove_tree(AT_FDCWD, work);
    }
    return r;
}
