// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/quota.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/dqblk_xfs.h>
#include <linux/fs.h>
#include <linux/quota.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>

#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/os.h"
#include "proto/platform/sys.h"
#include "runtime/fs/walk.h"

enum {
    BLOCK_BYTES = 1024, /* of a struct if_dqblk, whatever the file system's are */
    FILE_BYTES = 16 << 10,
    PROJECTS_OF_INODE = 1 << 16,
    FILES_MIN = 1 << 16, /* more than an image writes that has little room */
};

static int call(int dir, unsigned command, uint32_t project, void *data) {
    return sys_quotactl_fd(dir, QCMD(command, PRJQUOTA), project, data);
}

/* Accounting alone would let a limit be set that nobody enforces. */
static bool is_enforced(int dir) {
    struct fs_quota_stat q = {0};
    return call(dir, Q_XGETQSTAT, 0, &q) == 0 && q.qs_flags & FS_QUOTA_PDQ_ENFD;
}

/* What is made in DIR from now on belongs to PROJECT, too. */
static int set_project(int dir, uint32_t project) {
    struct fsxattr x;
    if (ioctl(dir, FS_IOC_FSGETXATTR, &x) < 0) return -errno;
    x.fsx_projid = project;
    x.fsx_xflags |= FS_XFLAG_PROJINHERIT;
    return ioctl(dir, FS_IOC_FSSETXATTR, &x) < 0 ? -errno : 0;
}

/* No two directories have one inode: its number names the project, in the upper half, where
 * people's own projects (/etc/projid) are not. XFS puts the group of blocks into the upper bits of
 * a number and spreads directories over all groups, each with the same lower bits: those must
 * differ then. The limit outlives the task, until the next directory with this inode has one. */
uint32_t quota_project(uint64_t inode) {
    return ((uint32_t) inode ^ (uint32_t) (inode >> 31) * UINT32_C(0x9e3779b1)) | UINT32_C(1) << 31;
}

static uint32_t nth_project(uint64_t inode, uint32_t n) {
    return (quota_project(inode) + n * UINT32_C(0x85ebca6b)) | UINT32_C(1) << 31;
}

/* 0: DIR is in none, or in that of another directory. */
static uint32_t own_project(int dir) {
    struct stat st;
    struct fsxattr x;
    if (fstat(dir, &st) < 0 || ioctl(dir, FS_IOC_FSGETXATTR, &x) < 0) return 0;
    for (uint32_t n = 0; x.fsx_projid >> 31 && n < PROJECTS_OF_INODE; n++)
        if (x.fsx_projid == nth_project(st.st_ino, n)) return x.fsx_projid;
    return 0;
}

int quota_read(int home, uint32_t project, struct quota_use *ret) {
    struct if_dqblk has = {0};
    int r = call(home, Q_GETQUOTA, project, &has);
    *ret = (struct quota_use){.bytes = has.dqb_curspace,
                              .files = has.dqb_curinodes,
                              .most_bytes = has.dqb_bhardlimit * BLOCK_BYTES};
    return r < 0 && r != -ENOENT ? r : 0; /* xfs has never heard of it */
}

const char *quota_note_path(const struct paths *p, uint32_t project,
                            char buf[static PATHS_FULL_MAX]) {
    snprintf(buf, PATHS_FULL_MAX, "%s/" QUOTA_NOTES "/%u", p->state, project);
    return buf;
}

/* Its own, or else one without files. An earlier directory with its inode, maybe another tenant's, may have left some:
 * links in anonymous volumes, and what is still open. They would take of this one's room. */
static int project_of(const struct paths *p, int dir, uint32_t *ret) {
    char note[PATHS_FULL_MAX];
    struct stat st;
    if ((*ret = own_project(dir))) return 0;
    if (fstat(dir, &st) < 0) return -errno;
    for (uint32_t n = 0; n < PROJECTS_OF_INODE; n++) {
        struct quota_use has;
        struct stat noted;
        *ret = nth_project(st.st_ino, n);
        int r = quota_read(dir, *ret, &has);
        if (r < 0) return r;
        if (!has.files && lstat(quota_note_path(p, *ret, note), &noted) < 0) return 0;
    }
    return -EUSERS;
}

