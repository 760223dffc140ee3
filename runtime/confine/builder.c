// SPDX-License-Identifier: Apache-2.0
#include "builder.h"

#include <signal.h>

#include "proto/base/str.h"
#include "runtime/container/cgroup.h"
#include "runtime/fs/id_map.h"
#include "runtime/mount/namespaces.h"

enum { CPU_SHARES = 512 }; /* half of a container's, so that services respond during a build */

int confine_builder_create_userns(struct err *err) {
    struct helper h;
    const int userns = namespaces_create_userns(&h, USERNS_BASE, -1, err);
    (void) helper_stop(&h, SIGKILL);
    return userns;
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
    (void) !cgroup_kill(parent, name, NULL); /* callers repeat it, or fail at the next step */
}

void confine_builder_remove_cgroup(const char *parent, const char *name) {
    (void) !cgroup_remove(parent, name, NULL); /* the next build, or the agent, retries */
}

void confine_builder_remove_all(const char *parent) {
    auto_strv struct strv names = {0};
    (void) !cgroup_list(parent, &names); /* the removal of the parent reports what is left */
    for (size_t i = 0; i < names.n; i++) {
        if (!str_starts(names.v[i], CONFINE_BUILDER_CGROUP_PREFIX)) continue;
        confine_builder_kill(parent, names.v[i]);
        confine_builder_remove_cgroup(parent, names.v[i]);
    }
}
