// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/orphans.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/prepare/microvm.h"
#include "agent/prepare/quota.h"
#include "agent/prepare/volumes.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/base/vec.h"
#include "proto/model/microvm.h"
#include "proto/model/tenant.h"

#define ALLOWANCE_LINK "room"

enum { NOTE_MAX = TENANT_FULL_MAX + VOLUMES_PATH_MAX };

/* A project ID can be reused once its note is deleted. The mutex keeps threads from acting on a
 * stale note. */
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

static bool has_quota(const Orlop__TaskSpec *task) {
    return tenant_of(task->app).set && task->disk_bytes;
}

/* --- notes: symlinks that record the tenant and directory of a quota project --- */

static const char *read_owner_symlink(int dir, const char *name, char buf[static NOTE_MAX]) {
    ssize_t n = readlinkat(dir, name, buf, NOTE_MAX - 1);
    buf[n < 0 ? 0 : n] = 0;
    return buf;
}

static int write_project_owner_link(const struct paths *p, uint32_t project, const char *text) {
    char all[PATHS_FULL_MAX], path[PATHS_FULL_MAX], had[NOTE_MAX];
    if (str_eq(read_owner_symlink(AT_FDCWD, quota_note_path(p, project, path), had), text))
        return 0;
    int r = fd_mkdirs(AT_FDCWD, paths_state(p, QUOTA_NOTES, all), 0700);
    if (r < 0) return r;
    (void) unlink(path); /* another task may have inherited the root */
    return symlink(text, path) < 0 ? -errno : 0;
}

int orphans_record_project_owner(const struct paths *p, const Orlop__TaskSpec *task,
                                 const char *dir, struct err *err) {
    char text[NOTE_MAX], prefix[TENANT_FULL_MAX];
    uint32_t project = 0;
    int r = has_quota(task) ? quota_project_at(dir, &project) : 0;
    snprintf(text, sizeof text, "%s%s", tenant_beside(task->app, "", prefix),
             dir + strlen(p->state) + 1);
    if (r == 0 && project) {
        pthread_mutex_lock(&mutex);
        r = write_project_owner_link(p, project, text);
        pthread_mutex_unlock(&mutex);
    }
    return r < 0 ? err_set(err, r, "cannot record the tenant of %s", dir) : 0;
}

int orphans_record_volume_allowance(const struct paths *p, const Orlop__TaskSpec *task,
                                    struct err *err) {
    const Orlop__Service *s = task->spec;
    char dir[PREPARE_PATH_MAX], path[sizeof dir + sizeof ALLOWANCE_LINK], text[NOTE_MAX],
        prefix[TENANT_FULL_MAX];
    uint64_t root = s->resources ? s->resources->root_bytes : 0;
    if (!has_quota(task) || !root || !prepare_has_anonymous_volumes(p, task->task)) return 0;
    snprintf(path, sizeof path, "%s/" ALLOWANCE_LINK, prepare_task_dir(p, task->task, dir));
    snprintf(text, sizeof text, "%s%ju", tenant_beside(task->app, "", prefix),
             (uintmax_t) (microvm_wanted(s) ? root * microvm_anonymous_quota_factor(s) : 0));
    if (symlink(text, path) == 0 || errno == EEXIST) return 0; /* a task's size never changes */
    return err_set(err, -errno, "cannot create %s", path);
}

/* --- counting --- */

struct orphan { /* a project whose directory is gone */
    int home;   /* a directory on its file system */
    uint32_t project;
    struct quota_use usage;
};

struct count {
    const struct paths *paths;
    const char *app;
    int tasks, volumes; /* directory descriptors */
    uint64_t bytes, files;
    VEC(struct orphan) orphans;
};

static int add_orphan(struct count *c, const struct orphan *o) {
    if (vec_push(&c->orphans, *o) < 0) return -ENOMEM;
    c->bytes += o->usage.bytes;
    c->files += o->usage.files;
    return 0;
}

/* Usage above the limit is counted only for container roots. A volume is already charged at the largest limit
 * that it ever had. */
static int count_project_leftovers(struct count *c, int notes, const char *name) {
    char text[NOTE_MAX], dir[PATHS_MAX + NOTE_MAX];
    const char *relative_path = tenant_bare(read_owner_symlink(notes, name, text));
    bool is_root = str_starts(relative_path, "tasks/");
    struct orphan o = {.home = is_root ? c->tasks : c->volumes};
    if (str_to_u32(name, UINT32_MAX, &o.project) < 0) return 0;
    int r = quota_read(o.home, o.project, &o.usage);
    if (r == 0 && !o.usage.files) (void) unlinkat(notes, name, 0); /* best effort */
    if (!tenant_same(text, c->app)) return 0;
    if (r < 0 || !o.usage.files) return r;
    uint32_t current_project = 0;
    snprintf(dir, sizeof dir, "%s/%s", c->paths->state, relative_path);
    r = quota_project_at(dir, &current_project);
    if (r < 0 && r != -ENOENT) return r;
    if (current_project != o.project) return add_orphan(c, &o);
    if (is_root && o.usage.bytes > o.usage.most_bytes)
        c->bytes += o.usage.bytes - o.usage.most_bytes;
    return 0;
}

