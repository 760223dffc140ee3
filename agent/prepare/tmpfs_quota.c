// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/tmpfs_quota.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "agent/prepare/dirs.h"
#include "proto/base/fd.h"
#include "proto/model/tenant.h"

/* A symlink in a container's private directory whose target is "<tenant>@". */
#define OWNER "tenant"

/* An empty file counts as one block, because it also uses kernel memory. */
static uint64_t bytes_to_blocks(const struct room *room, uint64_t bytes) {
    return bytes ? (bytes + room->block - 1) / room->block : 1;
}

static bool dir_belongs_to_tenant(int all, const char *subdir, const char *app) {
    char path[NAME_MAX + sizeof "/" OWNER], owner[TENANT_FULL_MAX] = "";
    snprintf(path, sizeof path, "%s/" OWNER, subdir);
    return readlinkat(all, path, owner, sizeof owner - 1) > 0 && tenant_same(owner, app);
}

/* A directory that was removed concurrently counts as empty. */
static int count_directory(struct room *room, const char *all, const char *subdir) {
    char path[PREPARE_PATH_MAX + NAME_MAX + 8];
    snprintf(path, sizeof path, "%s/%s", all, subdir);
    DIR *d = opendir(path);
    if (!d) return errno == ENOENT ? 0 : -errno;
    struct stat st;
    for (struct dirent *e; (e = readdir(d)) != NULL;)
        if (e->d_type == DT_REG && fstatat(dirfd(d), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0)
            room->used += bytes_to_blocks(room, (uint64_t) st.st_size);
    closedir(d);
    return 0;
}

static int measure_tenant_usage(struct room *room, const char *dir) {
    char all[PREPARE_PATH_MAX + sizeof "/.."];
    snprintf(all, sizeof all, "%s/..", dir);
    DIR *d = opendir(all);
    if (!d) return -errno;
    int r = 0;
    for (struct dirent *e; r == 0 && (e = readdir(d)) != NULL;)
        if (*e->d_name != '.' && dir_belongs_to_tenant(dirfd(d), e->d_name, room->app))
            r = count_directory(room, all, e->d_name);
    closedir(d);
    return r;
}

int tmpfs_quota_load_usage(struct room *room, const char *dir, const char *app, struct err *err) {
    *room = (struct room){0};
    if (!tenant_of(app).set) return 0;
    char path[PREPARE_PATH_MAX + sizeof "/" OWNER], owner[TENANT_FULL_MAX];
    struct statfs fs;
    snprintf(path, sizeof path, "%s/" OWNER, dir);
    if (symlink(tenant_beside(app, "", owner), path) < 0)
        return err_set(err, -errno, "cannot create %s", path);
    if (statfs(dir, &fs) < 0) return err_set(err, -errno, "cannot stat %s", dir);
    uint64_t reserved = fs.f_blocks / 4;
    *room = (struct room){.app = app,
                          .block = (uint64_t) fs.f_bsize,
                          .share = fs.f_blocks / 8,
                          .spare = fs.f_bavail > reserved ? fs.f_bavail - reserved : 0};
    int r = measure_tenant_usage(room, dir);
    return r < 0 ? err_set(err, r, "cannot measure the tenant's tmpfs usage for %s", dir) : 0;
}

int tmpfs_quota_reserve(struct room *room, size_t bytes, struct err *err) {
    if (!room->app) return 0;
    uint64_t blocks = bytes_to_blocks(room, bytes);
    if (room->used + blocks > room->share)
        return err_say(err, -ENOSPC,
                       "tenant %s has used its %llu MiB for the secrets, configs and /etc files "
                       "of containers on this node",
                       tenant_of(room->app).name,
                       (unsigned long long) (room->share * room->block >> 20));
    if (blocks > room->spare)
        return err_say(err, -ENOSPC,
                       "this node has no space left for tenants' secrets, configs and /etc files");
    room->used += blocks;
    room->spare -= blocks;
    return 0;
}

void tmpfs_quota_truncate_files(int at, const char *dir) {
    auto_fd int subdir = openat(at, dir, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;
    if (subdir < 0 || fstatat(subdir, OWNER, &st, AT_SYMLINK_NOFOLLOW) < 0) return;
    DIR *d = fd_entries(subdir);
    if (!d) return;
    for (struct dirent *e; (e = readdir(d)) != NULL;) {
        if (e->d_type != DT_REG) continue;
        int fd = openat(subdir, e->d_name, O_WRONLY | O_TRUNC | O_NONBLOCK | O_CLOEXEC);
        fd_close(&fd);
    }
    closedir(d);
}
