// SPDX-License-Identifier: Apache-2.0
#include "builder.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "proto/base/mem.h"
#include "proto/base/str.h"
#include "proto/platform/program.h"
#include "proto/platform/sys.h"
#include "runtime/container/cgroup.h"
#include "runtime/linux/userns.h"

enum { CPU_SHARES = 512 }; /* half of a container's, so that services respond during a build */

/* A namespace needs a process until its descriptor is open. The kernel takes the owner from the effective ID. */
static pid_t start_holder(void) {
    int r = userns_set_effective_ids(USERNS_BASE);
    const pid_t pid = r < 0 ? r : sys_clone(CLONE_NEWUSER | SIGCHLD, NULL);
    if (pid == 0) {
        (void) prctl(PR_SET_PDEATHSIG, SIGKILL);
        (void) pause();
        _exit(0);
    }
    ensure(userns_set_effective_ids(0) == 0);
    return pid;
}

int confine_builder_create_userns(struct err *err) {
    char path[48];
    const pid_t holder = start_holder();
    if (holder < 0) return err_set(err, holder, "cannot create a user namespace");

    snprintf(path, sizeof path, "/proc/%d/ns/user", (int) holder);
    int r = userns_write_id_maps(holder, USERNS_BASE);
    if (r == 0 && (r = open(path, O_RDONLY | O_CLOEXEC)) < 0) r = -errno;
    (void) kill(holder, SIGKILL);
    (void) program_wait(holder);
    return r < 0 ? err_set(err, r, "cannot set up a user namespace") : r;
}

int confine_builder_make_cgroup(const char *parent, const char *name, uint64_t memory_bytes,
                                uint64_t processes, struct err *err) {
    const struct cgroup_limits limits = {
        .memory_bytes = memory_bytes, .pids = processes, .cpu_shares = CPU_SHARES};
    if (cgroup_exists(parent, name)) confine_builder_kill(parent, name);
    return cgroup_make(parent, name, &limits, err);
}

bool confine_builder_has_run_out_of_memory(const char *parent, const char *name) {
    struct cgroup_usage usage;
    return cgroup_read_usage(parent, name, &usage) == 0 && usage.oom_kills;
}

void confine_builder_kill(const char *parent, const char *name) {
    (void) cgroup_kill(parent, name, NULL); /* callers repeat it, or fail at the next step */
}

void confine_builder_remove_cgroup(const char *parent, const char *name) {
    (void) cgroup_remove(parent, name, NULL); /* the next build, or the agent, retries */
}

void confine_builder_remove_all(const char *parent) {
    auto_strv struct strv names = {0};
    (void) cgroup_list(parent, &names); /* the removal of the parent reports what is left */
    for (size_t i = 0; i < names.n; i++) {
        if (!str_starts(names.v[i], CONFINE_BUILDER_CGROUP_PREFIX)) continue;
        confine_builder_kill(parent, names.v[i]);
        confine_builder_remove_cgroup(parent, names.v[i]);
    }
}
