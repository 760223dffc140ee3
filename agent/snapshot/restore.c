// SPDX-License-Identifier: Apache-2.0
/* The staging directory of one target:
 *
 *   part     an incomplete restore
 *   new      the complete tree; `tree` holds its ID
 *   checksum for a volume: shows whether `new` has changed since (staged_checksum.h)
 *   whole    for a volume: `new` plus its metadata, ready to be swapped in
 *   begun    marker: the target may have changed
 *   old      the previous files; `identity` has their record (prepare/volume_identity.h)
 *   undone   the files that an undo replaced
 */
#include "agent/snapshot/restore.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/prepare/microvm.h"
#include "agent/prepare/orphans.h"
#include "agent/prepare/quota.h"
#include "agent/prepare/volume_identity.h"
#include "agent/prepare/volumes.h"
#include "agent/snapshot/memory_cache.h"
#include "agent/snapshot/staged_checksum.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/model/tenant.h"
#include "runtime/linux/machine_id.h"
#include "runtime/vm/vm.h"

static bool is_volume_restore(const struct restore_dir *f) {
    return f->what->place->kind == ORLOP__SNAP_PLACE__KIND__VOLUME;
}

static bool entry_exists(int dir, const char *name) {
    return faccessat(dir, name, F_OK, AT_SYMLINK_NOFOLLOW) == 0;
}

