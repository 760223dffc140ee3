// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/disk_check.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/siphash.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

#define DISK_RECORDS "disks"

enum { DISK_SAMPLE_FILES = 250, DISK_SAMPLE_DEPTH = 32, DISK_MISSING_PERCENT = 10 };

/* Stored as it is. The sample has the files with the lowest path hashes, in order, so two copies of a directory yield
 * the same one. */
struct disk_record {
    uint64_t filesystem, n_files;
    struct sampled_file {
        uint64_t path_hash;
        int64_t mtime_s;
    } files[DISK_SAMPLE_FILES];
};

static uint64_t seeded_hash(uint64_t seed, const void *data, size_t len) {
    uint8_t key[SIPHASH_KEY_LEN] = {0};
    memcpy(key, &seed, sizeof seed);
    return siphash(key, data, len);
}

/* ---- the file system ---- */

static int stat_mount_root(int dir, struct statx *ret) {
    auto_fd int parent = -1;
    for (int depth = 0; depth < PATH_MAX / 2; depth++) {
        if (statx(dir, "", AT_EMPTY_PATH, STATX_INO | STATX_BTIME, ret) < 0) return -errno;
        if (ret->stx_attributes & STATX_ATTR_MOUNT_ROOT) break;
        if ((dir = openat(dir, "..", O_PATH | O_CLOEXEC)) < 0) return -errno;
        fd_close(&parent);
        parent = dir;
    }
    return 0;
}

/* The ID must survive a reboot. f_fsid derives from the UUID on ext4 and btrfs, but is the device number on XFS. A
 * tmpfs is expected to come back empty, so all have the ID 0. */
static int identify_filesystem(int dir, uint64_t *ret) {
    struct statx root = {0};
    struct statfs fs;
    uint64_t fsid;
    if (fstatfs(dir, &fs) < 0) return -errno;
    int r = stat_mount_root(dir, &root);
    if (r < 0) return r;
    memcpy(&fsid, &fs.f_fsid, sizeof fsid);
    if (fsid == makedev(root.stx_dev_major, root.stx_dev_minor)) fsid = 0;
    const uint64_t parts[] = {(uint64_t) fs.f_type, fsid, root.stx_ino,
                              (uint64_t) root.stx_btime.tv_sec, root.stx_btime.tv_nsec};
    *ret = fs.f_type == TMPFS_MAGIC ? 0 : seeded_hash(0, parts, sizeof parts);
    return 0;
}

/* ---- the sample ---- */

static bool sample_covers(const struct disk_record *d, uint64_t path_hash) {
    return d->n_files < DISK_SAMPLE_FILES || path_hash <= d->files[DISK_SAMPLE_FILES - 1].path_hash;
}

static void sample_file(struct disk_record *d, int dir, const char *name, uint64_t path_hash) {
    struct stat st;
    if (!sample_covers(d, path_hash) || fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0 ||
        !S_ISREG(st.st_mode))
        return;
    size_t i = d->n_files < DISK_SAMPLE_FILES ? d->n_files++ : DISK_SAMPLE_FILES - 1;
    for (; i && d->files[i - 1].path_hash > path_hash; i--) d->files[i] = d->files[i - 1];
    d->files[i] = (struct sampled_file){path_hash, st.st_mtime};
}

/* The app is running, so entries can vanish. The capture that follows reports those that cannot be read. */
static void sample_directory(struct disk_record *d, int parent, const char *name,
                             uint64_t path_hash, int depth) {
    int fd = sys_openat2(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0,
                         RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
    if (fd < 0) return;
    DIR *dir = fdopendir(fd);
    if (!dir) {
        fd_close(&fd);
        return;
    }
    for (const struct dirent *e; (e = readdir(dir));) {
        if (str_eq(e->d_name, ".") || str_eq(e->d_name, "..")) continue;
        const uint64_t hash = seeded_hash(path_hash, e->d_name, strlen(e->d_name));
        sample_file(d, fd, e->d_name, hash);
        if ((e->d_type == DT_DIR || e->d_type == DT_UNKNOWN) && depth < DISK_SAMPLE_DEPTH)
            sample_directory(d, fd, e->d_name, hash, depth + 1);
    }
    closedir(dir);
}

/* A reinitialized database has the same file names, but none of the modification times. An outdated copy has older
 * ones. Some files may be missing, because the app has run since the last backup. */
static bool has_sampled_files(const struct disk_record *now, const struct disk_record *before) {
    size_t n = 0, unchanged = 0, missing = 0;
    for (size_t k = 0; n < before->n_files && sample_covers(now, before->files[n].path_hash); n++) {
        const struct sampled_file *f = &before->files[n];
        while (k < now->n_files && now->files[k].path_hash < f->path_hash) k++;
        const bool found = k < now->n_files && now->files[k].path_hash == f->path_hash;
        unchanged += found && now->files[k].mtime_s == f->mtime_s;
        missing += !found || now->files[k].mtime_s < f->mtime_s;
    }
    return !before->n_files || (unchanged && 100 * missing <= DISK_MISSING_PERCENT * n);
}

/* ---- records ---- */

static int read_disk_record(const char *path, struct disk_record *ret) {
    auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? -errno : fd_read_full(fd, ret, sizeof *ret);
    if (n < 0) return (int) n;
    return n == sizeof *ret && ret->n_files <= DISK_SAMPLE_FILES ? 0 : -EBADMSG;
}

static bool is_on_state_disk(const struct paths *p, int dir) {
    struct stat state, st;
    return stat(p->state, &state) == 0 && fstat(dir, &st) == 0 && state.st_dev == st.st_dev;
}

int disk_check_source(const struct paths *p, const char *name,
                      const struct snapstore_source *source, struct err *err) {
    char file[32], path[PATHS_FULL_MAX], dir[PATHS_FULL_MAX];
    struct disk_record before = {0}, now = {0};
    snprintf(file, sizeof file, DISK_RECORDS "/%016" PRIx64, seeded_hash(0, name, strlen(name)));
    int r = read_disk_record(paths_state(p, file, path), &before);
    if (r < 0 && r != -ENOENT) return err_set(err, r, "cannot read %s", path);
    /* Such a volume is lost together with the node's state, which the scheduler detects. */
    if (r == -ENOENT && *name != '/' && is_on_state_disk(p, source->folder)) return 0;
    r = identify_filesystem(source->folder, &now.filesystem);
    if (r < 0) return err_set(err, r, "cannot identify the file system of %.100s", name);
    if (source->only)
        sample_file(&now, source->folder, source->only, 0);
    else
        sample_directory(&now, source->folder, ".", 0, 0);
    if (now.filesystem != before.filesystem && !has_sampled_files(&now, &before))
        return err_say(err, -ENODATA,
                       "%.50s is on another disk with other files: restore it, or accept "
                       "this with `rm %s`",
                       name, path);
    if (memcmp(&now, &before, sizeof now) == 0) return 0;
    r = fd_mkdirs(AT_FDCWD, paths_state(p, DISK_RECORDS, dir), 0700);
    if (r == 0) r = fd_replace_file(AT_FDCWD, path, &now, sizeof now, 0600);
    return r < 0 ? err_set(err, r, "cannot write %s", path) : 0;
}
