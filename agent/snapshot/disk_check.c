// SPDX-License-Identifier: Apache-2.0
#include "agent/snapshot/disk_check.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <linux/magic.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "proto/base/buf.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/siphash.h"
#include "proto/base/str.h"
#include "proto/platform/sys.h"

#define DISK_RECORDS "disks"

enum { DISK_SAMPLE_FILES = 250, DISK_SAMPLE_DEPTH = 32, DISK_MISSING_PERCENT = 10 };
enum { DISK_RECORD_MAX_BYTES = 1 << 30 };

/* The file format. The sample has the files with the lowest path hashes, in order, so two copies of a directory yield
 * the same one. */
struct disk_record {
    uint64_t filesystem, n_files;
    struct sampled_file {
        uint64_t path_hash;
        int64_t mtime_s;
    } files[DISK_SAMPLE_FILES];
};

/* In its file, a record is followed by the path hashes of the directories that have files at any depth. */
struct disk_scan {
    struct disk_record record;
    struct buf directories;
    const char *saved; /* the directories of the last backup */
    size_t saved_len;
    char replaced[NAME_MAX + 1]; /* one of those that is now a mount point */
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

static bool is_hash_in_sample_range(const struct disk_record *d, uint64_t path_hash) {
    return d->n_files < DISK_SAMPLE_FILES || path_hash <= d->files[DISK_SAMPLE_FILES - 1].path_hash;
}

static void sample_file(struct disk_record *d, int dir, const char *name, uint64_t path_hash) {
    struct stat st;
    if (!is_hash_in_sample_range(d, path_hash) ||
        fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode))
        return;
    size_t i = d->n_files < DISK_SAMPLE_FILES ? d->n_files++ : DISK_SAMPLE_FILES - 1;
    for (; i && d->files[i - 1].path_hash > path_hash; i--) d->files[i] = d->files[i - 1];
    d->files[i] = (struct sampled_file){path_hash, st.st_mtime};
}

static void detect_mount_over_saved_dir(struct disk_scan *scan, const char *name,
                                        uint64_t path_hash) {
    for (size_t i = 0; i + sizeof path_hash <= scan->saved_len; i += sizeof path_hash)
        if (memcmp(scan->saved + i, &path_hash, sizeof path_hash) == 0)
            snprintf(scan->replaced, sizeof scan->replaced, "%s", name);
}

/* Returns whether the directory has files. The app is running, so entries can vanish. The capture that follows
 * reports those that cannot be read. */
static bool sample_directory(struct disk_scan *scan, int parent, const char *name,
                             uint64_t path_hash, int depth) {
    int fd = sys_openat2(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0,
                         RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV);
    bool has_files = false;
    if (fd == -EXDEV) detect_mount_over_saved_dir(scan, name, path_hash);
    if (fd < 0) return fd == -ENOTDIR;
    DIR *dir = fdopendir(fd);
    if (!dir) {
        fd_close(&fd);
        return false;
    }
    for (const struct dirent *e; (e = readdir(dir));) {
        if (str_eq(e->d_name, ".") || str_eq(e->d_name, "..")) continue;
        const uint64_t hash = seeded_hash(path_hash, e->d_name, strlen(e->d_name));
        sample_file(&scan->record, fd, e->d_name, hash);
        if ((e->d_type == DT_DIR || e->d_type == DT_UNKNOWN) && depth < DISK_SAMPLE_DEPTH)
            has_files |= sample_directory(scan, fd, e->d_name, hash, depth + 1);
        else
            has_files = true;
    }
    closedir(dir);
    if (has_files) buf_add(&scan->directories, &path_hash, sizeof path_hash);
    return has_files;
}

/* A reinitialized database has the same file names, but none of the modification times. An outdated copy has older
 * ones. Some files may be missing, because the app has run since the last backup. */
static bool sample_matches_last_backup(const struct disk_record *now,
                                       const struct disk_record *before) {
    size_t n = 0, unchanged = 0, missing = 0;
    for (size_t k = 0;
         n < before->n_files && is_hash_in_sample_range(now, before->files[n].path_hash); n++) {
        const struct sampled_file *f = &before->files[n];
        while (k < now->n_files && now->files[k].path_hash < f->path_hash) k++;
        const bool found = k < now->n_files && now->files[k].path_hash == f->path_hash;
        unchanged += found && now->files[k].mtime_s == f->mtime_s;
        missing += !found || now->files[k].mtime_s < f->mtime_s;
    }
    return !before->n_files || (unchanged && 100 * missing <= DISK_MISSING_PERCENT * n);
}