static int sync_directory(int dir, const char *path) {
    auto_fd int fd = openat(dir, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 || fsync(fd) < 0 ? -errno : 0;
}

static int sync_parent(int dir, const char *path) {
    char above[SNAPDIR_PATH_MAX];
    const char *last = strrchr(path, '/');
    snprintf(above, sizeof above, "%.*s", last ? (int) (last - path) : 1, last ? path : ".");
    return sync_directory(dir, above);
}

static int move_durably(int dir, const char *from, const char *to) {
    if (renameat(dir, from, dir, to) < 0) return -errno;
    int r = sync_parent(dir, to);
    return r < 0 ? r : sync_parent(dir, from);
}

static int open_staging_dir(const struct restore_dir *f) {
    int r = fd_mkdirs(AT_FDCWD, f->dir, 0700);
    if (r < 0) return r;
    r = open(f->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return r < 0 ? -errno : r;
}

/* ---- stage ---- */

/* Rejects hard links: through one in `_data`, a container could resize a disk image. */
static bool is_missing_or_file_type(int dir, const char *name, mode_t kind) {
    struct stat st;
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0) return errno == ENOENT;
    return (st.st_mode & S_IFMT) == kind && (kind == S_IFDIR || st.st_nlink == 1);
}

/* The agent opens these names and the tree is untrusted, so they must not be links or devices. */
static bool has_safe_volume_entries(int dir, const char *name) {
    auto_fd int fd = openat(dir, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return fd >= 0 && is_missing_or_file_type(fd, "_data", S_IFDIR) &&
           is_missing_or_file_type(fd, "disk", S_IFREG) &&
           is_missing_or_file_type(fd, "disk.new", S_IFREG);
}

/* Allows only a micro-VM's files. The tree may come from another node, and an update may turn the
 * service into a container, so it must contain nothing that CRIU would restore. */
static bool has_only_vm_memory_files(int tree) {
    static const char *const names[] = VM_SAVED_FILES;
    DIR *d = fd_entries(tree);
    bool ok = d != NULL;
    for (struct dirent *e; ok && (errno = 0, e = readdir(d)) != NULL;) {
        ok = str_eq(e->d_name, ".") || str_eq(e->d_name, "..");
        for (size_t i = 0; !ok && i < array_len(names); i++)
            ok = str_eq(e->d_name, names[i]) && is_missing_or_file_type(tree, names[i], S_IFREG);
    }
    ok = ok && errno == 0;
    if (d) closedir(d);
    return ok;
}

static bool has_expected_layout(const struct restore_dir *f, int tree) {
    if (f->what->place->kind == ORLOP__SNAP_PLACE__KIND__MEMORY)
        return !f->what->place->machine || has_only_vm_memory_files(tree);
    if (f->what->place->kind != ORLOP__SNAP_PLACE__KIND__ANONYMOUS)
        return !f->what->place->machine || (has_safe_volume_entries(tree, ".") &&
                                            (!is_volume_restore(f) || entry_exists(tree, "disk")));
    DIR *d = fd_entries(tree);
    bool ok = d != NULL;
    for (struct dirent *e; ok && (e = readdir(d)) != NULL;)
        ok = str_eq(e->d_name, ".") || str_eq(e->d_name, "..") ||
             has_safe_volume_entries(tree, e->d_name);
    if (d) closedir(d);
    return ok;
}

static uint64_t vm_disk_size(int dir, const char *folder) {
    char path[SNAPDIR_PATH_MAX + 8];
    struct stat st;
    snprintf(path, sizeof path, "%s/disk", folder);
    return fstatat(dir, path, &st, AT_SYMLINK_NOFOLLOW) < 0 ? 0 : (uint64_t) st.st_size;
}

static bool has_quota(const struct restore_dir *f) {
    return tenant_of(f->app).set && f->what->limit_bytes;
}

/* A root with a quota project belongs to a container, so its /disk is an untrusted ordinary
 * file. */
static uint64_t current_vm_disk_size(const struct restore_dir *f, const char *folder) {
    uint32_t project = 0;
    if (!f->present || quota_project_at(f->present, &project) < 0) return 0;
    if (project && f->what->place->kind == ORLOP__SNAP_PLACE__KIND__ROOT) return 0;
    auto_fd int present = open(f->present, O_PATH | O_DIRECTORY | O_CLOEXEC);
    return vm_disk_size(present, folder);
}

/* A guest can fill its disk, so the size must be within the limit, or that of the current disk,
 * which may predate the quota. An unlimited disk may only replace an unlimited one, because no
 * later `size` would shrink it. */
static bool disk_fits_size_limit(const struct restore_dir *f, int tree, const char *folder) {
    uint64_t bytes = vm_disk_size(tree, folder);
    if (bytes == MICROVM_UNLIMITED_BYTES && !is_volume_restore(f))
        return bytes == current_vm_disk_size(f, folder);
    return !f->what->place->machine || bytes <= f->what->limit_bytes ||
           bytes <= current_vm_disk_size(f, folder);
}

static bool all_disks_fit_size_limit(const struct restore_dir *f, int tree) {
    if (!has_quota(f)) return true;
    if (f->what->place->kind != ORLOP__SNAP_PLACE__KIND__ANONYMOUS)
        return !f->what->place->machine || disk_fits_size_limit(f, tree, ".");
    DIR *d = fd_entries(tree);
    bool ok = d != NULL;
    for (struct dirent *e; ok && (e = readdir(d)) != NULL;)
        ok = str_eq(e->d_name, "..") || disk_fits_size_limit(f, tree, e->d_name);
    if (d) closedir(d);
    return ok;
}

static uint64_t disk_allocated_bytes(int dir, const char *folder) {
    char path[SNAPDIR_PATH_MAX + 8];
    struct stat st;
    snprintf(path, sizeof path, "%s/disk", folder);
    if (fstatat(dir, path, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode) || !st.st_nlink)
        return 0;
    return (uint64_t) st.st_blocks * 512 / st.st_nlink;
}

/* No project quota covers a micro-VM's tree, so the files beside its disks are measured here. They
 * may be anonymous volumes of a container that it replaced. A root may contain only its disk. */
static int check_non_disk_files_quota(const struct restore_dir *f, int tree, struct err *err) {
    enum { FOLDERS_BYTES = 2 << 20 };
    uint64_t free_bytes = FOLDERS_BYTES, bytes, files;
    if (!has_quota(f) || !f->what->place->machine) return 0;
    int r = quota_measure(tree, &bytes, &files);
    if (r < 0) return err_set(err, r, "cannot measure a directory in %s", f->dir);
    if (f->what->place->kind == ORLOP__SNAP_PLACE__KIND__ROOT)
        return bytes <= free_bytes + disk_allocated_bytes(tree, ".")
                   ? 0
                   : err_say(err, -EDQUOT,
                             "the snapshot has unexpected files beside a micro-VM's root disk");
    DIR *d = fd_entries(tree);
    if (!d) return err_set(err, -errno, "cannot measure a directory in %s", f->dir);
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        if (!str_eq(e->d_name, "..")) free_bytes += disk_allocated_bytes(tree, e->d_name);
    closedir(d);
    if (bytes <= free_bytes || bytes - free_bytes <= f->what->limit_bytes) return 0;
    return err_say(err, -EDQUOT,
                   "the micro-VM's inherited anonymous volumes exceed its `size` of %llu MiB: `up "
                   "-V` drops them",
                   (unsigned long long) (f->what->limit_bytes >> 20));
}

/* Counts the files before restoring: no project quota limits a micro-VM's tree, and a small
 * imported snapshot can list very many files. */
static int check_file_count(const struct restore_dir *f, const struct snapstore *store,
                            const struct snapstore_id *id, struct err *err) {
    enum { ROOT_FILES = 16, OF_DISKS = 1024 };
    struct snapstore_tree tree;
    bool is_memory = f->what->place->kind == ORLOP__SNAP_PLACE__KIND__MEMORY;
    if (!f->what->place->machine || (!is_memory && !has_quota(f))) return 0;
    int r = snapstore_stat(store, id, &tree, err);
    if (r < 0) return r;
    if (is_memory)
        return tree.files <= 1 + VM_SAVED__COUNT
                   ? 0
                   : err_say(err, -EBADMSG,
                             "the snapshot has unexpected files in its saved memory");
    uint64_t most = f->what->place->kind == ORLOP__SNAP_PLACE__KIND__ROOT
                        ? ROOT_FILES
                        : OF_DISKS + quota_files(f->what->limit_bytes);
    if (tree.files <= 1 + most) return 0; /* 1 for the root directory */
    return err_say(err, -EDQUOT, "the snapshot has more than %llu files beside a micro-VM's disks",
                   (unsigned long long) most);
}

/* Checks the quota for leftover files before copying more. Refusing only the task's start would
 * still let repeated restores fill the disk. */
static int check_orphan_quota(const struct restore_dir *f, struct err *err) {
    Orlop__TaskSpec task = ORLOP__TASK_SPEC__INIT;
    if (is_volume_restore(f)) return 0;
    task.app = f->app;
    task.disk_bytes = f->disk_bytes;
    return orphans_check_within_quota(f->paths, &task, err);
}

/* Sets the quota while the directory is empty, so that all files count. */
static int create_partial_dir_with_quota(const struct restore_dir *f, int dir, struct err *err) {
    char path[SNAPDIR_PATH_MAX + 8];
    uint64_t bytes = f->what->place->machine ? 0 : f->what->limit_bytes;
    int r = fd_remove_tree(dir, "new");
    if (r == 0 && mkdirat(dir, "part", 0700) < 0) r = -errno;
    if (r < 0) return err_set(err, r, "cannot create a directory in %s", f->dir);
    snprintf(path, sizeof path, "%s/part", f->dir);
    uint64_t files = tenant_of(f->app).set ? quota_files(bytes) : 0;
    return bytes ? quota_limit_volume(f->paths, path, bytes, files, err) : 0;
}

/* Gives a cloned container a new machine-id. A micro-VM gets one at each start. */
static int renew_machine_id(const struct restore_dir *f, int tree, struct err *err) {
    char id[MACHINE_ID_DIGITS + 1];
    const Orlop__SnapPlace *p = f->what->place;
    if (!f->of_clone || p->kind != ORLOP__SNAP_PLACE__KIND__ROOT || p->machine) return 0;
    int r = machine_id_make(id);
    return r < 0 ? err_set(err, r, "cannot generate a machine-id")
                 : machine_id_replace(tree, id, err);
}

/* Only sandboxes are cloned with their memory, and usually many times. */
static bool uses_memory_cache(const struct restore_dir *f) {
    const Orlop__SnapPlace *p = f->what->place;
    return f->of_clone && p->machine && p->kind == ORLOP__SNAP_PLACE__KIND__MEMORY;
}

static int extract_and_validate_tree(const struct restore_dir *f, int part,
                                     const struct snapstore *store,
                                     const struct snapstore_restore *how, struct err *err) {
    int r = snapstore_restore(store, how, part, err);
    if (r == 0) r = renew_machine_id(f, part, err);
    if (r < 0) return r;
    if (!has_expected_layout(f, part))
        return err_say(err, -EBADMSG,
                       "the snapshot has links, devices or other files where volumes, disks or "
                       "memory should be");
    if (!all_disks_fit_size_limit(f, part))
        return err_say(err, -EDQUOT,
                       "a disk of the snapshot is larger than its `size` of %llu MiB, or was made "
                       "without a quota",
                       (unsigned long long) (f->what->limit_bytes >> 20));
    r = check_non_disk_files_quota(f, part, err);
    if (r == 0 && uses_memory_cache(f)) memory_cache_add(store, &how->tree, part);
    return r;
}

static int restore_into_staging_dir(const struct restore_dir *f, int dir,
                                    const struct snapstore *store,
                                    const struct snapstore_restore *how, struct err *err) {
    auto_fd int part = openat(dir, "part", O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (part < 0) return err_set(err, -errno, "cannot open a directory in %s", f->dir);
    bool is_linked = uses_memory_cache(f) && memory_cache_link_if_cached(store, &how->tree, part);
    int r = is_linked ? 0 : extract_and_validate_tree(f, part, store, how, err);
    if (r < 0) return r;
    if (uses_memory_cache(f))
        r = fd_replace_file(part, VM_SAVED_TREE, f->what->tree, strlen(f->what->tree), 0600);
    if (r == 0 && is_volume_restore(f)) r = staged_checksum_record(dir, "part");
    if (r == 0) r = fd_replace_file(dir, "tree", f->what->tree, strlen(f->what->tree), 0600);
    if (r == 0) r = move_durably(dir, "part", "new");
    if (r == 0) r = sync_directory(dir, "..");
    if (r == 0) r = sync_directory(dir, "../..");
    if (r == 0) r = sync_directory(dir, "../../..");
    return r < 0 ? err_set(err, r, "cannot write to %s", f->dir) : 0;
}

static bool read_staged_tree(int dir, struct snapstore_id *ret) {
    auto_free char *hex = NULL;
    return entry_exists(dir, "new") &&
           fd_read_file(dir, "tree", SNAPSTORE_HEX_MAX, &hex, NULL) == 0 &&
           snapstore_id_parse(hex, ret) == 0;
}

/* Another staging directory, whose files supply what the store lacks. A standby's store has no chunks. */
struct stage_base {
    int dir, files; /* -1: there is none */
    struct snapstore_id tree;
};

static void close_base(struct stage_base *b) {
    fd_close(&b->dir);
    fd_close(&b->files);
}

static bool open_base(const char *path, struct stage_base *b) {
    b->dir = path ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (b->dir >= 0 && read_staged_tree(b->dir, &b->tree))
        b->files = openat(b->dir, "new", O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (b->files < 0) close_base(b);
    return b->files >= 0;
}

/* A standby's swap lasts for months, so it may have staged TREE before the volumes changed their disk. Any other tree from
 * that time is only in the way. */
static void choose_base(const struct restore_dir *f, const struct snapstore_id *tree,
                        struct stage_base *b) {
    if (open_base(f->unused_dir, b) && snapstore_id_eq(&b->tree, tree)) return;
    close_base(b);
    (void) fd_remove_tree(AT_FDCWD, f->unused_dir);

    if (!open_base(f->base_dirs[0], b)) (void) open_base(f->base_dirs[1], b);
}

static int check_staged_files(int dir, const char *path, const struct snapstore *store,
                              struct err *err) {
    const int r = staged_checksum_verify(dir, "new", store->cancel);
    if (r == -EUCLEAN)
        return err_say(err, r,
                       "the files of the copy were changed; to use them anyway, delete %s/%s", path,
                       STAGED_CHECKSUM_FILE);
    return r < 0 ? err_set(err, r, "cannot check the files in %s", path) : 0;
}

/* Release 0.5 recorded no checksum, and a user deletes it to accept changed files. */
static void adopt_staged_files(const struct restore_dir *f, int dir) {
    if (!is_volume_restore(f) || entry_exists(dir, STAGED_CHECKSUM_FILE)) return;
    (void) staged_checksum_record(dir, "new"); /* a full disk must not prevent a failover */
}

/* If a different tree is already staged, only the difference is restored. */
static int stage_tree(const struct restore_dir *f, const struct snapstore *store,
                      struct snapstore_restore how, struct err *err) {
    struct snapstore_id has;
    struct snapstore_tree known;
    auto_fd int dir = open_staging_dir(f);
    if (dir < 0) return err_set(err, dir, "cannot create %s", f->dir);
    if (entry_exists(dir, "begun") || entry_exists(dir, "whole")) return 0;

    struct err changed = {0};
    const bool is_staged = read_staged_tree(dir, &has),
               is_intact = is_staged && check_staged_files(dir, f->dir, store, &changed) == 0,
               is_same_tree = is_staged && snapstore_id_eq(&has, &how.tree);
    if (is_same_tree && is_intact) {
        adopt_staged_files(f, dir);
        return 0;
    }
    if (is_same_tree && snapstore_check_has_data(store, &has, NULL) < 0)
        return err_say(err, changed.code, "%s", changed.text);

    int r = is_staged ? 0 : check_orphan_quota(f, err);
    if (r == 0) r = check_file_count(f, store, &how.tree, err);
    /* The staged files may be the last copy, which must not make way for a restore that cannot succeed. */
    if (r == 0 && is_staged && !how.base) r = snapstore_check_has_data(store, &how.tree, err);
    if (r < 0) return r;

    r = fd_remove_tree(dir, "part");
    /* An update in place would also change the files of the memory cache. */
    if (r == 0 && is_intact && !uses_memory_cache(f) &&
        snapstore_stat(store, &has, &known, NULL) == 0)
        how.from = &has;
    if (how.from) r = move_durably(dir, "new", "part");
    if (r < 0) return err_set(err, r, "cannot clean up %s", f->dir);
    if (!how.from) r = create_partial_dir_with_quota(f, dir, err);
    return r < 0 ? r : restore_into_staging_dir(f, dir, store, &how, err);
}

int restore_dir_stage(const struct restore_dir *f, const struct snapstore *store, struct err *err) {
    struct snapstore_restore how = {.obey_quotas = has_quota(f), .take_loose = f->last_of_tree};
    struct stage_base base = {.dir = -1, .files = -1};
    if (is_volume_restore(f) && snapdir_volume_has_driver_opts(f->present))
        return err_say(err, -EINVAL,
                       "cannot restore volume %s: it now has driver options, so Orlop does not "
                       "manage its files",
                       tenant_bare(f->what->place->volume));
    if (!*f->what->tree) return 0;
    if (snapstore_id_parse(f->what->tree, &how.tree) < 0)
        return err_say(err, -EINVAL, "invalid snapshot tree ID");

    if (is_volume_restore(f)) choose_base(f, &how.tree, &base);
    how.base = base.files >= 0 ? &base.tree : NULL;
    how.base_dir = base.files;
    const int r = stage_tree(f, store, how, err);

    if (r == -EBADMSG && how.base) (void) staged_checksum_invalidate(base.dir);
    if (r == 0 && is_volume_restore(f)) (void) fd_remove_tree(AT_FDCWD, f->unused_dir);
    close_base(&base);
    return r;
}

static int verify_staging_dir(const char *path, const struct snapstore_id *tree,
                              const struct snapstore *store, struct err *err) {
    struct snapstore_id has;
    auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0 || !read_staged_tree(dir, &has) || !snapstore_id_eq(&has, tree)) return -ENODATA;
    return check_staged_files(dir, path, store, err);
}

int restore_dir_verify(const struct restore_dir *f, const struct snapstore *store,
                       struct err *err) {
    struct snapstore_id tree;
    if (snapstore_id_parse(f->what->tree, &tree) < 0)
        return err_say(err, -EINVAL, "invalid snapshot tree ID");

    int r = verify_staging_dir(f->dir, &tree, store, err);
    if (r == -ENODATA) r = verify_staging_dir(f->unused_dir, &tree, store, err);
    return r == -ENODATA ? err_say(err, r, "%s is gone or unreadable", f->dir) : r;
}

/* ---- swap ---- */

/* A standby's staging directory is reused, so it may hold another tree than the leader has recorded. */
static bool is_other_tree_staged(const struct restore_dir *f, int dir) {
    auto_free char *staged = NULL;
    return *f->what->tree && fd_read_file(dir, "tree", SNAPSTORE_HEX_MAX, &staged, NULL) == 0 &&
           !str_eq(staged, f->what->tree);
}

static int link_from_current_volume(const struct restore_dir *f, int dir, const char *name) {
    char from[SNAPDIR_PATH_MAX + 8], to[16];
    snprintf(from, sizeof from, "%s/%s", f->present, name);
    snprintf(to, sizeof to, "whole/%s", name);
    return linkat(AT_FDCWD, from, dir, to, 0) == 0 || errno == EEXIST || errno == ENOENT ? 0
                                                                                         : -errno;
}

/* A volume has an owner (`app`) or a creation record (`made`). An existing volume keeps its own. */
static int write_volume_owner_metadata(const struct restore_dir *f, int dir) {
    const ProtobufCBinaryData *made = &f->what->made;
    if (entry_exists(dir, f->present)) {
        int r = link_from_current_volume(f, dir, "made");
        return r < 0 ? r : link_from_current_volume(f, dir, "app");
    }
    return made->len ? fd_replace_file(dir, "whole/made", made->data, made->len, 0600)
                     : fd_replace_file(dir, "whole/app", f->app, strlen(f->app), 0600);
}

static int assemble_volume(const struct restore_dir *f, int dir) {
    bool machine = f->what->place->machine;
    const char *from = machine ? "new/disk" : "new", *to = machine ? "whole/disk" : "whole/_data";
    if (!entry_exists(dir, from) && !entry_exists(dir, to)) return -ENODATA;
    int r = fd_mkdirs(dir, "whole", 0711);
    if (r == 0 && machine) r = fd_mkdirs(dir, "whole/_data", 0755);
    if (r == 0) r = write_volume_owner_metadata(f, dir);
    return r < 0 || entry_exists(dir, to) ? r : move_durably(dir, from, to);
}

static int make_volumes_dir(const struct restore_dir *f) {
    char all[SNAPDIR_PATH_MAX];
    snprintf(all, sizeof all, "%.*s", (int) (strrchr(f->present, '/') - f->present), f->present);
    int r = volumes_make_home(all);
    return r < 0 ? r : sync_parent(AT_FDCWD, all);
}

static int swap_volume_directories(const struct restore_dir *f, int dir,
                                   const struct volume_hold *hold) {
    bool has_tree = *f->what->tree != 0;
    int r = 0;
    if (!entry_exists(dir, "begun")) {
        if (has_tree) r = assemble_volume(f, dir);
        if (r == 0) r = make_volumes_dir(f);
        if (r == 0) r = fd_replace_file(dir, "begun", "", 0, 0600);
    }
    if (r == 0) r = volume_hold_set_record_aside(hold, dir);
    if (r < 0 || (has_tree && !entry_exists(dir, "whole"))) return r;
    if (!entry_exists(dir, "old") && entry_exists(dir, f->present))
        r = move_durably(dir, f->present, "old");
    return r < 0 || !has_tree ? r : move_durably(dir, "whole", f->present);
}

static int swap_volume(const struct restore_dir *f, int dir) {
    struct volume_hold hold;
    int r = volume_hold_begin(&hold, f->paths, f->what->place->volume);
    if (r < 0) return r;

    r = swap_volume_directories(f, dir, &hold);
    volume_hold_end(&hold);
    return r;
}

/* `new` stays staged until the next task moves it into its own directory. */
static int move_container_files_aside(const struct restore_dir *f, int dir) {
    if (entry_exists(dir, "begun")) return 0;
    if (*f->what->tree && !entry_exists(dir, "new")) return -ENODATA;
    int r = f->present && !entry_exists(dir, "old") ? move_durably(dir, f->present, "old") : 0;
    if (r == -ENOENT && !entry_exists(dir, f->present)) r = 0; /* its container was just removed */
    return r < 0 ? r : fd_replace_file(dir, "begun", "", 0, 0600);
}

int restore_dir_swap(const struct restore_dir *f, struct err *err) {
    auto_fd int dir = open_staging_dir(f);
    int r = dir < 0 ? dir : sync_directory(dir, "..");
    if (r == 0 && is_other_tree_staged(f, dir)) r = -ENODATA;
    if (r == 0) r = is_volume_restore(f) ? swap_volume(f, dir) : move_container_files_aside(f, dir);
    if (r == -ENODATA) return err_say(err, r, "the files staged for the restore no longer exist");
    return r < 0 ? err_set(err, r, "cannot swap in the restored files in %s", f->dir) : 0;
}

/* --- undo ------------------------------------------------------------------------------------- */

static int move_replacement_aside(const struct restore_dir *f, int dir, bool was_replaced) {
    if (entry_exists(dir, "undone")) return 0;
    return was_replaced && f->present && entry_exists(dir, f->present)
               ? move_durably(dir, f->present, "undone")
               : fd_replace_file(dir, "undone", "", 0, 0600);
}

static int undo_volume(const struct restore_dir *f, int dir) {
    struct volume_hold hold;
    int r = volume_hold_begin(&hold, f->paths, f->what->place->volume);
    if (r < 0) return r;

    const bool was_replaced =
        *f->what->tree ? !entry_exists(dir, "whole") : entry_exists(dir, "old");
    r = move_replacement_aside(f, dir, was_replaced);
    if (r == 0 && entry_exists(dir, "old")) r = move_durably(dir, "old", f->present);
    if (r == 0) r = volume_hold_restore_record(&hold, dir);
    volume_hold_end(&hold);
    return r;
}

int restore_dir_undo(const struct restore_dir *f, struct err *err) {
    auto_fd int dir = open(f->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (dir < 0) return errno == ENOENT ? 0 : err_set(err, -errno, "cannot open %s", f->dir);
    if (!entry_exists(dir, "begun")) return 0;

    const int r = is_volume_restore(f) ? undo_volume(f, dir) : move_replacement_aside(f, dir, true);
    return r < 0 ? err_set(err, r, "cannot restore the previous files in %s", f->dir) : 0;
}
