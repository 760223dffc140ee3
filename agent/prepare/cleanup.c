// SPDX-License-Identifier: Apache-2.0
#include "agent/prepare/cleanup.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>

#include "agent/prepare/dirs.h"
#include "agent/prepare/tmpfs_quota.h"
#include "agent/reconcile/task.h"
#include "proto/base/fd.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/platform/sys.h"
#include "runtime/container/cgroup.h"

/* The keeper has said that it ended. Whoever is in there all the same is a container whose start
 * record was lost, or what a task in the host's PID namespace has left: the next one must not run
 * beside it. */
static int remove_cgroup(const struct paths *p, const char *sandbox, struct err *err) {
    int r = cgroup_remove(p->cgroup, sandbox, err);
    if (r != -EBUSY) return r;
    log_error("cleanup.stray", "sandbox=%s what=\"killed leftover processes\"", sandbox);
    r = cgroup_kill(p->cgroup, sandbox, err);
    return r < 0 ? r : cgroup_remove(p->cgroup, sandbox, err);
}

int cleanup_attempt(const struct paths *p, const char *sandbox, const char *cgroup,
                    struct err *err) {
    char dir[PREPARE_PATH_MAX];
    tmpfs_quota_truncate_files(AT_FDCWD, prepare_private_dir(p, sandbox, dir));
    int r = fd_remove_tree(AT_FDCWD, dir);
    if (r < 0) return err_set(err, r, "cannot remove %s", dir);
    r = remove_cgroup(p, cgroup, err);
    return r < 0 ? err_wrap(err, r, "cannot remove cgroup %s/%s", p->cgroup, cgroup) : 0;
}

int cleanup_task(const struct paths *p, const char *task, struct err *err) {
    char dir[PREPARE_PATH_MAX];
    auto_fd int files = open(prepare_task_dir(p, task, dir), O_PATH | O_DIRECTORY | O_CLOEXEC);
    /* Who has a folder of its root open can keep that from ever being empty: it is gone all the same (orphans.h). */
    (void) renameat(files, PREPARE_ROOT, files, PREPARE_ROOT ".gone");
    int r = fd_remove_tree(AT_FDCWD, dir);
    return r < 0 ? err_set(err, r, "cannot remove %s", dir) : 0;
}

/* NAME is a task ID, or starts with a sandbox name. */
static bool is_known(const struct strv *known, const char *name) {
    size_t id = strcspn(name, "-");
    for (size_t i = 0; i < known->n; i++) {
        const char *last = known->v[i];
        if (strncmp(last, name, id) != 0 || last[id] != '-') continue;
        size_t attempt = (size_t) (strrchr(last, '.') + 1 - last);
        return strncmp(last, name, attempt) != 0 ||
               strtoul(name + attempt, NULL, 10) <= strtoul(last + attempt, NULL, 10);
    }
    return false;
}

static void note(int r, int *first, struct err *err, const struct err *mine) {
    if (r >= 0 || *first < 0) return;
    *first = r;
    if (err) *err = *mine;
}

static int sweep_dir(const char *dir, const struct strv *known, struct err *err) {
    DIR *d = opendir(dir);
    if (!d) return errno == ENOENT ? 0 : err_set(err, -errno, "cannot open %s", dir);
    int first = 0;
    struct dirent *e;
    while ((e = readdir(d)) != NULL) {
        if (*e->d_name == '.' || is_known(known, e->d_name)) continue;
        struct err mine = {0};
        tmpfs_quota_truncate_files(dirfd(d), e->d_name);
        int r = fd_remove_tree(dirfd(d), e->d_name);
        if (r < 0) err_set(&mine, r, "cannot remove %s/%s", dir, e->d_name);
        note(r, &first, err, &mine);
    }
    closedir(d);
    return first;
}

static int sweep_cgroups(const struct paths *p, const struct strv *known, struct err *err) {
    struct strv names = {0};
    int first = cgroup_list(p->cgroup, &names);
    if (first == -ENOENT) first = 0;
    for (size_t i = 0; i < names.n; i++) {
        struct err mine = {0};
        if (is_known(known, names.v[i])) continue;
        note(remove_cgroup(p, names.v[i], &mine), &first, err, &mine);
    }
    strv_fini(&names);
    return first;
}

int cleanup_strays(const struct paths *p, const struct strv *known, struct err *err) {
    char dir[PATHS_FULL_MAX];
    int first = sweep_dir(paths_state(p, "tasks", dir), known, err);
    struct err mine = {0};
    note(sweep_dir(paths_run(p, "private", dir), known, &mine), &first, err, &mine);
    note(sweep_cgroups(p, known, &mine), &first, err, &mine);
    return first;
}

static void unmount_all(const char *place) {
    int r;
    do r = sys_umount2(place, MNT_DETACH | UMOUNT_NOFOLLOW);
    while (r == 0);
    if (r == -EINVAL || r == -ENOENT || r == -ENOTDIR) return; /* nothing is mounted there */
    log_warn("cleanup.place", "place=%s err=\"%s\" next=\"left as it is\"", place, err_text(r));
}

void cleanup_stale_mounts(const struct paths *p) {
    char dir[PATHS_FULL_MAX], task[PREPARE_PATH_MAX], place[PREPARE_PATH_MAX + sizeof "/scratch"];
    DIR *d = opendir(paths_state(p, "tasks", dir));
    struct dirent *e;
    while (d && (e = readdir(d)) != NULL) {
        if (*e->d_name == '.') continue;
        snprintf(place, sizeof place, "%s/scratch", prepare_task_dir(p, e->d_name, task));
        unmount_all(place);
    }
    if (d) closedir(d); /* none: there was no task yet */
}
