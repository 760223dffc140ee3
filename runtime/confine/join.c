// SPDX-License-Identifier: Apache-2.0
#include "join.h"

#include <errno.h>

#include "proto/base/fd.h"
#include "runtime/container/cgroup.h"

int confine_join_cgroup(const char *parent, const char *name, struct err *err) {
    int fds[CGROUP_JOIN_MAX], n = cgroup_open_tasks(parent, name, fds), r = n < 0 ? n : 0;
    for (int i = 0; i < n; i++) {
        if (r == 0) r = fd_write_all(fds[i], "0", 1);
        fd_close(&fds[i]);
    }
    auto_fd int v2 = cgroup_open_v2(parent, name);
    if (r == 0 && v2 != -ENOENT) r = v2 < 0 ? v2 : fd_write_file(v2, "cgroup.procs", "0");
    return r < 0 ? err_set(err, r, "cannot join cgroup %s/%s", parent, name) : 0;
}