static int open_dir(const char *path) {
    return open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

int quota_project_at(const char *path, uint32_t *ret) {
    auto_fd int dir = open_dir(path);
    if (dir < 0) return -errno;
    *ret = own_project(dir);
    return 0;
}

bool quota_is_limited(const char *path) {
    struct fsxattr x;
    struct quota_use has;
    auto_fd int dir = open_dir(path);
    return dir >= 0 && ioctl(dir, FS_IOC_FSGETXATTR, &x) == 0 && x.fsx_projid >> 31 &&
           quota_read(dir, x.fsx_projid, &has) == 0 && has.most_bytes;
}

bool quota_is_offered(const char *path) {
    auto_fd int dir = open_dir(path);
    return dir >= 0 && is_enforced(dir);
}

static int check_enforced(int dir, const char *path, struct err *err) {
    if (is_enforced(dir)) return 0;
    return err_say(err, -EOPNOTSUPP,
                   "this node cannot enforce disk quotas: the file system of %s must be ext4 "
                   "(created with -O quota,project) or xfs, mounted with prjquota",
                   path);
}

uint64_t quota_files(uint64_t bytes) {
    uint64_t n = bytes / FILE_BYTES;
    return bytes && n < FILES_MIN ? FILES_MIN : n;
}

int quota_set(int dir, uint32_t project, uint64_t bytes, uint64_t files) {
    struct if_dqblk limit = {.dqb_bhardlimit = (bytes + BLOCK_BYTES - 1) / BLOCK_BYTES,
                             .dqb_ihardlimit = files,
                             .dqb_valid = QIF_LIMITS};
    return call(dir, Q_SETQUOTA, project, &limit);
}

struct found {
    uint64_t bytes, files;
    uint64_t left; /* links and the like: they cannot be opened, and so stay in their project */
};

struct move {
    uint32_t project; /* 0: only measure */
    struct found *found;
};

static int move_entry(const struct walk_entry *e, void *ctx) {
    const struct move *m = ctx;
    struct fsxattr x;
    if (e->error) return e->error;
    bool is_dir = S_ISDIR(e->st.st_mode), movable = is_dir || S_ISREG(e->st.st_mode);
    m->found->bytes += (uint64_t) e->st.st_blocks * 512 / walk_links(e);
    m->found->files++;
    m->found->left += !movable;
    if (!movable || (!m->project && !is_dir)) return 0;
    auto_fd int fd = os_reopen_to_read(e->handle);
    if (fd < 0) return fd;
    if (is_dir) {
        int r = m->project ? set_project(fd, m->project) : 0;
        return r < 0 ? r : walk_children(e, WALK_HANDLES, move_entry, ctx);
    }
    if (ioctl(fd, FS_IOC_FSGETXATTR, &x) < 0) return -errno;
    x.fsx_projid = m->project;
    return ioctl(fd, FS_IOC_FSSETXATTR, &x) < 0 ? -errno : 0;
}

static int move_tree(int dir, uint32_t project, struct found *found) {
    return walk_dir(dir, WALK_HANDLES, move_entry, &(struct move){project, found});
}

int quota_measure(int dir, uint64_t *ret_bytes, uint64_t *ret_files) {
    struct found has = {0};
    int r = move_tree(dir, 0, &has);
    *ret_bytes = has.bytes;
    *ret_files = has.files;
    return r;
}

int quota_limit(const struct paths *p, const char *upper, const char *work, uint64_t bytes,
                uint64_t files, struct err *err) {
    auto_fd int u = open_dir(upper);
    auto_fd int w = open_dir(work);
    if (u < 0 || w < 0) return err_set(err, -errno, "cannot open %s and %s", upper, work);
    uint32_t project = 0;
    int r = check_enforced(u, upper, err);
    if (r < 0) return r;
    r = project_of(p, u, &project);
    if (r == 0) r = quota_set(u, project, bytes, files);
    /* A swap may have brought a micro-VM's disk, which would grow outside of the project. */
    if (r == 0 && files && !own_project(u)) r = move_tree(u, project, &(struct found){0});
    if (r == 0) r = set_project(u, project);
    if (r == 0) r = set_project(w, project);
    return r < 0 ? err_set(err, r, "cannot set a disk quota on %s", upper) : 0;
}

/* Each root is another project: what stayed in that of the last one would have its room as well, for each update. DIR
 * itself is marked last, so that an agent that dies meanwhile begins again. */
int quota_join(const struct paths *p, const char *path, const char *upper, uint64_t bytes,
               struct err *err) {
    struct fsxattr x = {0};
    struct found has = {0};
    auto_fd int u = open_dir(upper);
    auto_fd int dir = open_dir(path);
    uint32_t project = 0;
    if (u < 0 || dir < 0) return err_set(err, -errno, "cannot open %s and %s", upper, path);
    int r = project_of(p, u, &project);
    if (r == 0 && ioctl(dir, FS_IOC_FSGETXATTR, &x) < 0) r = -errno;
    if (r == 0 && x.fsx_projid != project) r = move_tree(dir, project, &has);
    if (r == -EDQUOT || (r == 0 && (has.bytes > bytes || has.left > quota_files(bytes))))
        return err_say(err, -EFBIG,
                       "anonymous volumes exceed the container's disk limit of %llu MiB: raise "
                       "`storage_opt: size`, or replace them with `up -V`",
                       (unsigned long long) (bytes >> 20));
    if (r == 0) r = set_project(dir, project);
    return r < 0 ? err_set(err, r, "cannot set a disk quota on %s", path) : 0;
}

int quota_limit_volume(const struct paths *p, const char *path, uint64_t bytes, uint64_t files,
                       struct err *err) {
    auto_fd int dir = open_dir(path);
    uint32_t project = 0;
    if (dir < 0) return err_set(err, -errno, "cannot open %s", path);
    if (!bytes) /* it may have had a limit */
        return (project = own_project(dir)) ? quota_set(dir, project, 0, 0) : 0;
    int r = check_enforced(dir, path, err);
    if (r < 0) return r;
    r = project_of(p, dir, &project);
    if (r == 0) r = quota_set(dir, project, bytes, files);
    if (r == 0) r = set_project(dir, project);
    return r < 0 ? err_set(err, r, "cannot set a disk quota on %s", path) : 0;
}

/* Beside the volume's files, where no container and no snapshot comes. */
#define BEFORE "../before"

static int read_before(int dir, struct quota_use *ret) {
    auto_free char *text = NULL;
    unsigned long long bytes = 0, files = 0;
    int r = fd_read_file(dir, BEFORE, 64, &text, NULL);
    if (r == 0 && sscanf(text, "%llu %llu", &bytes, &files) != 2) r = -EIO;
    *ret = (struct quota_use){.bytes = bytes, .files = files};
    return r == -ENOENT ? 0 : r;
}

/* A file outside of the project could grow for ever. DIR itself is marked last, as by quota_join. */
static int take_in(const struct paths *p, int dir) {
    char text[64];
    struct found found = {0};
    struct quota_use has = {0};
    uint32_t project = 0;
    int r = project_of(p, dir, &project);
    if (r == 0) r = quota_set(dir, project, 0, 0);
    if (r == 0) r = move_tree(dir, project, &found);
    if (r == 0) r = quota_read(dir, project, &has);
    if (r < 0) return r;
    snprintf(text, sizeof text, "%llu %llu", (unsigned long long) has.bytes,
             (unsigned long long) has.files);
    if (has.files) r = fd_replace_file(dir, BEFORE, text, strlen(text), 0600);
    return r < 0 ? r : set_project(dir, project);
}

int quota_limit_tenants_volume(const struct paths *p, const char *path, uint64_t bytes,
                               struct err *err) {
    struct quota_use before = {0};
    auto_fd int dir = open_dir(path);
    int r = dir < 0 ? -errno : 0;
    if (r == 0 && bytes && is_enforced(dir) && !own_project(dir)) r = take_in(p, dir);
    if (r == 0 && bytes) r = read_before(dir, &before);
    if (r < 0) return err_set(err, r, "cannot set a disk quota on %s", path);
    return quota_limit_volume(p, path, bytes + before.bytes, quota_files(bytes) + before.files,
                              err);
}
