// SPDX-License-Identifier: Apache-2.0
#include "agent/core/process.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "runtime/base/fd.h"
#include "runtime/base/mem.h"
#include "runtime/base/str.h"

enum { CGROUP_TEXT_MAX = 64 * 1024 };

int process_open(pid_t pid, const char *sandbox) {
    char path[32];
    snprintf(path, sizeof path, "/proc/%d", (int) pid);
    auto_fd int proc = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    auto_free char *cgroup = NULL;
    size_t n;
    if (proc < 0 || fd_read_file(proc, "cgroup", CGROUP_TEXT_MAX, &cgroup, &n) < 0) return -ESRCH;
    /* Its cgroup is named after it (prepare/cgroup_name.h). A whole name: that of 1.2 is in that of 11.2, too. */
    char *rest;
    size_t len = strlen(sandbox);
    for (const char *name = strtok_r(cgroup, "/\n", &rest); name;
         name = strtok_r(NULL, "/\n", &rest))
        if (str_starts(name, sandbox) && (!name[len] || name[len] == '-')) return steal_fd(&proc);
    return -ESRCH;
}
