// SPDX-License-Identifier: Apache-2.0
/* Finds exiting containers. An exiting thread releases its memory before its mounts, which can be slow. `statm`
 * shows this without taking a lock that the container could hold. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>

#include "cgroup_ops.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"
#include "proto/base/str.h"

static bool thread_has_address_space(int threads, const char *thread) {
    char path[NAME_MAX + sizeof "/statm"];
    auto_free char *text = NULL;
    snprintf(path, sizeof path, "%s/statm", thread);
    return fd_read_file(threads, path, 256, &text, NULL) == 0 && !str_starts(text, "0 ");
}

/* Checks all threads, because the main thread may exit long before the others. */
static void check_process_alive(pid_t pid, void *arg) {
    bool *alive = arg;
    char path[32];
    snprintf(path, sizeof path, "/proc/%d/task", pid);
    auto_dir DIR *d = *alive ? NULL : opendir(path);
    for (struct dirent *e; !*alive && (e = fd_next_entry(d));)
        *alive = *e->d_name != '.' && thread_has_address_space(dirfd(d), e->d_name);
}

/* Some kernels omit exiting processes from cgroup.procs, but pids.current always counts them. */
static bool is_exiting(int dir) {
    bool alive = false;
    size_t listed = 0;
    uint64_t counted = 0;
    if (cgroup__each_process(dir, check_process_alive, &alive, &listed) < 0 || alive) return false;
    return listed > 0 || (cgroup__read_u64(dir, "pids.current", &counted) == 0 && counted > 0);
}

static void visit_exiting_cgroups(int dir, const char *group,
                                  void (*each)(const char *group, void *arg), void *arg) {
    auto_dir DIR *d = fd_entries(dir);
    for (struct dirent *e; (e = fd_next_entry(d));) {
        if (e->d_type != DT_DIR || *e->d_name == '.') continue;
        auto_fd int below = openat(dir, e->d_name, O_RDONLY | O_DIRECTORY | O_CLOEXEC | O_NOFOLLOW);
        if (below < 0) continue;
        if (*e->d_name == '@' && !*group)
            visit_exiting_cgroups(below, e->d_name, each, arg);
        else if (is_exiting(below))
            each(group, arg);
    }
}

void cgroup_each_exiting(const char *parent, void (*each)(const char *group, void *arg),
                         void *arg) {
    const struct cgroup_forest *f = cgroup__forest();
    const struct cgroup_tree *v1 = cgroup__v1_with(f, "pids");
    if (!v1 && !f->has_v2) return;
    auto_fd int dir = cgroup__open(f, v1 ? v1 : &f->v2, parent, NULL);
    if (dir >= 0) visit_exiting_cgroups(dir, "", each, arg);
}