/* ---- records ---- */

static bool is_on_state_disk(const struct paths *p, int dir) {
    struct stat state, st;
    return stat(p->state, &state) == 0 && fstat(dir, &st) == 0 && state.st_dev == st.st_dev;
}

static int scan_source(const struct snapstore_source *source, struct disk_scan *scan) {
    int r = identify_filesystem(source->folder, &scan->record.filesystem);
    if (r < 0) return r;
    if (source->only)
        sample_file(&scan->record, source->folder, source->only, 0);
    else
        sample_directory(scan, source->folder, ".", 0, 0);
    return buf_error(&scan->directories);
}

/* PATH is the file of the record BEFORE. */
static int check_same_disk_as_last_backup(struct disk_scan *now, const struct disk_record *before,
                                          const char *name, const char *path, struct err *err) {
    if (now->record.filesystem != before->filesystem &&
        !sample_matches_last_backup(&now->record, before))
        return err_say(err, -ENODATA,
                       "%.50s is on another disk with other files: restore it, or accept "
                       "this with `rm %s`",
                       name, path);
    if (!*now->replaced) return 0;
    str_make_printable(now->replaced, "");
    return err_say(
        err, -ENODATA,
        "%.40s has a disk mounted on its saved directory %.20s: accept this with `rm %s`", name,
        now->replaced, path);
}

/* OLD is the file's content. */
static int save_disk_record(const struct paths *p, const char *path, const struct disk_scan *scan,
                            const char *old, size_t old_len, struct err *err) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* writers share a temporary file */
    char dir[PATHS_FULL_MAX];
    const size_t len = sizeof scan->record + scan->directories.len;
    auto_free char *data = mem_alloc(len);
    if (!data) return err_set(err, -ENOMEM, "cannot write %s", path);
    memcpy(data, &scan->record, sizeof scan->record);
    memcpy(data + sizeof scan->record, buf_str(&scan->directories), scan->directories.len);
    if (old && len == old_len && memcmp(data, old, len) == 0) return 0;
    int r = fd_mkdirs(AT_FDCWD, paths_state(p, DISK_RECORDS, dir), 0700);
    pthread_mutex_lock(&lock);
    if (r == 0) r = fd_replace_file(AT_FDCWD, path, data, len, 0600);
    pthread_mutex_unlock(&lock);
    return r < 0 ? err_set(err, r, "cannot write %s", path) : 0;
}

static int parse_record(const char *data, size_t len, struct disk_record *ret,
                        struct disk_scan *scan) {
    if (len < sizeof *ret) return -EBADMSG;
    memcpy(ret, data, sizeof *ret);
    scan->saved = data + sizeof *ret;
    scan->saved_len = len - sizeof *ret;
    return ret->n_files <= DISK_SAMPLE_FILES ? 0 : -EBADMSG;
}

int disk_check_source_not_replaced(const struct paths *p, const char *name,
                                   const struct snapstore_source *source, struct err *err) {
    char file[32], path[PATHS_FULL_MAX];
    struct disk_record before = {0};
    struct disk_scan now = {0};
    auto_free char *old = NULL;
    size_t old_len = 0;
    snprintf(file, sizeof file, DISK_RECORDS "/%016" PRIx64, seeded_hash(0, name, strlen(name)));
    int r =
        fd_read_file(AT_FDCWD, paths_state(p, file, path), DISK_RECORD_MAX_BYTES, &old, &old_len);
    if (r == 0) r = parse_record(old, old_len, &before, &now);
    if (r < 0 && r != -ENOENT) return err_set(err, r, "cannot read %s", path);
    /* Such a volume is lost together with the node's state, which the scheduler detects. */
    if (r == -ENOENT && *name != '/' && is_on_state_disk(p, source->folder)) return 0;
    buf_init(&now.directories, DISK_RECORD_MAX_BYTES - sizeof before);
    r = scan_source(source, &now);
    if (r < 0) err_set(err, r, "cannot examine the file system of %.100s", name);
    if (r == 0) r = check_same_disk_as_last_backup(&now, &before, name, path, err);
    if (r == 0) r = save_disk_record(p, path, &now, old, old_len, err);
    buf_fini(&now.directories);
    return r;
}