static int count_all_project_leftovers(struct count *c) {
    char path[PATHS_FULL_MAX];
    DIR *d = opendir(paths_state(c->paths, QUOTA_NOTES, path));
    if (!d) return errno == ENOENT ? 0 : -errno;
    int r = 0;
    for (struct dirent *e; r == 0 && (e = readdir(d)) != NULL;)
        r = count_project_leftovers(c, dirfd(d), e->d_name);
    closedir(d);
    return r;
}

/* Measures restored files that are neither micro-VM disks nor in a quota project, such as container
 * volumes or the contents of an imported snapshot. */
static struct quota_use measure_files_without_quota(const char *anonymous) {
    char path[PREPARE_PATH_MAX + NAME_MAX + 32];
    struct quota_use all = {0};
    DIR *d = opendir(anonymous);
    for (struct dirent *e; d && (e = readdir(d)) != NULL;) {
        uint64_t bytes = 0, files = 0, of_disk = 0;
        struct stat st;
        snprintf(path, sizeof path, "%s/%s", anonymous, e->d_name);
        if (str_eq(e->d_name, ".") || str_eq(e->d_name, "..") || quota_is_limited(path)) continue;
        auto_fd int dir = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
        if (dir < 0) continue;
        (void) quota_measure(dir, &bytes, &files); /* a partial count is acceptable */
        if (fstatat(dir, "disk", &st, AT_SYMLINK_NOFOLLOW) == 0)
            of_disk = (uint64_t) st.st_blocks * 512;
        all.bytes += bytes > of_disk ? bytes - of_disk : 0;
        all.files += files + 1;
    }
    if (d) closedir(d);
    return all;
}

static void count_task_disk_excess(struct count *c, const char *task) {
    char dir[PREPARE_PATH_MAX], path[PREPARE_PATH_MAX + 16], text[NOTE_MAX];
    uint64_t allowance;
    snprintf(path, sizeof path, "%s/" ALLOWANCE_LINK, prepare_task_dir(c->paths, task, dir));
    if (!tenant_same(read_owner_symlink(AT_FDCWD, path, text), c->app) ||
        str_to_u64(tenant_bare(text), UINT64_MAX, &allowance) < 0)
        return;
    snprintf(path, sizeof path, "%s/" PREPARE_ANONYMOUS, dir);
    struct microvm_disks usage = microvm_measure_anonymous_disks(path);
    struct quota_use beside = measure_files_without_quota(path);
    if (beside.files > quota_files(allowance)) c->files += beside.files - quota_files(allowance);
    usage.taken += beside.bytes;
    if (usage.taken <= allowance) return;
    c->bytes += usage.taken - allowance;
    c->files += usage.n;
}

static int count_all_disk_excess(struct count *c) {
    char path[PATHS_FULL_MAX];
    DIR *d = opendir(paths_state(c->paths, "tasks", path));
    if (!d) return errno == ENOENT ? 0 : -errno;
    for (struct dirent *e; (e = readdir(d)) != NULL;) count_task_disk_excess(c, e->d_name);
    closedir(d);
    return 0;
}

/* Divides the remaining quota among the orphans. They may still grow: an anonymous volume that is
 * passing to the next task can be written to. */
static int set_orphan_project_quotas(const struct count *c, uint64_t bytes, uint64_t files) {
    int r = 0;
    for (size_t i = 0; r == 0 && i < c->orphans.n; i++) {
        const struct orphan *o = &c->orphans.v[i];
        uint64_t most = o->usage.bytes + (bytes > c->bytes ? (bytes - c->bytes) / c->orphans.n : 0);
        r = quota_set(o->home, o->project, most ? most : 1,
                      o->usage.files + (files > c->files ? (files - c->files) / c->orphans.n : 0));
    }
    return r;
}

static int open_state_subdir(const struct paths *p, const char *name) {
    char path[PATHS_FULL_MAX];
    int fd = open(paths_state(p, name, path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return fd >= 0 ? fd : open(p->state, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

int orphans_check_within_quota(const struct paths *p, const Orlop__TaskSpec *task,
                               struct err *err) {
    if (!has_quota(task)) return 0;
    const uint64_t bytes = task->disk_bytes, files = quota_files(bytes);
    auto_fd int tasks = open_state_subdir(p, "tasks"), volumes = open_state_subdir(p, "volumes");
    struct count c = {.paths = p, .app = task->app, .tasks = tasks, .volumes = volumes};
    int r = count_all_disk_excess(&c);
    pthread_mutex_lock(&mutex);
    if (r == 0) r = count_all_project_leftovers(&c);
    if (r == 0) r = set_orphan_project_quotas(&c, bytes, files);
    pthread_mutex_unlock(&mutex);
    mem_free(c.orphans.v);
    if (r < 0) return err_set(err, r, "cannot measure the tenant's leftover files");
    if (c.bytes <= bytes && c.files <= files) return 0;
    return err_say(err, -EDQUOT,
                   "the tenant's removed containers and volumes still take %llu MiB in %llu files "
                   "on this node, more than its quota: stop the containers that keep them open, or "
                   "drop old anonymous volumes with `up -V`",
                   (unsigned long long) (c.bytes >> 20), (unsigned long long) c.files);
}
