// SPDX-License-Identifier: Apache-2.0
#include "step_limits.h"

#include <fcntl.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "build_limits.h"
#include "cli/core/cli.h"
#include "proto/base/fd.h"
#include "proto/base/mem.h"

/* The runtime would fail on a kernel that lacks it, as some boards' do. */
static bool has_controller(const char *name) {
    auto_free char *v1 = need(mem_printf("/sys/fs/cgroup/%s/tasks", name)), *v2 = NULL;
    if (access(v1, F_OK) == 0) return true;
    return fd_read_file(AT_FDCWD, "/sys/fs/cgroup/cgroup.subtree_control", 4096, &v2, NULL) == 0 &&
           strstr(v2, name);
}

static void set_limit(json_t *resources, const char *controller, uint64_t limit) {
    if (has_controller(controller))
        ensure(json_object_set_new(resources, controller,
                                   json_pack("{s:I}", "limit", (json_int_t) limit)) == 0);
}

static void remove_cgroup_mounts(json_t *mounts) {
    for (size_t i = json_array_size(mounts); i-- > 0;) {
        const char *type = json_string_value(json_object_get(json_array_get(mounts, i), "type"));
        if (type && str_starts(type, "cgroup")) ensure(json_array_remove(mounts, i) == 0);
    }
}

/* Buildah lowers its own limit to pid_max, and in a user namespace nothing can raise it again. */
static void cap_process_rlimit(json_t *rlimits) {
    static const char *const keys[] = {"soft", "hard"};
    struct rlimit own;
    json_t *limit;
    size_t i;
    if (getrlimit(RLIMIT_NPROC, &own) < 0 || own.rlim_max == RLIM_INFINITY) return;

    json_array_foreach(rlimits, i, limit) {
        const char *type = json_string_value(json_object_get(limit, "type"));
        for (size_t k = 0; type && str_eq(type, "RLIMIT_NPROC") && k < array_len(keys); k++)
            if ((rlim_t) json_integer_value(json_object_get(limit, keys[k])) > own.rlim_max)
                ensure(json_object_set_new(limit, keys[k],
                                           json_integer((json_int_t) own.rlim_max)) == 0);
    }
}

int step_limits_apply(json_t *config, struct err *err) {
    json_t *platform = json_object_get(config, "linux");
    if (build_is_unprivileged()) {
        (void) json_object_del(platform, "resources"); /* may be absent */
        remove_cgroup_mounts(json_object_get(config, "mounts"));
        cap_process_rlimit(json_object_get(json_object_get(config, "process"), "rlimits"));
        return 0;
    }

    struct build_limits limits;
    const int r = build_limits_read(&limits, err);
    if (r < 0) return r;
    if (!json_is_object(json_object_get(platform, "resources")))
        ensure(json_object_set_new(platform, "resources", json_object()) == 0);
    set_limit(json_object_get(platform, "resources"), "memory", limits.memory_bytes);
    set_limit(json_object_get(platform, "resources"), "pids", limits.processes);
    return 0;
}
